package queuestatus

import (
	"fmt"
	"time"

	"blumfeld/internal/queue"
)

// Cause is the reason why a full window starves the members of a group.
type Cause string

const (
	// NotStarved covers a window with room, and one that is full of ordinary work or of records with a fixed delay.
	NotStarved  Cause = ""
	StuckKey    Cause = "stuck_key"
	HotKey      Cause = "hot_key"
	HeaderTimes Cause = "header_times"
	Backoff     Cause = "backoff"
	Memory      Cause = "memory"
)

const (
	// A record is stuck at the first age if a delivery has failed. Otherwise it is stuck at the second, which is the
	// default limit on a lock's duration: until then, it may only be waiting in a member's buffer.
	stuckAfterFailure = 20 * time.Second
	stuckInFlight     = time.Minute

	hotKeyPercent = 80 // of the window
)

// IsStuck reports whether a record has blocked its key for longer than processing normally takes.
func IsStuck(b queue.Blocker) bool {
	failed := b.Deliveries > 1 || (b.Deliveries == 1 && b.State != queue.InFlight)
	if failed {
		return b.AgeMs >= stuckAfterFailure.Milliseconds()
	}
	return b.AgeMs >= stuckInFlight.Milliseconds()
}

// CauseOf returns why the window of a partition keeps later records from the members.
func CauseOf(s queue.Status, rules queue.Rules) Cause {
	starved := s.WindowFull && s.Backlog > 0 && s.Ready == 0
	if !starved {
		return NotStarved
	}
	unfinished := s.InFlight + s.Waiting + s.Blocked
	if _, held := stuckKeys(s); 2*held > unfinished {
		return StuckKey
	}

	hasHotKey := len(s.Blockers) > 0 && 100*(s.Blockers[0].Blocked+1) >= hotKeyPercent*unfinished
	notDue := s.Waiting - s.Retrying
	mostlyNotDue := notDue > s.InFlight+s.Retrying
	hotKeyNotDue := hasHotKey && isNotDue(s.Blockers[0])
	// Behind records that wait for a fixed delay, no record is due either.
	explainedByDelay := rules.TimeHeader == "" || (rules.Delay > 0 && s.NextDueMs <= rules.Delay.Milliseconds())
	switch {
	case (mostlyNotDue || hotKeyNotDue) && explainedByDelay:
		return NotStarved
	case hotKeyNotDue || (mostlyNotDue && !hasHotKey):
		return HeaderTimes
	case s.Window < s.MaxWindow:
		return Memory
	case hasHotKey:
		return HotKey
	case s.Retrying > s.InFlight:
		return Backoff
	}
	return NotStarved
}

func isNotDue(b queue.Blocker) bool { return b.State == queue.Waiting && b.Deliveries == 0 }

// stuckKeys returns the stuck blockers, and the number of records in the window that have their keys.
func stuckKeys(s queue.Status) (stuck []queue.Blocker, records int) {
	for _, b := range s.Blockers {
		if IsStuck(b) {
			stuck = append(stuck, b)
			records += b.Blocked + 1
		}
	}
	return stuck, records
}

// Assessment is a status with its cause. The leader makes it, because tools may not be permitted to read the rules.
type Assessment struct {
	queue.Status
	Cause Cause `json:"cause,omitempty"`
}

// Assess returns the assessment of a status.
func Assess(s queue.Status, rules queue.Rules) Assessment {
	return Assessment{Status: s, Cause: CauseOf(s, rules)}
}

// Explain describes the cause in a sentence, or returns "" for NotStarved.
func (a Assessment) Explain() string {
	s := a.Status
	reason := string(a.Cause) // for a cause that only a newer broker knows
	switch a.Cause {
	case NotStarved:
		return ""
	case StuckKey:
		stuck, held := stuckKeys(s)
		if len(stuck) == 1 {
			reason = fmt.Sprintf("the record at offset %d is stuck, and its key has %s in the window",
				stuck[0].Offset, records(held))
		} else if len(stuck) > 1 {
			reason = fmt.Sprintf("%d keys are stuck, such as the key of offset %d, and they have %s in the window",
				len(stuck), stuck[0].Offset, records(held))
		}
	case HotKey:
		if len(s.Blockers) > 0 {
			reason = fmt.Sprintf("one key's backlog fills it, with %s behind offset %d",
				records(s.Blockers[0].Blocked), s.Blockers[0].Offset)
		}
	case HeaderTimes:
		reason = "its records are waiting for the times in their headers, and the next is due in " +
			Duration(s.NextDueMs)
	case Backoff:
		reason = fmt.Sprintf("it holds %s in retry backoff after a failed delivery", records(s.Retrying))
	case Memory:
		reason = fmt.Sprintf("the broker's queue memory is exhausted, which reduced it from %d to %s",
			s.MaxWindow, records(s.Window))
	}
	return fmt.Sprintf("The window of %s-%d is full: %s. It holds back %s.",
		s.Topic, s.Partition, reason, records(s.Backlog))
}

// Duration formats milliseconds for people, such as 250ms or 3m20s.
func Duration(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	if d >= time.Second {
		d = d.Round(time.Second)
	}
	return d.String()
}

func records[N int | int64](n N) string {
	if n == 1 {
		return "1 record"
	}
	return fmt.Sprintf("%d records", n)
}
