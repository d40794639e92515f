package decision

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestListAgainstModel compares a List with the plain history of its transactions, while logs lose their tails and
// markers become durable.
func TestListAgainstModel(t *testing.T) {
	type transaction struct {
		key             Key
		start           Position
		commit, durable bool
	}
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var list List
		var history []transaction
		var ends [3]Position
		for range 60 {
			partition := rng.IntN(len(ends))
			key := Key{ProducerID: rng.Int64N(2), TopicID: [16]byte{byte(partition / 2)}, Partition: int32(partition)}
			end := &ends[partition]
			if rng.IntN(8) == 0 {
				*end = Position{end.LeaderEpoch + 1, rng.Int64N(end.Offset + 1)}
			}
			next := transaction{key: key, start: *end, commit: rng.IntN(3) > 0}
			if ended, _ := list.Outcome(key, 0, next.start); ended {
				t.Fatalf("seed %d: the running transaction %+v has ended in %+v", seed, next, list)
			}
			end.Offset += 2 + rng.Int64N(5)
			flushed := list.Latest() // a flush can finish after the next marker
			list = list.With(List{{key, next.commit, 0, next.start.Offset, *end}})
			if rng.IntN(15) == 0 {
				list = list.Without(flushed)
				if len(list) != 1 {
					t.Fatalf("seed %d: a flush left %+v, want only the newest range", seed, list)
				}
				for i := range history {
					history[i].durable = true
				}
			}
			history = append(history, next)

			stored, err := Decode(list.Append(nil))
			if err != nil || !slices.Equal(stored, list) {
				t.Fatalf("seed %d: %+v was decoded as %+v, %v", seed, list, stored, err)
			}
			for _, old := range history {
				ended, committed := list.Outcome(old.key, 0, old.start)
				if !old.durable && (!ended || committed != old.commit) {
					t.Fatalf("seed %d: %+v has ended=%v, committed=%v in %+v", seed, old, ended, committed, list)
				}
			}
		}
	}
}

func TestEqualOutcomesShareARange(t *testing.T) {
	var list List
	for offset := int64(10); offset < 1000; offset += 2 {
		list = list.With(List{{Commit: true, First: offset, End: Position{0, offset + 2}}})
	}
	if want := (List{{Commit: true, First: 10, End: Position{0, 1000}}}); !slices.Equal(list, want) {
		t.Errorf("the list is %+v, want %+v", list, want)
	}
	if ended, committed := list.Outcome(Key{}, 0, Position{0, 9}); !ended || committed {
		t.Errorf("a transaction before the range has ended=%v, committed=%v, want true and false", ended, committed)
	}
}

// After a repeated marker, only the epoch separates a range from the transactions whose ranges were dropped.
func TestRangeWithoutFirstOffset(t *testing.T) {
	list := List{{Commit: true, Epoch: 5, End: Position{0, 100}}}
	for epoch, want := range map[int16]bool{4: false, 5: true} {
		if _, committed := list.Outcome(Key{}, epoch, Position{0, 50}); committed != want {
			t.Errorf("epoch %d: committed=%v, want %v", epoch, committed, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	valid := List{{Key{1, [16]byte{2}, 3}, true, 7, 4, Position{5, 6}}}.Append(nil)
	for n := range valid {
		f.Add(valid[:n+1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := Decode(b)
		if err != nil || len(b) == 0 {
			return
		}
		encoded := list.Append(nil)
		again, err := Decode(encoded)
		if err != nil || !slices.Equal(again, list) || len(encoded) > len(b) {
			t.Errorf("%x is %+v, which is encoded as %x and decoded as %+v, %v", b, list, encoded, again, err)
		}
	})
}
