// Package journal implements the encoding of a log directory's write-ahead journal. It owns the format and the rules
// for reading it after a crash, but performs no I/O and does not depend on when frames are written.
//
// # Format
//
//	name   = "journal-" salt (16 hex digits)
//	file   = { frame } unused bytes
//	frame  = salt (uint64), CRC-32C of the rest (uint32), length of the entries (uint32), generation (uint64),
//	         sequence (uint64), entries
//	entry  = kind (1 byte), length of the log's name (1 byte), name, and for kind 1:
//	         topic ID (16 bytes), base offset (int64), end offset (int64), position (uint32), length (uint32), data
//
// An entry of kind 1 is a [Write]. An entry of kind 2 revokes all earlier writes of its log.
//
// Files are reused, so the unused bytes can contain old frames, and with them data that clients chose. A file gets a
// new random salt before each use, which no such bytes can predict.
//
// Each frame is synced before the next one is written, so only the last one can be torn. A missing frame before a valid
// one therefore means that the journal is corrupt. See [Stamp] for how this is detected across files.
package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

const (
	namePrefix = "journal-"

	// Positions of the fields of a frame.
	checksumAt   = 8
	lengthAt     = 12
	generationAt = 16
	sequenceAt   = 24
	headerSize   = 32

	kindWrite  = 1
	kindRevoke = 2

	writeFieldsSize = 16 + 8 + 8 + 4 + 4
)

// Salt identifies one use of a journal file.
type Salt uint64

// FileName returns the name of the file that has this salt.
func (s Salt) FileName() string { return fmt.Sprintf("%s%016x", namePrefix, uint64(s)) }

// ParseFileName is the inverse of FileName.
func ParseFileName(name string) (s Salt, ok bool) {
	digits, ok := strings.CutPrefix(name, namePrefix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 16, 64)
	return Salt(n), err == nil && Salt(n).FileName() == name
}

// Stamp locates a frame in the journal.
type Stamp struct {
	Salt       Salt
	Generation uint64 // of the file; it increases with each file that is used
	Sequence   uint64 // number of frames that were synced before this one, in all files
}

// Write is a copy of whole batches that were appended to a segment file.
type Write struct {
	Log      string // name of the partition directory, at most 255 bytes
	TopicID  [16]byte
	Base     int64 // base offset of the segment
	End      int64 // offset after the last batch
	Position int64 // in the segment file
	Data     []byte
}

// Frame builds one frame. The zero value is empty.
type Frame struct{ p []byte }

// Reset empties the frame and keeps its memory.
func (f *Frame) Reset() { f.p = f.p[:0] }

// Size returns the encoded size in bytes, or 0 if the frame has no entries.
func (f *Frame) Size() int { return len(f.p) }

// AddWrite adds a write of n bytes, which read supplies in place of w.Data. If read fails, the frame is unchanged.
func (f *Frame) AddWrite(w Write, n int, read func([]byte) error) error {
	p := f.beginEntry(kindWrite, w.Log)
	p = append(p, w.TopicID[:]...)
	p = binary.BigEndian.AppendUint64(p, uint64(w.Base))
	p = binary.BigEndian.AppendUint64(p, uint64(w.End))
	p = binary.BigEndian.AppendUint32(p, uint32(w.Position))
	p = binary.BigEndian.AppendUint32(p, uint32(n))
	p = append(p, make([]byte, n)...)
	if err := read(p[len(p)-n:]); err != nil {
		return err
	}
	f.p = p
	return nil
}

// AddRevoke adds an entry that revokes all earlier writes of a log.
func (f *Frame) AddRevoke(log string) { f.p = f.beginEntry(kindRevoke, log) }

func (f *Frame) beginEntry(kind byte, log string) []byte {
	p := f.p
	if len(p) == 0 {
		p = append(p, make([]byte, headerSize)...)
	}
	p = append(p, kind, byte(len(log)))
	return append(p, log...)
}

// Encode returns the frame's bytes, which are valid until the frame changes. The frame must have an entry.
func (f *Frame) Encode(s Stamp) []byte {
	binary.BigEndian.PutUint64(f.p, uint64(s.Salt))
	binary.BigEndian.PutUint32(f.p[lengthAt:], uint32(len(f.p)-headerSize))
	binary.BigEndian.PutUint64(f.p[generationAt:], s.Generation)
	binary.BigEndian.PutUint64(f.p[sequenceAt:], s.Sequence)
	binary.BigEndian.PutUint32(f.p[checksumAt:], checksum(f.p[lengthAt:]))
	return f.p
}

func checksum(p []byte) uint32 { return crc32.Checksum(p, crc32.MakeTable(crc32.Castagnoli)) }
