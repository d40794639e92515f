package protocol

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/lib/heaptest"
)

// everyVersion calls f for each request and version that kmsg knows.
func everyVersion(f func(key, version int16)) {
	for key := int16(0); key <= kmsg.MaxKey; key++ {
		if r := kmsg.RequestForKey(key); r != nil {
			for version := int16(0); version <= r.MaxVersion(); version++ {
				f(key, version)
			}
		}
	}
}

// randomBody returns the encoding of a request with random fields.
func randomBody(f *filler, key, version int16) []byte {
	r := kmsg.RequestForKey(key)
	f.fill(reflect.ValueOf(r).Elem())
	r.SetVersion(version)
	return r.AppendTo(nil)
}

// unbounded walks a body without a limit on memory. It returns the walk's estimate of
// the bytes that decoding allocates, and the bytes after the last field.
func unbounded(key, version int16, body []byte) (spent int64, rest []byte, bad bool) {
	w := newWalker(key, version, body, math.MaxInt64)
	w.layout(&layouts[key].body)
	return math.MaxInt64 - w.memory + w.tagMemory, w.p, w.bad
}

// TestLayouts checks that the table of layouts agrees with kmsg for every request and
// version. The walk must end exactly at the end of kmsg's encoding, and it must fail if
// any byte is missing.
func TestLayouts(t *testing.T) {
	seeds, n := 30, 0
	if underRace {
		seeds = 3
	}
	everyVersion(func(key, version int16) {
		for seed := range uint64(seeds) {
			f := newFiller(seed)
			f.maxLen = 1 + int(seed%5)
			body := randomBody(f, key, version)
			if _, rest, bad := unbounded(key, version, body); bad || len(rest) > 0 {
				t.Fatalf("%s v%d: the walk did not reach the last %d of %d bytes; it failed: %v; the body is\n%x", kmsg.NameForKey(key), version, len(rest), len(body), bad, body)
			}
			for cut := range min(len(body), 100) {
				if _, _, bad := unbounded(key, version, body[:cut]); !bad {
					t.Fatalf("%s v%d: the walk accepted the first %d of %d bytes", kmsg.NameForKey(key), version, cut, len(body))
				}
			}
			n++
		}
	})
	if n < seeds*300 {
		t.Errorf("checked only %d requests, want %d or more", n, seeds*300)
	}
}

// allocated returns the number of bytes that f allocates. The race detector adds
// allocations. So under the race detector, allocated returns only a third of the measured
// bytes. This is less than f allocates without the race detector, so a test with an upper
// limit does not fail wrongly.
func allocated(f func()) uint64 {
	used := heaptest.Allocated(f)
	if underRace {
		used /= 3
	}
	return used
}

// TestMemoryIsAccountedFor checks that the walk's estimate is not lower than the memory
// that kmsg allocates.
func TestMemoryIsAccountedFor(t *testing.T) {
	everyVersion(func(key, version int16) {
		if version != 0 && version != kmsg.RequestForKey(key).MaxVersion() || underRace && key%10 != 0 {
			return
		}
		for _, tags := range []bool{false, true} {
			f := newFiller(uint64(key))
			f.maxLen, f.tags = 20, tags
			var body []byte
			for len(body) < 20_000 && f.maxLen < 120 { // some requests have no arrays, so their bodies stay short
				body = randomBody(f, key, version)
				f.maxLen += 10
			}
			spent, _, _ := unbounded(key, version, body)
			r := kmsg.RequestForKey(key)
			r.SetVersion(version)
			used := allocated(func() {
				if err := r.ReadFrom(body); err != nil {
					t.Fatal(err)
				}
			})
			// Allow a little more than the estimate, because the allocator rounds sizes up.
			if float64(used) > 1.25*float64(spent)+8<<10 {
				t.Errorf("%s v%d: decoding %d bytes allocated %d bytes, the estimate was %d (tags: %v)", kmsg.NameForKey(key), version, len(body), used, spent, tags)
			}
		}
	})
}

// TestRealisticRequests checks that requests with arrays of up to 40 elements are within
// the memory limit.
func TestRealisticRequests(t *testing.T) {
	everyVersion(func(key, version int16) {
		f := newFiller(uint64(version))
		f.maxLen, f.tags = 40, false
		if underRace {
			f.maxLen = 10
		}
		body := randomBody(f, key, version)
		if _, _, reason := guard(key, version, body); reason != "" {
			t.Errorf("%s v%d: guard refused a body of %d bytes: %s", kmsg.NameForKey(key), version, len(body), reason)
		}
	})
}

// TestHostileBodies checks requests with counts or lengths that are far larger than
// their data.
func TestHostileBodies(t *testing.T) {
	i16 := func(v int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(v)) }
	i32 := func(v int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(v)) }
	uv := func(v uint64) []byte { return binary.AppendUvarint(nil, v) }
	join := func(parts ...[]byte) (all []byte) {
		for _, p := range parts {
			all = append(all, p...)
		}
		return all
	}
	const mega = 1 << 20
	zeros := make([]byte, mega)
	for _, c := range []struct {
		name         string
		key, version int16
		body         []byte
		want         string
	}{
		{"produce: 2^31-1 topics", 0, 3, join(i16(-1), i16(1), i32(0), i32(math.MaxInt32)), reasonTooShort},
		{"produce: one topic for each byte that follows", 0, 3, join(i16(-1), i16(1), i32(0), i32(mega), zeros), reasonTooMuchMemory},
		{"produce: one partition for each byte that follows", 0, 3, join(i16(-1), i16(1), i32(0), i32(1), i16(1), []byte("t"), i32(mega), zeros), reasonTooMuchMemory},
		{"produce: a million empty topics", 0, 3, join(i16(-1), i16(1), i32(0), i32(mega/6), zeros), ""},
		{"produce: records longer than the request", 0, 3, join(i16(-1), i16(1), i32(0), i32(1), i16(1), []byte("t"), i32(1), i32(0), i32(math.MaxInt32)), reasonTooShort},
		{"produce, flexible: empty topics", 0, 9, join(uv(0), i16(1), i32(0), uv(mega/3), zeros), reasonTooMuchMemory},
		{"produce, flexible: 2^32-1 tagged fields", 0, 9, join(uv(0), i16(1), i32(0), uv(1), uv(math.MaxUint32)), reasonTooShort},
		{"produce, flexible: half a million tagged fields", 0, 9, join(uv(0), i16(1), i32(0), uv(1), uv(mega/2), zeros), ""},
		{"produce, flexible: a tagged field in each of many partitions", 0, 9, join(uv(0), i16(1), i32(0), uv(2), []byte("\x02t"), uv(100_001), manyTags(100_000), zeros[:2]), ""},
		{"metadata: 2^31-1 topics", 3, 1, i32(math.MaxInt32), reasonTooShort},
		{"metadata: all topics", 3, 1, i32(-1), ""},
		{"metadata: a count of 2^32-2", 3, 12, uv(math.MaxUint32), reasonTooShort},
		{"metadata: a varint count without an end", 3, 12, []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, reasonTooShort},
		{"delete topics: empty names", 20, 1, join(i32(mega/2), zeros, i32(0)), ""},
		{"fetch: a tagged field longer than the request", 1, 12, join(make([]byte, 4*6+1), uv(1), uv(1), uv(1), uv(1), uv(0), uv(1000)), reasonTooShort},
		{"delete topics: 4 million empty names", 20, 1, join(i32(4*mega), make([]byte, 8*mega), i32(0)), ""},
		{"delete topics: more than 64 MiB of empty names", 20, 1, join(i32(4*mega+1), make([]byte, 8*mega+2), i32(0)), reasonTooMuchMemory},
		{"heartbeat: the longest group", 12, 4, join(uv(32768), zeros[:32767], i32(1), uv(1), uv(0), uv(0)), ""},
		{"heartbeat: a group that is too long", 12, 4, join(uv(32769), zeros[:32768], i32(1), uv(1), uv(0), uv(0)), reasonTooLong},
		{"a key without a layout", 4000, 0, nil, reasonNoLayout},
		{"the key after the last", int16(len(layouts)), 0, nil, reasonNoLayout},
		{"a negative key", -1, 0, nil, reasonNoLayout},
	} {
		var got string
		allocs := testing.AllocsPerRun(1, func() { _, _, got = guard(c.key, c.version, c.body) })
		if got != c.want {
			t.Errorf("%s: guard returned the reason %q, want %q", c.name, got, c.want)
		}
		if allocs > 0 {
			t.Errorf("%s: guard made %v allocations, want none", c.name, allocs)
		}
	}
}

// manyTags returns n partitions of a Produce request. Each has no records and one
// unknown tagged field.
func manyTags(n int) (p []byte) {
	for range n {
		p = append(p, 0, 0, 0, 0, 1, 1, 9, 0)
	}
	return p
}

// TestManyUnknownTags checks that unknown tagged fields on many partitions are ignored, and
// need no more memory than one copy of the request.
func TestManyUnknownTags(t *testing.T) {
	for _, n := range []int{1000, 100_000} {
		plain, tagged := kmsg.NewPtrProduceRequest(), kmsg.NewPtrProduceRequest()
		for _, m := range []*kmsg.ProduceRequest{plain, tagged} {
			m.Version, m.Topics = 9, []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: make([]kmsg.ProduceRequestTopicPartition, n)}}
			for i := range n {
				p := &m.Topics[0].Partitions[i]
				if p.Partition, p.Records = int32(i), []byte{byte(i)}; m == tagged {
					p.UnknownTags.Set(900, []byte("x"))
				}
			}
		}
		frame, plainFrame := frameOf(tagged, nil, 1, []byte{0}), frameOf(plain, nil, 1, []byte{0})
		original := bytes.Clone(frame)
		var r *Request
		var err error
		used := allocated(func() { r, err = Parse(frame, allVersions) })
		if err != nil {
			t.Fatalf("%d partitions: %v", n, err)
		}
		if !bytes.Equal(r.Body.AppendTo(nil), plain.AppendTo(nil)) || !bytes.Equal(frame, original) {
			t.Errorf("%d partitions: the request differs from the request without tagged fields, or its frame has changed", n)
		}
		without, _ := Check(plainFrame, allVersions)
		if most := without.Memory + int64(len(frame)); r.Memory > most || float64(used) > 1.25*float64(r.Memory)+8<<10 {
			t.Errorf("%d partitions: Parse announced %d bytes and allocated %d, want at most %d", n, r.Memory, used, most)
		}
	}
}

// TestWithoutUnknownTags checks for every request and version that the copy loses the
// unknown tagged fields at every depth, and nothing else.
func TestWithoutUnknownTags(t *testing.T) {
	everyVersion(func(key, version int16) {
		for seed := range uint64(10) {
			f := newFiller(seed)
			f.maxLen, f.tags = 3, true
			body := randomBody(f, key, version)
			got, want := kmsg.RequestForKey(key), kmsg.RequestForKey(key)
			got.SetVersion(version)
			want.SetVersion(version)
			if err := errors.Join(got.ReadFrom(withoutUnknownTags(key, version, body)), want.ReadFrom(body)); err != nil {
				t.Fatalf("%s v%d: %v", kmsg.NameForKey(key), version, err)
			}
			if clearTags(reflect.ValueOf(want)); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s v%d: the copy has\n%+v\nwant\n%+v", kmsg.NameForKey(key), version, got, want)
			}
		}
	})
	// The count of the fields and the length of the known field need two bytes before, and one byte afterwards.
	m := kmsg.NewPtrFetchRequest()
	m.Version, m.ReplicaState.ID = 15, 7
	want := m.AppendTo(nil)
	for tag := range uint32(200) {
		m.UnknownTags.Set(10+tag, nil)
		m.ReplicaState.UnknownTags.Set(tag, nil)
	}
	got := &kmsg.FetchRequest{Version: 15}
	if err := got.ReadFrom(withoutUnknownTags(1, 15, m.AppendTo(nil))); err != nil || !bytes.Equal(got.AppendTo(nil), want) {
		t.Errorf("a Fetch with 400 unknown fields became %+v, error %v", got, err)
	}
}

func clearTags(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[kmsg.Tags]():
		v.SetZero()
	case v.Kind() == reflect.Pointer && !v.IsNil():
		clearTags(v.Elem())
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			clearTags(v.Field(i))
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			clearTags(v.Index(i))
		}
	}
}

// TestShortestElements checks that no array is refused for its memory, if its elements differ.
// The shortest such element has a name of two letters, or a number. All its other strings and
// arrays are empty.
func TestShortestElements(t *testing.T) {
	everyVersion(func(key, version int16) {
		flexible := version >= layouts[key].flexible
		var check func(l *layout)
		check = func(l *layout) {
			for _, f := range l.fields {
				if f.elem == nil || version < f.min || f.until != 0 && version >= f.until {
					continue
				}
				check(f.elem)
				if f.kind != kindArray {
					continue
				}
				wire, memory := shortest(f.elem, version, flexible)+2, int(f.size)+2+stringOverhead
				if memory > memoryRatio*wire {
					t.Errorf("%s v%d: an element of %d bytes needs %d bytes of memory", kmsg.NameForKey(key), version, wire, memory)
				}
			}
		}
		check(&layouts[key].body)
	})
}

// shortest returns the length of the shortest encoding of a structure.
func shortest(l *layout, version int16, flexible bool) (n int) {
	for _, f := range l.fields {
		switch {
		case version < f.min || f.until != 0 && version >= f.until:
		case f.kind == kindFixed:
			n += int(f.size)
		case f.kind == kindStruct:
			n += shortest(f.elem, version, flexible)
		case flexible || f.kind == kindNullable:
			n++
		default:
			n += 2
		}
	}
	if flexible && !l.item {
		n++
	}
	return n
}

// TestNullArrays checks that null is refused for an array that is not nullable in the
// request's version. Kafka refuses such a request too, but kmsg accepts it.
func TestNullArrays(t *testing.T) {
	served := func(int16) (lowest, highest int16, ok bool) { return 0, 9, true }
	null := []byte{0xff, 0xff, 0xff, 0xff}
	for name, c := range map[string]struct {
		key, version int16
		body         []byte
		refused      bool
	}{
		"DescribeGroups":        {15, 0, null, true},
		"DeleteGroups":          {42, 0, null, true},
		"ListOffsets":           {2, 1, append([]byte{0xff, 0xff, 0xff, 0xff}, null...), true},
		"DescribeGroups, empty": {15, 0, []byte{0, 0, 0, 0}, false},
		"Metadata before 1":     {3, 0, null, true},
		"Metadata from 1 on":    {3, 1, null, false},
		"DescribeLogDirs":       {35, 1, null, false},
	} {
		frame := append([]byte{0, byte(c.key), 0, byte(c.version), 0, 0, 0, 1, 0xff, 0xff}, c.body...)
		if _, err := Parse(frame, served); (err != nil) != c.refused {
			t.Errorf("%s: Parse returned the error %v; the test expects an error: %v", name, err, c.refused)
		}
	}
}
