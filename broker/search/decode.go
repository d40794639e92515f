package search

import (
	"context"
	"errors"

	"blumfeld/protocol/batch"
	"blumfeld/schema"
	"blumfeld/schema/codec"
)

// Schemas finds the schemas of keys and values. Several goroutines use it at the same time.
type Schemas interface {
	// Schema returns nil if the id of a key or value has no usable schema. `size` is that of its text and of all that it refers to. An error
	// ends the search.
	Schema(ctx context.Context, id codec.ID, isKey bool) (_ *schema.Schema, size int, _ error)
}

const (
	// The JSON of a value also has the names of the fields. It can have minJSON bytes, and jsonGrowth more for each byte of the value, up to
	// maxJSON. The search does not see the rest.
	minJSON    = 64 << 10
	jsonGrowth = 64
	maxJSON    = 8 << 20

	// A worker keeps at most maxSchemas schemas with maxSchemaText bytes of text, or a single one. Parsed, they need far more memory.
	maxSchemas    = 64
	maxSchemaText = 2 << 20

	idBytes = 5 // in front of a value
)

// decoder converts the keys and values of one worker to JSON.
type decoder struct {
	schemas    Schemas
	known      map[use]*schema.Schema
	knownText  int
	key, value []byte // buffers
}

// use is an id in a key or in a value. The two have different subjects, which can be in different contexts.
type use struct {
	id    codec.ID
	isKey bool
}

// decoded is a record as JSON. It is valid until the next record is decoded.
type decoded struct {
	key, value []byte // nil: this part has no schema, or does not fit it
	isPartial  bool   // the value has the id of a schema, but `value` lacks all or some of it
}

func (d *decoder) record(ctx context.Context, r batch.Record, in Parts) (out decoded, err error) {
	if f, ok := codec.Find(codec.KeyHeader, r.Key, r.Headers.All()); ok && in&Keys != 0 {
		if out.key, _, err = d.part(ctx, f, true, &d.key); err != nil {
			return out, err
		}
	}
	if f, ok := codec.Find(codec.ValueHeader, r.Value, r.Headers.All()); ok && in&Values != 0 {
		out.value, out.isPartial, err = d.part(ctx, f, false, &d.value)
		out.isPartial = out.isPartial && (len(r.Value) != 8 || f.Header != nil) // an integer can look like an id
	}
	return out, err
}

func (d *decoder) part(ctx context.Context, f codec.Framed, isKey bool, buf *[]byte) (json []byte, isPartial bool, err error) {
	s, ok := d.known[use{f.ID, isKey}]
	if !ok {
		var size int
		if s, size, err = d.schemas.Schema(ctx, f.ID, isKey); err != nil {
			return nil, false, err
		}
		if d.knownText += size; len(d.known) == maxSchemas || d.knownText > maxSchemaText {
			clear(d.known)
			d.knownText = size
		}
		d.known[use{f.ID, isKey}] = s
	}
	if s == nil {
		return nil, true, nil
	}
	o := codec.Output{JSON: (*buf)[:0], Limit: min(minJSON+jsonGrowth*len(f.Data), maxJSON), Plain: true}
	err = s.Decode(&o, f)
	*buf = o.JSON[:min(len(o.JSON), o.Limit)]
	if err != nil && !errors.Is(err, codec.ErrLong) {
		return nil, true, nil
	}
	return *buf, err != nil, nil
}

// idFinder looks for the ids of schemas in the records of a batch, which arrive in pieces. It jumps from one length to the next, so it is
// much faster than reading the records.
type idFinder struct {
	next    recordField
	varint  uint64 // the part that was read
	shift   uint
	skip    int64 // bytes before the next varint
	begins  bool  // the skipped bytes are the field before `next`, none of them was seen yet, and they are long enough for an id
	headers int64 // that the record still has
}

// recordField is one of the varints of a record.
type recordField int

const (
	recordLength recordField = iota
	timestampDelta
	offsetDelta
	keyLength
	valueLength
	headerCount
	headerNameLength
	headerValueLength
)

// finds reports whether the piece can have an id. After it has returned true, it must not be called again.
func (f *idFinder) finds(piece []byte) bool {
	for len(piece) > 0 {
		if f.skip > 0 {
			if f.begins && (f.next == headerValueLength && piece[0] == '_' || f.next != headerValueLength && beginsWithID(piece)) {
				return true
			}
			n := min(f.skip, int64(len(piece)))
			piece, f.skip, f.begins = piece[n:], f.skip-n, false
			continue
		}
		c := piece[0]
		piece = piece[1:]
		if f.varint |= uint64(c&0x7f) << f.shift; c >= 0x80 {
			f.shift += 7
			continue
		}
		n := int64(f.varint>>1) ^ -int64(f.varint&1)
		field := f.next
		f.varint, f.shift, f.next = 0, 0, field+1
		switch field {
		case recordLength:
			f.skip = 1 // the attributes
		case keyLength, valueLength:
			f.skip, f.begins = n, n >= idBytes
		case headerCount:
			if f.headers = n; n <= 0 {
				f.next = recordLength
			}
		case headerNameLength:
			f.skip, f.begins = n, n == int64(len(codec.KeyHeader)) || n == int64(len(codec.ValueHeader))
		case headerValueLength:
			f.skip, f.next = n, headerNameLength
			if f.headers--; f.headers == 0 {
				f.next = recordLength
			}
		}
	}
	return false
}

// beginsWithID reports whether a key or value can have an id. The piece has only its beginning, or also the bytes after it.
func beginsWithID(piece []byte) bool {
	if piece[0] != 0 {
		return false
	}
	_, ok := codec.Split(piece)
	return ok || len(piece) < idBytes
}
