package queue

import "time"

const (
	// MinWindow is the number of unfinished records that a queue may have even if the broker's queue memory is exhausted.
	MinWindow = 64
	// RecordBytes bounds the memory for one unfinished record: its entry in the Schedule and the delivery states of the
	// record and of the finished range after it.
	RecordBytes = 512
)

// Window returns how many unfinished records a queue may have, given the memory that no window uses. A window grows only
// while it is smaller than the free memory, so queues converge on equal shares as their records finish.
func Window(configured int, freeBytes int64) int {
	affordable := max(freeBytes/RecordBytes, MinWindow)
	return int(min(int64(configured), affordable))
}

// Demand describes the members that compete for the free keys of an ordered queue.
type Demand struct {
	Members int  // members that read the partition, at least 1
	Idle    int  // members that hold no records and are waiting in a fetch
	Busy    bool // the requesting member holds records, so it is fetching ahead
}

// Quota returns how many of the ready records the requesting member may acquire. A member usually processes its records
// one at a time, so any that it takes beyond its share would wait while other members are idle.
func (d Demand) Quota(ready int) int {
	if d.Busy && ready <= d.Idle {
		return 0
	}
	return (ready + d.Members - 1) / d.Members
}

// MaxWait returns how long the fetch of a member that holds records may wait. A client that fetches ahead sends its
// acknowledgements only after that fetch returns, and the fetch may be waiting for the keys that they would free. The
// limit grows with the time since the member's last delivery, so a slow member causes few empty responses.
func MaxWait(sinceDelivery time.Duration) time.Duration {
	return max(sinceDelivery/2, 2*time.Millisecond)
}
