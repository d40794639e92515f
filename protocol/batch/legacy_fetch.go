package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ErrWorkspace means that a batch can be down-converted only with a larger DownConverter.Workspace.
var ErrWorkspace = errors.New("decompressed records exceed the workspace")

// DownConverter converts stored batches to a message set of format v0 or v1 for an old consumer.
//
// As in Kafka 3.9, headers and control records are dropped, format v0 also drops timestamps, and a compressed batch
// becomes one wrapper message with the same codec. The old formats do not have zstd.
//
// Deviation: a message set contains only whole messages, and none below the requested offset. Kafka pads or truncates
// the set to the size that the batches had before the conversion.
type DownConverter struct {
	// Magic is the target format, 0 or 1.
	Magic byte
	// Workspace limits the memory for decompressed data, in bytes. It includes the amount by which a compressed first
	// message can exceed MaxBytes, but not the fixed buffers of the codecs.
	Workspace int
}

// MessageSetRange selects the records to convert.
type MessageSetRange struct {
	From       int64 // records at lower offsets are skipped
	MaxBytes   int   // limit on the size of the message set
	AtLeastOne bool  // the first message may exceed MaxBytes
}

// Append converts batches and appends the message set to dst. next is the offset from which a later call must continue.
// It can exceed r.From even though nothing was appended, because not every offset has a message.
//
// Conversion stops before a batch that cannot be converted. That is an error only if nothing precedes the batch: then
// the error wraps ErrWorkspace, kerr.UnsupportedCompressionType or kerr.CorruptMessage.
func (c DownConverter) Append(dst, batches []byte, r MessageSetRange) (out []byte, next int64, err error) {
	w := messageSetWriters.Get().(*messageSetWriter)
	defer w.release()
	w.DownConverter, w.MessageSetRange = c, r
	w.out.p, w.start, w.next, w.full = dst, len(dst), r.From, false

	for rest := batches; len(rest) > 0 && !w.full; {
		var b Batch
		b, rest, err = Next(rest)
		if err != nil {
			err = corrupt("stored batch at offset %d: %v", w.next, err)
			break
		}
		converted := len(batches) - len(rest) - len(b)
		if w.unlikelyToFit(b, converted) {
			break
		}
		if err = w.appendBatch(b); err != nil {
			break
		}
	}
	if w.size() > 0 {
		err = nil
	}
	return w.out.p, w.next, err
}

// messageSetWriter holds the state of one call of DownConverter.Append.
type messageSetWriter struct {
	DownConverter
	MessageSetRange

	out   sink
	start int   // position of the message set in out
	next  int64 // all records below this offset are converted or skipped
	full  bool

	inner []byte // inner messages that are not compressed yet
}

var messageSetWriters = sync.Pool{New: func() any { return new(messageSetWriter) }}

func (w *messageSetWriter) release() {
	w.out.p = nil
	if cap(w.inner) > 4*flushBytes {
		w.inner = nil
	}
	messageSetWriters.Put(w)
}

func (w *messageSetWriter) size() int { return len(w.out.p) - w.start }

// mayOverflow reports whether the next message may exceed MaxBytes.
func (w *messageSetWriter) mayOverflow() bool { return w.AtLeastOne && w.size() == 0 }

// unlikelyToFit predicts the size of a wrapper message from the ratio so far, to avoid compressing one that is then
// discarded. converted is the size of the preceding batches.
func (w *messageSetWriter) unlikelyToFit(b Batch, converted int) bool {
	if b.Codec() == None || w.size() == 0 {
		return false
	}
	predicted := int64(len(b)) * int64(w.size()) / int64(converted)
	return predicted > int64(w.MaxBytes-w.size())
}

// appendBatch appends the messages of a batch, as far as they fit. After an error it has appended nothing.
func (w *messageSetWriter) appendBatch(b Batch) error {
	// The messages get new checksums, so the consumer could not detect a corrupt batch.
	if err := b.Validate(); err != nil {
		return corrupt("%v", err)
	}

	end, next := len(w.out.p), w.next
	var err error
	switch {
	case b.IsControl() || b.Count() == 0:
	case b.Codec() == Zstd:
		return fmt.Errorf("format v%d does not allow zstd: %w", w.Magic, kerr.UnsupportedCompressionType)
	case b.Codec() == None:
		err = w.appendMessages(b)
	default:
		err = w.appendWrapper(b)
	}
	if err != nil {
		w.out.p, w.next = w.out.p[:end], next
		return w.classify(err)
	}

	if !w.full {
		w.next = max(w.next, b.LastOffset()+1)
	}
	return nil
}

// The shares of the workspace. A record is held in the scanner and in the output, and its key also in inner. The last
// two grow by reallocation.
func (w *messageSetWriter) maxBlock() int  { return w.Workspace / 2 }
func (w *messageSetWriter) maxRecord() int { return w.Workspace / 8 }

// classify distinguishes records that exceed the workspace from those that no workspace would help with.
func (w *messageSetWriter) classify(err error) error {
	tooLarge := errors.Is(err, errRecordBound) || errors.Is(err, errExpanded)
	if tooLarge && w.maxBlock() < maxCompressedRecord*4 {
		return ErrWorkspace
	}
	return corrupt("%v", err)
}

// appendMessages converts an uncompressed batch to one message per record.
func (w *messageSetWriter) appendMessages(b Batch) error {
	attributes := w.attributes(b)
	for r, err := range b.Records() {
		if err != nil {
			return err
		}
		if r.Offset < w.From {
			continue
		}
		m := message{Record: r, magic: w.Magic, attributes: attributes}
		if w.size()+m.size() > w.MaxBytes && !w.mayOverflow() {
			w.full = true
			return nil
		}
		w.out.p = append(m.appendHead(w.out.p), m.Value...)
		w.next = r.Offset + 1
	}
	return nil
}

// appendWrapper converts a compressed batch to a wrapper message. A first message that reaches MaxBytes ends early,
// because the overhead of the old formats can multiply the size of a batch of small records.
func (w *messageSetWriter) appendWrapper(b Batch) error {
	mayOverflow := w.mayOverflow()
	start := len(w.out.p)
	wrapper := message{magic: w.Magic, attributes: w.attributes(b) | byte(b.Codec())}
	w.out.p = wrapper.appendHead(w.out.p) // a placeholder
	valueAt := len(w.out.p)

	last, err := w.compressMessages(b)
	if err != nil {
		return err
	}
	overflows := w.size() > w.MaxBytes && !mayOverflow
	if last.Offset < w.From || overflows {
		w.out.p = w.out.p[:start]
		w.full = last.Offset >= w.From
		return nil
	}

	value := w.out.p[valueAt:]
	if b.Codec() == LZ4 && w.Magic == 0 {
		// Consumers of format v0 expect the checksum to cover the frame's magic number too (KIP-57).
		at := lz4HeaderChecksumAt(value)
		value[at] = byte(xxHash32(value[:at]) >> 8)
	}
	wrapper.Record = Record{Offset: last.Offset, Timestamp: last.Timestamp, Value: value}
	wrapper.appendHead(w.out.p[:start]) // overwrites the placeholder
	w.next = last.Offset + 1
	return nil
}

// compressMessages writes the value of a wrapper message. It returns the last offset and the largest timestamp of the
// inner messages. The offset is below From if there are none.
func (w *messageSetWriter) compressMessages(b Batch) (last Record, _ error) {
	s := newScanner(b)
	defer s.close()
	s.record = min(s.record, w.maxRecord())
	s.reserved = true
	limitBlocks(s.src, uint64(w.maxBlock()))
	out := newCompressor(Compression{Codec: b.Codec()}, &w.out)
	defer out.release()

	last = Record{Offset: w.From - 1, Timestamp: NoTimestamp}
	attributes := w.attributes(b)
	var base int64 // inner offsets are absolute in format v0, and relative in format v1 (KIP-31)
	w.inner = w.inner[:0]
	for r, err := range s.records(b) {
		if err != nil {
			return Record{}, err
		}
		if r.Offset < w.From {
			continue
		}
		isFirst := last.Offset < w.From
		if w.size() > w.MaxBytes && !isFirst {
			w.full = true
			break
		}

		if isFirst && w.Magic == 1 {
			base = r.Offset
		}
		last.Offset, last.Timestamp = r.Offset, max(last.Timestamp, r.Timestamp)
		r.Offset -= base
		if err := w.writeInner(out, message{Record: r, magic: w.Magic, attributes: attributes}); err != nil {
			return Record{}, err
		}
	}

	if _, err := out.Write(w.inner); err != nil {
		return Record{}, err
	}
	return last, out.Close()
}

// writeInner buffers small messages for the compressor, and passes a large value to it without a copy.
func (w *messageSetWriter) writeInner(out compressor, m message) error {
	w.inner = m.appendHead(w.inner)
	if len(w.inner)+len(m.Value) < flushBytes {
		w.inner = append(w.inner, m.Value...)
		return nil
	}

	if _, err := out.Write(w.inner); err != nil {
		return err
	}
	w.inner = w.inner[:0]
	_, err := out.Write(m.Value)
	return err
}

// attributes returns the attributes of the uncompressed messages of a batch.
func (w *messageSetWriter) attributes(b Batch) byte {
	if w.Magic == 1 && b.LogAppendTime() {
		return logAppendTimeBit
	}
	return 0
}

// appendHead appends the encoded message up to its value, which the caller must write next.
func (m message) appendHead(dst []byte) []byte {
	be := binary.BigEndian
	start := len(dst)
	dst = be.AppendUint64(dst, uint64(m.Offset))
	dst = be.AppendUint32(dst, uint32(m.size()-logOverhead))
	dst = be.AppendUint32(dst, 0) // the checksum
	dst = append(dst, m.magic, m.attributes)
	if m.magic == 1 {
		dst = be.AppendUint64(dst, uint64(m.Timestamp))
	}
	dst = be.AppendUint32(dst, encodedLength(m.Key))
	dst = append(dst, m.Key...)
	dst = be.AppendUint32(dst, encodedLength(m.Value))

	crc := crc32.ChecksumIEEE(dst[start+magicAt:])
	be.PutUint32(dst[start+logOverhead:], crc32.Update(crc, crc32.IEEETable, m.Value))
	return dst
}

func (m message) size() int { return keyAt(m.magic) + len(m.Key) + 4 + len(m.Value) }

func encodedLength(field []byte) uint32 {
	if field == nil {
		return math.MaxUint32 // -1
	}
	return uint32(len(field))
}
