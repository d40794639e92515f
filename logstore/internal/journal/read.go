package journal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// ErrCorrupt means that a frame that was once synced is missing or invalid.
var ErrCorrupt = errors.New("journal is corrupt")

// File is the contents of one journal file.
type File struct {
	Salt Salt
	Data []byte
}

// Contents is what a journal holds.
type Contents struct {
	// Files lists the files from the oldest to the newest. They must be removed in this order, because a newer file can
	// revoke the writes of an older one.
	Files []Salt
	// Writes has the writes that were not revoked, by log and in their original order. They refer to File.Data.
	Writes map[string][]Write
}

// Read decodes the files of a journal, given in any order. It ignores a torn last frame. The error wraps ErrCorrupt.
func Read(files []File) (Contents, error) {
	runs := make([]run, len(files))
	for i, f := range files {
		r, err := readFile(f)
		if err != nil {
			return Contents{}, err
		}
		runs[i] = r
	}
	slices.SortFunc(runs, func(a, b run) int { return cmp.Compare(a.first.Generation, b.first.Generation) })

	c := Contents{Writes: make(map[string][]Write)}
	var previous run
	for _, r := range runs {
		c.Files = append(c.Files, r.salt)
		if len(previous.frames) > 0 && r.first.Sequence > previous.nextSequence() {
			return Contents{}, fmt.Errorf("%w: the end of %s is missing", ErrCorrupt, previous.salt.FileName())
		}
		for _, entries := range r.frames {
			if !c.apply(entries) {
				return Contents{}, fmt.Errorf("%w: %s has an invalid entry", ErrCorrupt, r.salt.FileName())
			}
		}
		previous = r
	}
	return c, nil
}

// run is the valid frames of one file.
type run struct {
	salt   Salt
	first  Stamp    // of the first frame; zero if there is none
	frames [][]byte // the entries of each frame
}

func (r run) nextSequence() uint64 { return r.first.Sequence + uint64(len(r.frames)) }

func readFile(f File) (run, error) {
	r := run{salt: f.Salt}
	rest := f.Data
	for {
		entries, stamp, ok := parseFrame(rest, f.Salt)
		if !ok {
			break
		}
		if len(r.frames) == 0 {
			r.first = stamp
		}
		r.frames = append(r.frames, entries)
		rest = rest[headerSize+len(entries):]
	}
	if containsFrame(rest, f.Salt) {
		return run{}, fmt.Errorf("%w: %s has an invalid frame at position %d",
			ErrCorrupt, f.Salt.FileName(), len(f.Data)-len(rest))
	}
	return r, nil
}

// parseFrame decodes the frame at the beginning of p.
func parseFrame(p []byte, salt Salt) (entries []byte, s Stamp, ok bool) {
	if len(p) < headerSize || Salt(binary.BigEndian.Uint64(p)) != salt {
		return nil, s, false
	}
	size := headerSize + int64(binary.BigEndian.Uint32(p[lengthAt:]))
	if size > int64(len(p)) || checksum(p[lengthAt:size]) != binary.BigEndian.Uint32(p[checksumAt:]) {
		return nil, s, false
	}
	s = Stamp{
		Salt:       salt,
		Generation: binary.BigEndian.Uint64(p[generationAt:]),
		Sequence:   binary.BigEndian.Uint64(p[sequenceAt:]),
	}
	return p[headerSize:size], s, true
}

// containsFrame reports whether a valid frame begins anywhere in p.
func containsFrame(p []byte, salt Salt) bool {
	marker := binary.BigEndian.AppendUint64(nil, uint64(salt))
	for {
		i := bytes.Index(p, marker)
		if i < 0 {
			return false
		}
		if _, _, ok := parseFrame(p[i:], salt); ok {
			return true
		}
		p = p[i+1:]
	}
}

// apply adds the entries of one frame, and reports whether they are well-formed.
func (c *Contents) apply(p []byte) bool {
	for len(p) > 0 {
		if len(p) < 2 || len(p) < 2+int(p[1]) {
			return false
		}
		kind, nameEnd := p[0], 2+int(p[1])
		log := string(p[2:nameEnd])
		p = p[nameEnd:]
		switch kind {
		case kindRevoke:
			delete(c.Writes, log)
		case kindWrite:
			w, ok := parseWrite(log, p)
			if !ok {
				return false
			}
			c.Writes[log] = append(c.Writes[log], w)
			p = p[writeFieldsSize+len(w.Data):]
		default:
			return false
		}
	}
	return true
}

func parseWrite(log string, p []byte) (w Write, ok bool) {
	if len(p) < writeFieldsSize {
		return Write{}, false
	}
	w = Write{
		Log:      log,
		TopicID:  [16]byte(p),
		Base:     int64(binary.BigEndian.Uint64(p[16:])),
		End:      int64(binary.BigEndian.Uint64(p[24:])),
		Position: int64(binary.BigEndian.Uint32(p[32:])),
	}
	size := writeFieldsSize + int64(binary.BigEndian.Uint32(p[36:]))
	if size > int64(len(p)) || w.Base < 0 {
		return Write{}, false
	}
	w.Data = p[writeFieldsSize:size]
	return w, true
}
