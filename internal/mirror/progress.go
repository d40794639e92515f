package mirror

import (
	"math"
	"time"
)

// Stop says why a partition is no longer copied. Only a resync or a forced promotion ends it.
type Stop string

// The values are stored.
const (
	Diverged  Stop = "diverged"  // the source has lost records that the copy has, or has begun its leader epochs again
	Recreated Stop = "recreated" // the source has another topic of this name
	Purged    Stop = "purged"    // compaction at the source may have removed tombstones or markers that the copy lacks
	Deleted   Stop = "deleted"   // the source has deleted records that the copy lacks
	Replacing Stop = "replacing" // a resync has emptied the topic, which makes way for one with the source's id
)

// Progress is what the leader of a partition knows about its copy.
type Progress struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LeaderEpoch int32  `json:"leader_epoch"`

	Start    int64 `json:"start"`
	Stable   int64 `json:"stable"`    // the last stable offset
	End      int64 `json:"end"`       // the high watermark
	EndEpoch int32 `json:"end_epoch"` // of the record before End, or -1
	// Reached is End if the copy lacks nothing below it, even after a failover. It is -1 unless the leader has compared the logs, and has had
	// no error since. A leader of the first version with mirrors can report more than End, on a guess.
	Reached int64 `json:"reached"`

	SourceStart int64     `json:"source_start"` // -1: unknown
	SourceEnd   int64     `json:"source_end"`   // -1: unknown
	Contact     time.Time `json:"contact,omitzero"`
	Bytes       int64     `json:"bytes"` // that this leader has copied
	Began       time.Time `json:"-"`     // this leader epoch

	Trouble      string    `json:"trouble,omitempty"` // the last error, which the leader tries to overcome
	TroubleSince time.Time `json:"trouble_since,omitzero"`
}

// Clients ignore a leader with a lower epoch than they know. So our epochs stay ahead of the source's, and by so far that elections which the
// mirror no longer sees do not catch up.
const (
	epochLead = 1000
	// MaxEpoch is the highest leader epoch that a source may have. It leaves room for our own.
	MaxEpoch = math.MaxInt32 - 1<<28
)

// EpochAbove returns the leader epoch that a partition needs, given its own and the source's. That is `own` while it is far enough ahead.
func EpochAbove(own, source int32) int32 {
	if source = min(max(source, 0), MaxEpoch); own < source+epochLead/2 {
		return source + epochLead
	}
	return own
}
