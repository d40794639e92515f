package state

import (
	"reflect"
	"testing"

	"blumfeld/broker/share"
)

// Each record goes through its stored form.
func TestRewind(t *testing.T) {
	var s *State
	apply := func(r *Record, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		_, stored, _, err := Decode(r.AppendKey(nil, share.Key{}), r.AppendValue(nil))
		if err != nil {
			t.Fatal(err)
		}
		s = stored.Apply(s)
	}
	acknowledged := func(first, last int64) share.Batch {
		return share.Batch{First: first, Last: last, Delivery: share.Acknowledged, Count: 1}
	}
	apply(s.Initialize(0, 0, 0))
	apply(s.Write(0, &share.Changes{Start: 1, Batches: []share.Batch{acknowledged(2, 5), acknowledged(8, 9)}}, 100, 0))
	apply(s.Read(1)) // this leader fails before it rewinds
	apply(s.Read(2))
	if s.BeforeEpoch != 1 {
		t.Errorf("BeforeEpoch is %d after two reads, want 1", s.BeforeEpoch)
	}
	for end, want := range map[int64]bool{0: true, 9: true, 10: false} {
		if _, needed := s.RewindTo(end); needed != want {
			t.Errorf("a rewind to %d is needed: %v, want %v", end, needed, want)
		}
	}
	rewind, _ := s.RewindTo(4)
	apply(s.Write(2, &rewind, 100, 0))
	want := share.State{Start: 1, Batches: []share.Batch{acknowledged(2, 3)}, BeforeEpoch: 3}
	if !reflect.DeepEqual(s.State, want) || s.Complete != 2 {
		t.Errorf("the state is %+v, want %+v with 2 complete records", s, want)
	}
	if r, err := s.Write(2, &rewind, 100, 0); r != nil || err != nil {
		t.Errorf("a repeated rewind returns %+v, %v, want no record", r, err)
	}
}
