package queue

import (
	"hash/fnv"
	"time"

	"blumfeld/protocol/batch"
)

// Record is what a Schedule needs to know about a record.
type Record struct {
	Offset int64
	Due    int64 // see Rules.DueTime
	// Key is the hash of the key. A collision orders two keys as if they were one, which only reduces parallelism.
	Key         uint64
	Keyed       bool // false if the key is null or the group is unordered
	InvalidTime bool
}

// Describe applies the rules to a record of the log.
func (r Rules) Describe(record batch.Record, now time.Time) Record {
	due, valid := r.DueTime(record, now)
	described := Record{Offset: record.Offset, Due: due, InvalidTime: !valid}
	if r.Ordered && record.Key != nil {
		hash := fnv.New64a()
		hash.Write(record.Key)
		described.Key, described.Keyed = hash.Sum64(), true
	}
	return described
}

// DescribesLike reports whether Describe returns the same results under both rules.
func (r Rules) DescribesLike(other Rules) bool {
	return r.Ordered == other.Ordered && r.Delay == other.Delay && r.TimeHeader == other.TimeHeader
}
