package batch

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// These constants limit the size of decompressed records. Kafka has no such limit. The
// limits protect CPU time: without them a few hundred bytes could keep a core busy for
// minutes. Memory needs no limit, because records are decompressed in small pieces.
// Real clients stay far below the limits.
const (
	// maxExpanded is the largest allowed size of the decompressed records of any batch,
	// in bytes. The Java client counts the bytes of a batch in an int, so it cannot build
	// a larger batch.
	maxExpanded = math.MaxInt32

	// Even the smallest batch may expand to freeExpansion bytes. Batches above
	// 128 KiB may expand to maxRatio times their size. Only zstd can exceed this ratio: it
	// compresses 128 KiB of equal bytes to 4 bytes. Gzip reaches at most 1032:1, LZ4
	// 255:1 and snappy 21:1.
	freeExpansion = 256 << 20
	maxRatio      = 2048

	// maxCompressedRecord is the largest allowed size of a record in a compressed batch, in
	// bytes after decompression. Validation could accept a larger record, because it only checks lengths.
	// But later the broker and its clients need the complete record in memory.
	maxCompressedRecord = 256 << 20
)

// expandLimit returns the largest allowed size of the decompressed records. n is their
// compressed size.
func expandLimit(n int) int64 {
	return min(maxExpanded, max(freeExpansion, maxRatio*int64(n)))
}

var (
	errExpanded = errors.New("decompressed records are too large")
	errTorn     = errors.New("compressed records are incomplete")
)

// source decompresses records piece by piece. Its memory depends on the codec's window
// or block. It never believes a size that the input is too short to reach.
type source interface {
	// next returns the next piece, or io.EOF after the last piece. A piece is valid until
	// the next call. It may be empty.
	next() ([]byte, error)
	// release returns the source to its pool. The source drops its reference to the
	// input.
	release()
}

// expand returns a source that decompresses the payload of a batch.
func expand(codec Codec, payload []byte) source {
	switch codec {
	case Gzip:
		return newGzipSource(payload)
	case Snappy:
		return newSnappySource(payload)
	case LZ4:
		return newLZ4Source(payload)
	case Zstd:
		return newZstdSource(payload)
	}
	panic("batch: expand with an unknown codec") // impossible: Validate refuses it
}

// limitBlocks makes a source fail with errExpanded rather than decompress a larger block. A snappy block can have any
// size, and an LZ4 block up to 4 MiB. The other codecs decompress in small pieces.
func limitBlocks(src source, most uint64) {
	switch s := src.(type) {
	case *snappySource:
		s.most = most
	case *lz4Source:
		s.most = int(min(most, maxExpanded))
	}
}

// Expanded yields the decompressed bytes of all records, in pieces. A record can begin in one piece and end in a later
// piece. A piece is valid until the next iteration. Expanded decodes no records, so it is much faster than Records.
//
// An error is the last element and has no bytes. It wraps kerr.InvalidRecord. The batch must have passed Validate.
func (b Batch) Expanded() iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if b.Count() == 0 {
			return // like Records, ignores the payload
		}
		s := newScanner(b)
		defer s.close()
		for {
			if len(s.unread) > 0 && !yield(s.unread, nil) {
				return
			}
			switch err := s.fill(); err {
			case nil:
			case io.EOF:
				return
			default:
				yield(nil, fmt.Errorf("record batch at offset %d: %w: %w", b.BaseOffset(), torn(err), kerr.InvalidRecord))
				return
			}
		}
	}
}

// keepBuffer is the size of the largest buffer that a source takes back into its pool.
const keepBuffer = 1 << 20

// sized returns n bytes of any content, in buf if they fit. A new buffer has room to spare, because the next batch may be a little larger.
func sized(buf []byte, n int) []byte {
	if n <= cap(buf) {
		return buf[:n]
	}
	return make([]byte, n, max(n, min(2*n, keepBuffer)))
}

// torn returns errTorn for an unexpected end of the input, and other errors unchanged.
func torn(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errTorn
	}
	return err
}
