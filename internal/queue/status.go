package queue

// State is the position of an unfinished record in a queue.
type State string

const (
	Ready    State = "ready"     // a member can acquire it
	InFlight State = "in-flight" // a member holds it, or its result or dead letter is being written
	Waiting  State = "waiting"   // its due time or the end of its backoff is in the future
	Blocked  State = "blocked"   // an earlier record with the same key is unfinished
)

// Counts are the numbers of records in each State. They cover only the window.
type Counts struct {
	Ready    int `json:"ready"`
	InFlight int `json:"in_flight"`
	Waiting  int `json:"waiting"`
	Blocked  int `json:"blocked"`
}

// Status describes a group's queue in one partition. Only the partition's leader has it, and only while the share
// partition is loaded: while the group has members there, or a lock or backoff is running.
type Status struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Counts
	// Retrying is the number of Waiting records that are in a backoff. The others wait for their due time.
	Retrying int `json:"retrying"`
	// NextDueMs is the time until the first of these others is due, or 0 if there is none.
	NextDueMs int64 `json:"next_due_ms"`
	// Window is the limit on unfinished records. It is below MaxWindow while the broker's queue memory is scarce.
	Window    int `json:"window"`
	MaxWindow int `json:"max_window"` // share.partition.max.record.locks
	// WindowFull means that the window has no room. That is normal with a backlog. It starves members only if Backlog is
	// positive and no record is ready.
	WindowFull bool `json:"window_full"`
	// Backlog is the number of offsets between the window and the end of the log.
	Backlog int64 `json:"backlog"`
	// Deleted counts the unfinished offsets that retention or DeleteRecords removed since the share partition was loaded.
	Deleted int64 `json:"deleted"`
	// InvalidTimes counts the records whose due time was ignored since the share partition was loaded.
	InvalidTimes int64 `json:"invalid_times"`
	// DeletedAgoMs and InvalidTimeAgoMs are the times since these counts last increased.
	DeletedAgoMs     int64 `json:"deleted_ago_ms,omitempty"`
	InvalidTimeAgoMs int64 `json:"invalid_time_ago_ms,omitempty"`
	// Blockers are the records that block the most others, in descending order, at most MaxBlockers. They always include
	// the one with the highest AgeMs.
	Blockers []Blocker `json:"blockers,omitempty"`
}

// MaxBlockers limits Status.Blockers.
const MaxBlockers = 10

// Blocker is the oldest unfinished record of a key that has later records in the window.
type Blocker struct {
	Offset     int64  `json:"offset"`
	State      State  `json:"state"`      // never Blocked
	Blocked    int    `json:"blocked"`    // later records with the same key in the window
	Deliveries int    `json:"deliveries"` // including the current one
	Member     string `json:"member,omitempty"`
	// AgeMs is the time since the record's first delivery, or 0 if there was none. If that was before the share
	// partition was loaded, it counts from the loading.
	AgeMs int64 `json:"age_ms"`
	// WaitMs is the time until a Waiting record becomes ready.
	WaitMs int64 `json:"wait_ms,omitempty"`
}
