package queuestatus

import (
	"fmt"
	"slices"
	"strings"

	"blumfeld/internal/queue"
)

// Queue is a share group's queue in all of its partitions. `group describe --json` prints it.
type Queue struct {
	Settings   map[string]string `json:"settings"` // by group property; nil if they are hidden
	Partitions []Partition       `json:"partitions"`
	Blockers   []Blocker         `json:"blockers"`
}

// Availability says whether the status of a partition is known.
type Availability string

const (
	Loaded    Availability = "loaded"
	NotLoaded Availability = "not_loaded" // the leader responded, but no member is fetching from the partition
	Unknown   Availability = "unknown"    // the partition has no leader, or it is isolated or did not respond
)

// Text returns the availability in words.
func (a Availability) Text() string { return strings.ReplaceAll(string(a), "_", " ") }

// Partition is a queue in one partition.
type Partition struct {
	Topic        string       `json:"topic"`
	Partition    int32        `json:"partition"`
	Availability Availability `json:"status"`
	*Assessment               // nil unless Loaded, so that unknown counts cannot be read as zero
}

// NewQueue returns a Queue without partitions.
func NewQueue(c Config) *Queue {
	return &Queue{Settings: c.Settings(), Partitions: []Partition{}, Blockers: []Blocker{}}
}

// Add adds a partition from the report of its leader. The report is nil if there is none.
func (q *Queue) Add(topic string, partition int32, report *Report) {
	p := Partition{Topic: topic, Partition: partition, Availability: Unknown}
	if report == nil {
		q.Partitions = append(q.Partitions, p)
		return
	}

	if !report.LeaseExpired {
		p.Availability = NotLoaded
	}
	matches := func(a Assessment) bool { return a.Topic == topic && a.Partition == partition }
	if i := slices.IndexFunc(report.Partitions, matches); i >= 0 {
		p.Availability = Loaded
		p.Assessment = &report.Partitions[i]
	}
	q.Partitions = append(q.Partitions, p)

	for _, b := range report.Blockers {
		if b.Topic == topic && b.Partition == partition {
			q.Blockers = top(append(q.Blockers, b))
		}
	}
}

// Warnings returns a sentence for each starved partition, and for each kind of record that was not delivered as asked.
func (q *Queue) Warnings() (warnings []string) {
	for _, p := range q.Partitions {
		if p.Assessment == nil {
			continue
		}
		if p.Cause != NotStarved {
			warnings = append(warnings, p.Explain())
		}
		if p.Deleted > 0 {
			warnings = append(warnings, ExplainDeleted(p.Status))
		}
		if p.InvalidTimes > 0 {
			warnings = append(warnings, ExplainInvalidTimes(p.Status))
		}
	}
	return warnings
}

// Notes returns a sentence for each reason why partitions have no status.
func (q *Queue) Notes() (notes []string) {
	has := func(a Availability) bool {
		return slices.ContainsFunc(q.Partitions, func(p Partition) bool { return p.Availability == a })
	}
	if has(NotLoaded) {
		notes = append(notes, "Not loaded: a leader tracks a queue only while members fetch from the partition.")
	}
	if has(Unknown) {
		notes = append(notes, "Unknown: the partition has no leader, or its leader is isolated or did not respond.")
	}
	return notes
}

// ExplainDeleted describes Status.Deleted in a sentence.
func ExplainDeleted(s queue.Status) string {
	return fmt.Sprintf("Retention or DeleteRecords removed %s from %s-%d before the group finished them, last %s ago.",
		records(s.Deleted), s.Topic, s.Partition, Duration(s.DeletedAgoMs))
}

// ExplainInvalidTimes describes Status.InvalidTimes in a sentence.
func ExplainInvalidTimes(s queue.Status) string {
	return fmt.Sprintf("The broker ignored the invalid due time of %s in %s-%d, last %s ago.",
		records(s.InvalidTimes), s.Topic, s.Partition, Duration(s.InvalidTimeAgoMs))
}
