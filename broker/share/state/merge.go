package state

import (
	"math"
	"slices"
	"sort"

	"blumfeld/broker/share"
)

// merge returns the states of all records that a or b has, from the offset `start` on. Both lists are sorted, and none of them has a record
// twice. If both lists have a record, the result has the state with more deliveries. With equal numbers of deliveries, the result has the
// state with the higher value of [share.Delivery], for example Archived instead of Available. So the result does not depend on the order of
// two writes. merge changes neither a nor b.
func merge(a, b []share.Batch, start int64) []share.Batch {
	if len(a)+len(b) == 0 {
		return nil
	}
	out := make([]share.Batch, 0, len(a)+len(b))
	next := func(list *[]share.Batch) (b share.Batch) {
		for len(*list) > 0 {
			b, *list = (*list)[0], (*list)[1:]
			if b.Last >= start {
				b.First = max(b.First, start)
				return b
			}
		}
		return share.Batch{First: math.MaxInt64}
	}
	x, y := next(&a), next(&b)
	for {
		if y.First < x.First {
			x, y, a, b = y, x, b, a
		}
		if x.First == math.MaxInt64 {
			return out
		}
		part := x
		switch {
		case x.Last < y.First:
			x = next(&a)
		case x.First < y.First:
			part.Last = y.First - 1
			x.First = y.First
		default:
			if y.Count > x.Count || y.Count == x.Count && y.Delivery > x.Delivery {
				part = y
			}
			part.Last = min(x.Last, y.Last)
			if x.First = part.Last + 1; x.First > x.Last {
				x = next(&a)
			}
			if y.First = part.Last + 1; y.First > y.Last {
				y = next(&b)
			}
		}
		if n := len(out); n > 0 && out[n-1].Last+1 == part.First && out[n-1].Delivery == part.Delivery && out[n-1].Count == part.Count {
			out[n-1].Last = part.Last
		} else {
			out = append(out, part)
		}
	}
}

// update is merge for a stored state and its changes. A queue with a stuck record has thousands of batches but changes
// only the last few, so update copies the others without comparing them.
func update(stored, changes []share.Batch, start int64) []share.Batch {
	if len(stored) == 0 || len(changes) == 0 || stored[0].First < start {
		return merge(stored, changes, start)
	}
	// A batch that is adjacent to a change may have to be joined with it.
	untouched := sort.Search(len(stored), func(i int) bool { return stored[i].Last+1 >= changes[0].First })
	if untouched == 0 {
		return merge(stored, changes, start)
	}
	return slices.Concat(stored[:untouched], merge(stored[untouched:], changes, start))
}

// sorted returns the batches in the form that merge needs: sorted by offset, and no record twice. The offsets of the batches must be valid.
func sorted(list []share.Batch) []share.Batch {
	for i := 1; i < len(list); i++ {
		if list[i].First <= list[i-1].Last {
			half := len(list) / 2
			return merge(sorted(list[:half]), sorted(list[half:]), 0)
		}
	}
	return list
}
