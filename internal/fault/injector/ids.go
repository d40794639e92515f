package injector

import (
	"fmt"
	"slices"
	"time"
)

// ruleIDs hands out each rule ID at most once. A caller that wants the same ID on all brokers chooses it. Concurrent
// callers can arrive in any order, so a skipped ID remains available until more than maxKept higher IDs are used.
type ruleIDs struct {
	floor int   // no ID up to this one is available
	used  []int // the used IDs above floor, in ascending order; at most maxKept
}

// highestID limits the ID that a caller may choose. With a fixed limit, one rule at that limit would block all later
// rules. This limit grows with time, and fits in a JavaScript number.
func highestID(now time.Time) int { return int(now.UnixMilli()) }

// next returns an ID that is higher than all used IDs.
func (ids *ruleIDs) next() int {
	if len(ids.used) == 0 {
		return 1
	}
	return ids.used[len(ids.used)-1] + 1
}

// claim marks id as used and returns it. An id of 0 selects the next ID.
func (ids *ruleIDs) claim(id int, now time.Time) (int, error) {
	if id > highestID(now) {
		return 0, fmt.Errorf("rule ID %d is too large: the next ID is %d", id, ids.next())
	}
	if id == 0 {
		id = ids.next()
	}
	position, used := slices.BinarySearch(ids.used, id)
	if used || id <= ids.floor {
		return 0, fmt.Errorf("rule ID %d is not available: the next ID is %d", id, ids.next())
	}

	ids.used = slices.Insert(ids.used, position, id)
	if len(ids.used) > maxKept {
		ids.floor = ids.used[0]
		ids.used = ids.used[1:]
	}
	return id, nil
}
