package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"blumfeld/protocol/batch"
)

const (
	// lz4Header begins a frame with independent blocks of 64 KiB and no optional fields. Java clients before 0.10 accept
	// no optional fields.
	lz4Header = "\x04\x22\x4d\x18\x60\x40\x82"
	// oldLZ4Header has the incorrect header checksum that format v0 uses (KIP-57).
	oldLZ4Header = "\x04\x22\x4d\x18\x60\x40\x1a"
	xerialMagic  = "\x82SNAPPY\x00"
)

// compress returns the value of a wrapper message. The default framing is that of the Java client. The others are:
//
//	bare       snappy without the xerial framing
//	old        lz4 with the header checksum of format v0
//	standard   lz4 with the correct header checksum
//	plain      the content, not compressed
//	truncated  only the first half of the compressed data
//	null       a null value
func compress(codec batch.Codec, framing string, magic byte, content []byte) ([]byte, error) {
	p, err := compressStandard(codec, content)
	if err != nil {
		return nil, err
	}
	oldByDefault := magic == 0 && framing != "standard"
	if codec == batch.LZ4 && (oldByDefault || framing == "old") {
		copy(p, oldLZ4Header)
	}
	switch framing {
	case "", "old", "standard":
		return p, nil
	case "bare":
		return snappy.Encode(nil, content), nil
	case "plain":
		return content, nil
	case "truncated":
		return p[:len(p)/2], nil
	case "null":
		return nil, nil
	}
	return nil, fmt.Errorf("unknown framing %s", framing)
}

func compressStandard(codec batch.Codec, content []byte) ([]byte, error) {
	if codec == batch.Snappy {
		return xerial.Encode(nil, content), nil
	}
	var out bytes.Buffer
	w, err := compressor(codec, &out)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(content); err != nil {
		return nil, err
	}
	err = w.Close()
	return out.Bytes(), err
}

func compressor(codec batch.Codec, out io.Writer) (io.WriteCloser, error) {
	switch codec {
	case batch.Gzip:
		return gzip.NewWriter(out), nil
	case batch.LZ4:
		w := lz4.NewWriter(out)
		return w, w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false))
	}
	return zstd.NewWriter(out)
}

// decompress returns the content of a wrapper message, and its framing, which decides whether an old client can read it.
func decompress(codec batch.Codec, value []byte) (content []byte, framing string, err error) {
	switch codec {
	case batch.Gzip:
		r, err := gzip.NewReader(bytes.NewReader(value))
		if err != nil {
			return nil, "", err
		}
		content, err = io.ReadAll(r)
		return content, "gzip", err
	case batch.Snappy:
		framing = "bare"
		if bytes.HasPrefix(value, []byte(xerialMagic)) {
			framing = "xerial"
		}
		content, err = xerial.Decode(value)
		return content, framing, err
	case batch.LZ4:
		framing = fmt.Sprintf("%x", value[:min(len(value), len(lz4Header))])
		if blocks, old := bytes.CutPrefix(value, []byte(oldLZ4Header)); old {
			value = append([]byte(lz4Header), blocks...)
		}
		content, err = io.ReadAll(lz4.NewReader(bytes.NewReader(value)))
		return content, framing, err
	}
	return nil, "", fmt.Errorf("formats v0 and v1 have no codec %d", codec)
}
