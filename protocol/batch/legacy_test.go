package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/lib/heaptest"
)

// eachLegacyFormat runs a test for each format and each codec that it has.
func eachLegacyFormat(t *testing.T, test func(t *testing.T, magic byte, codec Codec)) {
	for _, magic := range []byte{0, 1} {
		for _, codec := range []Codec{None, Gzip, Snappy, LZ4} {
			t.Run(fmt.Sprintf("v%d/%v", magic, codec), func(t *testing.T) { test(t, magic, codec) })
		}
	}
}

// encodeMessage encodes a message with kmsg, independently of the code under test.
func encodeMessage(magic byte, attributes int8, r Record) []byte {
	var p []byte
	if magic == 0 {
		p = (&kmsg.MessageV0{Offset: r.Offset, Attributes: attributes, Key: r.Key, Value: r.Value}).AppendTo(nil)
	} else {
		m := kmsg.MessageV1{Offset: r.Offset, Magic: 1, Attributes: attributes, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
		p = m.AppendTo(nil)
	}
	return resealed(p)
}

func resealed(message []byte) []byte {
	binary.BigEndian.PutUint32(message[8:], uint32(len(message)-12))
	binary.BigEndian.PutUint32(message[12:], crc32.ChecksumIEEE(message[16:]))
	return message
}

func wrapMessages(magic byte, codec Codec, inner []byte) []byte {
	return encodeMessage(magic, int8(codec), Record{Value: appendCompressed([]byte{}, codec, inner)})
}

func messageSet(magic byte, codec Codec, records ...Record) []byte {
	var set []byte
	for _, r := range records {
		set = append(set, encodeMessage(magic, 0, r)...)
	}
	if codec == None {
		return set
	}
	return wrapMessages(magic, codec, set)
}

// inFormat returns what remains of records in an old format.
func inFormat(magic byte, records []Record) []Record {
	records = slices.Clone(records)
	for i := range records {
		records[i].Headers = Headers{}
		if magic == 0 {
			records[i].Timestamp = NoTimestamp
		}
	}
	return records
}

// decodeMessageSet reads a fetched message set with the decoder that mirrors use.
func decodeMessageSet(t *testing.T, set []byte) (all []Record) {
	t.Helper()
	for len(set) > 0 {
		b, rest, err := NextConverted(set)
		if err != nil {
			t.Fatal(err)
		}
		records, err := collect(b)
		if err != nil {
			t.Fatal(err)
		}
		all, set = append(all, records...), rest
	}
	return all
}

func batchOf(codec Codec, records ...Record) Batch {
	w := NewBuilder()
	w.BaseOffset, w.Codec = records[0].Offset, codec
	for _, r := range records {
		w.AddAt(r)
	}
	return w.Build()
}

func TestUpConvertKeepsRecords(t *testing.T) {
	eachLegacyFormat(t, func(t *testing.T, magic byte, codec Codec) {
		rnd := rand.New(rand.NewPCG(1, 2))
		for _, maxValue := range []int{10, 1000, 150_000} {
			want := inFormat(magic, randomRecords(rnd, 12, maxValue))
			sent := slices.Clone(want)
			for i := range sent {
				sent[i].Offset = rnd.Int64N(3) - 1 // old clients send all kinds of offsets
			}

			for _, to := range []*Compression{nil, {Codec: None}, {Codec: Zstd}} {
				b, err := UpConvert(messageSet(magic, codec, sent...), UpConversion{Compression: to})
				if err != nil {
					t.Fatal(err)
				}
				if _, err := b.ValidateRecords(RecordRules{LogAppendTime: true}); errors.Join(b.Validate(), err) != nil {
					t.Fatalf("invalid batch: %v, %v", b.Validate(), err)
				}
				if (to == nil && b.Codec() != codec) || (to != nil && b.Codec() != to.Codec) {
					t.Errorf("the batch has codec %v for compression %v", b.Codec(), to)
				}
				got, _ := collect(b)
				sameRecords(t, got, want)
			}
		}
	})
}

func TestUpConvertRejects(t *testing.T) {
	r := Record{Timestamp: 5, Key: []byte("key"), Value: []byte("value")}
	plain, wrapper := messageSet(1, None, r), messageSet(1, Gzip, r)
	withInt32 := func(at int, v int32) []byte {
		p := bytes.Clone(plain)
		binary.BigEndian.PutUint32(p[at:], uint32(v))
		return resealed(p)
	}
	const keySizeAt, valueSizeAt = 26, 33
	random := make([]byte, 600)
	rand.NewChaCha8([32]byte{}).Read(random)

	for _, c := range []struct {
		name string
		set  []byte
		want error
	}{
		{"wrong checksum", slices.Concat(plain, flip(bytes.Clone(plain), -1)), kerr.CorruptMessage},
		{"wrong inner checksum", wrapMessages(1, Gzip, flip(bytes.Clone(plain), -1)), kerr.CorruptMessage},
		{"truncated", slices.Concat(plain, plain[:20]), kerr.CorruptMessage},
		{"truncated inner message", wrapMessages(1, LZ4, slices.Concat(plain, plain[:20])), kerr.InvalidRecord},
		{"long key", withInt32(keySizeAt, 1<<30), kerr.CorruptMessage},
		{"long inner key", wrapMessages(1, Gzip, withInt32(keySizeAt, 1<<30)), kerr.CorruptMessage},
		{"short inner value", wrapMessages(1, Gzip, withInt32(valueSizeAt, 1)), kerr.CorruptMessage},
		{"mixed formats", slices.Concat(plain, messageSet(0, None, r)), kerr.InvalidRecord},
		{"followed by a batch", slices.Concat(plain, []byte(sample(None))), kerr.InvalidRecord},
		{"other inner format", wrapMessages(0, Gzip, plain), kerr.InvalidRecord},
		{"nested wrappers", wrapMessages(1, Snappy, wrapper), kerr.InvalidRecord},
		{"two wrappers", slices.Concat(wrapper, wrapper), kerr.InvalidRecord},
		{"wrapper after a message", slices.Concat(plain, wrapper), kerr.InvalidRecord},
		{"empty wrapper", wrapMessages(1, Gzip, nil), kerr.InvalidRecord},
		{"null wrapper", encodeMessage(1, int8(Snappy), Record{}), kerr.InvalidRecord},
		{"not compressed", encodeMessage(1, int8(Gzip), Record{Value: plain}), kerr.InvalidRecord},
		{"zstd", messageSet(1, Zstd, r), kerr.InvalidRecord},
		{"unknown codec", encodeMessage(1, 6, r), kerr.UnsupportedCompressionType},
		{"LogAppendTime", encodeMessage(1, logAppendTimeBit, r), kerr.InvalidTimestamp},
		{"large message", messageSet(1, None, Record{Value: make([]byte, 1000)}), kerr.MessageTooLarge},
		{"large batch", messageSet(1, None, Record{Value: random}, Record{Value: random}), kerr.MessageTooLarge},
	} {
		b, err := UpConvert(c.set, UpConversion{MaxBytes: 1000, LogAppendTime: true})
		if code, _ := errors.AsType[*kerr.Error](err); code != c.want || b != nil {
			t.Errorf("%s: got %d bytes and error %v, want %v", c.name, len(b), err, c.want)
		}
	}
}

func TestUpConvertStreamsLargeMessages(t *testing.T) {
	const size = 16 << 20
	set := messageSet(1, Gzip, Record{Value: make([]byte, size)})
	allocated := heaptest.Allocated(func() {
		if _, err := UpConvert(set, UpConversion{MaxBytes: 1 << 20}); err != nil {
			t.Fatal(err)
		}
	})
	if allocated > size/4 {
		t.Errorf("converting a value of %d bytes allocated %d bytes", size, allocated)
	}
}

// A consumer continues after the last message that it received. Whatever its limit, it must get each record once.
func TestDownConvertDeliversEachRecordOnce(t *testing.T) {
	eachLegacyFormat(t, func(t *testing.T, magic byte, codec Codec) {
		rnd := rand.New(rand.NewPCG(3, 4))
		var batches []Batch
		var all []Record
		for base := int64(0); base < 1500; base += 300 {
			records := randomRecords(rnd, 1+rnd.IntN(100), 2000)
			for i := range records {
				records[i].Offset = base + 2*int64(i) // gaps, as after compaction
			}
			marker := NewBuilder()
			marker.BaseOffset, marker.Control = base+250, true
			batches = append(batches, batchOf(codec, records...), marker.Add(Record{}).Build(), Empty(base+251, base+260, 0))
			all = append(all, records...)
		}

		c := DownConverter{Magic: magic, Workspace: 1 << 20}
		for _, limit := range []int{0, 20_000, 1 << 20} {
			want := inFormat(magic, all[1:])
			var got []Record
			for from := int64(1); len(got) < len(want); from = got[len(got)-1].Offset + 1 {
				var stored []byte
				for _, b := range batches {
					if b.LastOffset() >= from {
						stored = append(stored, b...)
					}
				}
				out, next, err := c.Append([]byte("prefix"), stored, MessageSetRange{From: from, MaxBytes: limit, AtLeastOne: true})
				set, ok := bytes.CutPrefix(out, []byte("prefix"))
				if err != nil || !ok || len(set) == 0 {
					t.Fatalf("offset %d: %d bytes, error %v", from, len(set), err)
				}
				_, afterFirst, _ := nextMessage(set)
				if len(afterFirst) > 0 && len(set) > limit {
					t.Fatalf("offset %d: several messages have %d bytes, above the limit of %d", from, len(set), limit)
				}
				if set[magicAt] != magic || Codec(set[magicAt+1]) != codec {
					t.Fatalf("offset %d: magic %d, attributes %d", from, set[magicAt], set[magicAt+1])
				}
				got = append(got, decodeMessageSet(t, set)...)
				if len(got) < len(want) && (next <= got[len(got)-1].Offset || next > want[len(got)].Offset) {
					t.Fatalf("offset %d: next is %d, but the next record is at %d", from, next, want[len(got)].Offset)
				}
			}
			sameRecords(t, got, want)
		}
	})
}

func TestDownConvertStops(t *testing.T) {
	first, second := Record{Offset: 10, Value: []byte("a")}, Record{Offset: 11, Value: []byte("b")}
	large := Record{Offset: 11, Value: make([]byte, 200_000)}
	// Compaction has removed the last record of this batch.
	compacted := func(codec Codec) []byte { return edit(batchOf(codec, first), put32(lastOffsetDeltaAt, 5)) }

	for _, c := range []struct {
		name     string
		stored   []byte
		from     int64
		messages int
		next     int64
		err      error
	}{
		{"at zstd", batchOf(Zstd, second), 11, 0, 11, kerr.UnsupportedCompressionType},
		{"before zstd", slices.Concat(batchOf(None, first), batchOf(Zstd, second)), 10, 1, 11, nil},
		{"at corruption", flip(batchOf(None, second), HeaderSize+6), 11, 0, 11, kerr.CorruptMessage},
		{"before corruption", slices.Concat([]byte(batchOf(None, first)), flip(batchOf(None, second), HeaderSize+6)), 10, 1, 11, nil},
		{"at a large record", batchOf(Gzip, first, large), 10, 0, 10, ErrWorkspace},
		{"before a large record", slices.Concat(batchOf(None, first), batchOf(Gzip, large)), 10, 1, 11, nil},
		{"after removed records", compacted(None), 11, 0, 16, nil},
		{"after removed compressed records", compacted(LZ4), 11, 0, 16, nil},
	} {
		converter := DownConverter{Magic: 1, Workspace: 1 << 20}
		set, next, err := converter.Append(nil, c.stored, MessageSetRange{From: c.from, MaxBytes: 1 << 20})
		if got := len(decodeMessageSet(t, set)); got != c.messages || next != c.next || !errors.Is(err, c.err) {
			t.Errorf("%s: %d messages, next offset %d, error %v", c.name, got, next, err)
		}
	}
}

func TestDownConvertSetsLogAppendTime(t *testing.T) {
	for _, codec := range []Codec{None, Snappy} {
		b := batchOf(codec, Record{Timestamp: 1}, Record{Offset: 1, Timestamp: 2})
		b.StampLogAppendTime(77)
		set, _, _ := DownConverter{Magic: 1, Workspace: 1 << 20}.Append(nil, b, MessageSetRange{MaxBytes: 1000})
		m, _, err := nextMessage(set)
		if err != nil || !m.hasLogAppendTime() || m.Timestamp != 77 {
			t.Errorf("%v: first message %+v, error %v", codec, m, err)
		}
	}
}

func TestDownConvertUsesOldLZ4FramingInFormat0(t *testing.T) {
	// The frame headers that Kafka writes for independent blocks of 64 KiB.
	for magic, want := range []string{"\x04\x22\x4d\x18\x60\x40\x1a", "\x04\x22\x4d\x18\x60\x40\x82"} {
		c := DownConverter{Magic: byte(magic), Workspace: 1 << 20}
		set, _, _ := c.Append(nil, batchOf(LZ4, Record{}), MessageSetRange{MaxBytes: 1000})
		if m, _, err := nextMessage(set); err != nil || !bytes.HasPrefix(m.Value, []byte(want)) {
			t.Errorf("format v%d: frame %x, error %v", magic, m.Value, err)
		}
	}
}

// FuzzUpConvert checks that any accepted message set yields a valid batch, which converts back to the same records.
func FuzzUpConvert(f *testing.F) {
	records := randomRecords(rand.New(rand.NewPCG(5, 6)), 3, 20)
	for _, magic := range []byte{0, 1} {
		for _, codec := range []Codec{None, Gzip, Snappy, LZ4} {
			f.Add(messageSet(magic, codec, records...), uint8(0))
			f.Add(messageSet(magic, None, records...), uint8(codec))
		}
	}

	f.Fuzz(func(t *testing.T, set []byte, wrap uint8) {
		// Repair the checksums and wrap the input, so that mutations reach the inner messages.
		set = bytes.Clone(set)
		for rest := set; len(rest) > magicAt; {
			size := logOverhead + int(int32(binary.BigEndian.Uint32(rest[lengthAt:])))
			if size <= magicAt || size > len(rest) {
				break
			}
			resealed(rest[:size])
			rest = rest[size:]
		}
		if codec := Codec(wrap % 4); codec != None && IsMessageSet(set) {
			set = wrapMessages(set[magicAt], codec, set)
		}

		b, err := UpConvert(set, UpConversion{MaxBytes: 1 << 20})
		if err != nil {
			if _, ok := errors.AsType[*kerr.Error](err); !ok {
				t.Fatalf("error without a code: %v", err)
			}
			return
		}
		want, err := collect(b)
		if err := errors.Join(b.Validate(), err); err != nil {
			t.Fatal(err)
		}
		c := DownConverter{Magic: 1, Workspace: 1 << 30}
		back, _, err := c.Append(nil, b, MessageSetRange{MaxBytes: 1 << 30})
		if err != nil {
			t.Fatal(err)
		}
		sameRecords(t, decodeMessageSet(t, back), want)
	})
}
