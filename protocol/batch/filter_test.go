package batch

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/lib/heaptest"
)

// TestFilter checks with every codec that the kept records do not change, and that the
// header and the checksum match them.
func TestFilter(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 1))
	records := randomRecords(rng, 200, scaled(1500))
	for _, codec := range codecs {
		for _, appendTime := range []int64{NoTimestamp, 5_000} {
			w := NewBuilder()
			w.Codec, w.Transactional, w.BaseOffset, w.LeaderEpoch, w.LogAppendTime = codec, true, 1000, 5, appendTime
			w.ProducerID, w.ProducerEpoch, w.BaseSequence = 7, 8, 9
			for _, r := range records {
				r.Value = append(r.Value, 'v')
				w.Add(r)
			}
			b := w.Build()
			all, err := collect(b)
			if err != nil {
				t.Fatal(err)
			}
			for _, share := range []int{0, 1, 50, 100} {
				var want []Record
				i := 0
				got, kept, err := b.AppendFiltered([]byte("before"), Filter{DeleteHorizon: 1, Keep: func(r Record) bool {
					keep := rng.IntN(100) < share
					if keep {
						want = append(want, all[i])
					}
					i++
					return keep
				}})
				if err != nil || !bytes.HasPrefix(got, []byte("before")) || int(kept) != len(want) {
					t.Fatalf("%v: AppendFiltered kept %d records, want %d; error: %v", codec, kept, len(want), err)
				}
				got = got[len("before"):]
				if len(want) == 0 || share == 100 {
					if len(want) == 0 && len(got) > 0 || share == 100 && !bytes.Equal(got, b) {
						t.Fatalf("%v, %d%% of the records stay: the result has %d bytes and is wrong; want no bytes if no record stays, and the original batch of %d bytes if all stay", codec, share, len(got), len(b))
					}
					continue
				}
				c := Batch(got)
				if err := c.Validate(); err != nil {
					t.Fatalf("%v: Validate of the filtered batch: %v", codec, err)
				}
				have, err := collect(c)
				if err != nil {
					t.Fatalf("%v: Records of the filtered batch: %v", codec, err)
				}
				sameRecords(t, have, want)
				largest := appendTime
				for _, r := range want {
					largest = max(largest, r.Timestamp)
				}
				if header(c) != header(b) || c.MaxTimestamp() != largest || c.HasDeleteHorizon() {
					t.Errorf("%v: the result has the header %s and the max timestamp %d, want %s and %d", codec, header(c), c.MaxTimestamp(), header(b), largest)
				}
			}
		}
	}
}

// header returns the fields that a filter does not change.
func header(b Batch) string {
	return fmt.Sprint(b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(),
		b.Codec(), b.LogAppendTime(), b.IsTransactional(), b.IsControl())
}

// TestFilterDeleteHorizon checks that a batch gets its delete horizon when a filter keeps
// one of its tombstones for the first time, and that later filters do not change the horizon.
func TestFilterDeleteHorizon(t *testing.T) {
	w := NewBuilder()
	w.Codec = Gzip
	w.Add(Record{Timestamp: 100, Key: []byte("a"), Value: []byte("v")})
	w.Add(Record{Timestamp: 300, Key: []byte("b")})
	w.Add(Record{Timestamp: 200, Key: []byte("c"), Value: []byte{}})
	b := w.Build()
	all, _ := collect(b)
	keep := func(keys string) func(Record) bool {
		return func(r Record) bool { return bytes.Contains([]byte(keys), r.Key) }
	}
	filtered := func(b Batch, f Filter) Batch {
		out, _, err := b.AppendFiltered(nil, f)
		if err != nil {
			t.Fatal(err)
		}
		if err := Batch(out).Validate(); err != nil {
			t.Fatal(err)
		}
		return out
	}
	without := filtered(b, Filter{Keep: keep("ac"), DeleteHorizon: 9_000})
	if without.HasDeleteHorizon() || without.BaseTimestamp() != 100 || without.MaxTimestamp() != 200 {
		t.Errorf("without a tombstone: HasDeleteHorizon %v, base timestamp %d, max timestamp %d; want false, 100 and 200", without.HasDeleteHorizon(), without.BaseTimestamp(), without.MaxTimestamp())
	}
	with := filtered(b, Filter{Keep: keep("abc"), DeleteHorizon: 9_000})
	if ms, ok := with.DeleteHorizon(); !ok || ms != 9_000 {
		t.Errorf("with a tombstone: DeleteHorizon returned %d and %v, want 9000 and true", ms, ok)
	}
	got, err := collect(with)
	if err != nil {
		t.Fatal(err)
	}
	sameRecords(t, got, all)
	if again := filtered(with, Filter{Keep: keep("abc"), DeleteHorizon: 10_000}); !bytes.Equal(again, with) {
		t.Error("a batch with a horizon changed although all records stay")
	}
	less := filtered(with, Filter{Keep: keep("bc"), DeleteHorizon: 10_000})
	if ms, ok := less.DeleteHorizon(); !ok || ms != 9_000 {
		t.Errorf("after the second filter: DeleteHorizon returned %d and %v, want 9000 and true", ms, ok)
	}
	if got, _ = collect(less); true {
		sameRecords(t, got, all[1:])
	}
	empty := filtered(with, Filter{Keep: keep(""), KeepEmpty: true})
	if len(empty) != HeaderSize || empty.Count() != 0 || empty.HasDeleteHorizon() || empty.Codec() != None ||
		empty.BaseTimestamp() != NoTimestamp || empty.MaxTimestamp() != 300 || empty.LastOffset() != 2 {
		t.Errorf("wrong header of a batch without records: % x", []byte(empty))
	}
	if out, _, err := empty.AppendFiltered(nil, Filter{Keep: keep("abc")}); err != nil || len(out) != 0 {
		t.Errorf("AppendFiltered of an empty batch returned %d bytes, want none; error: %v", len(out), err)
	}

	w = NewBuilder()
	w.Control = true
	w.Add(Record{Timestamp: 100, Key: []byte{0, 0, 0, 1}, Value: []byte{0, 0, 0, 0, 0, 0}})
	marker := w.Build()
	if kept := filtered(marker, Filter{Keep: func(Record) bool { return true }, DeleteHorizon: 5}); kept.HasDeleteHorizon() {
		t.Error("a marker got a horizon although records of its transaction are left")
	}
	if kept := filtered(marker, Filter{Keep: func(Record) bool { return true }, DeleteHorizon: 5, Marker: true}); kept.BaseTimestamp() != 5 {
		t.Error("a marker got no horizon although no record of its transaction is left")
	}
}

// TestFilterHostile checks that malformed records are an error, and that a batch that
// decompresses to a large size takes little memory.
func TestFilterHostile(t *testing.T) {
	f := Filter{Keep: func(Record) bool { return true }}
	bad := withPayload(Gzip, 1, []byte("this is not gzip"))
	if out, _, err := bad.AppendFiltered([]byte("x"), f); !errors.Is(err, kerr.InvalidRecord) || string(out) != "x" {
		t.Errorf("AppendFiltered returned the error %v and the bytes %q, want INVALID_RECORD and the bytes \"x\"", err, out)
	}
	// A count of 2^31-1 in the header allocates nothing.
	claim := edit(withPayload(None, 1, nil), put32(countAt, 1<<31-1))
	if used := heaptest.Allocated(func() { claim.AppendFiltered(nil, f) }); used > 1<<20 {
		t.Errorf("AppendFiltered allocated %d bytes for a batch with a wrong count, want at most 1 MiB", used)
	}
	var big []byte
	count := int32(scaled(64 << 10))
	for i := range count {
		big = AppendRecord(big, i, 0, Record{Key: []byte{byte(i), byte(i >> 8)}, Value: make([]byte, 1000)})
	}
	bomb := withPayload(Zstd, count, appendCompressed(nil, Zstd, big))
	var out []byte
	var err error
	i := 0
	used := heaptest.Allocated(func() {
		out, _, err = bomb.AppendFiltered(nil, Filter{Keep: func(Record) bool { i++; return i%2 == 0 }})
	})
	if err != nil || used > 12<<20 {
		t.Errorf("a batch of %d bytes, with %d bytes of decompressed records: AppendFiltered allocated %d bytes, want at most 12 MiB; the result has %d bytes; error: %v", len(bomb), len(big), used, len(out), err)
	}
}

// TestLevels checks several compression levels of each codec, including the lowest and the highest.
// Each batch must be readable. The highest level must not give a larger batch than the lowest level.
func TestLevels(t *testing.T) {
	var records []Record
	for i := range scaled(3000) {
		records = append(records, Record{Timestamp: int64(i), Key: fmt.Appendf(nil, "key-%d", i%97), Value: fmt.Appendf(nil, "a value of %d with some text, and %d again", i*i, i%13)})
	}
	w := NewBuilder()
	for _, r := range records {
		w.Add(r)
	}
	b := w.Build()
	all, _ := collect(b)
	for codec, levels := range map[Codec][]int{
		Gzip: {-1, 0, 1, 2, 6, 9},
		LZ4:  {0, 1, 2, 8, 9, 10, 12, 17},
		Zstd: {-131072, -1, 0, 1, 3, 8, 19, 22},
	} {
		sizes := map[int]int{}
		for _, level := range levels {
			c, err := b.Recompress(Compression{codec, level}, 0)
			if err != nil {
				t.Fatalf("%v, level %d: Recompress: %v", codec, level, err)
			}
			if err := c.Validate(); err != nil {
				t.Fatal(err)
			}
			got, err := collect(c)
			if err != nil {
				t.Fatalf("%v, level %d: Records of the new batch: %v", codec, level, err)
			}
			sameRecords(t, got, all)
			sizes[level] = len(c)
			if same, err := c.Recompress(Compression{codec, 1}, 0); err != nil || &same[0] != &c[0] {
				t.Errorf("%v: Recompress changed the batch for another level of the same codec; error: %v", codec, err)
			}
		}
		low, high := levels[2], levels[len(levels)-1]
		if sizes[high] >= sizes[low] && codec != LZ4 || codec == LZ4 && sizes[9] != sizes[0] || sizes[high] > sizes[levels[0]] {
			t.Errorf("%v: the sizes by level are %v, want no larger batch for a higher level", codec, sizes)
		}
	}
}
