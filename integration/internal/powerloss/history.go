package powerloss

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// position identifies an append. The time shows if a record was lost, and a retry wrote it to the same offset again.
type position struct {
	offset     int64
	appendTime int64
}

type outcome string

const (
	unknown   outcome = ""
	committed outcome = "committed"
	aborted   outcome = "aborted"
)

type transaction struct {
	name            string
	commitRequested bool
	outcome         outcome
	evidence        string // the first observation of the outcome
}

// record is a record or an offset commit that a producer has sent.
type record struct {
	id    int // its index in history.records
	topic string
	key   string       // the name of its producer
	txn   *transaction // nil outside transactions

	delivered bool // to the share group
	accepted  bool // the broker has confirmed the share group's acknowledgment
	confirmed bool // it was acknowledged or read
	position       // at the last confirmation
	era       int  // of its partition, before the request of the last confirmation
}

func (r *record) String() string {
	if r.txn != nil {
		return fmt.Sprintf("record %d of %s", r.id, r.txn.name)
	}
	return fmt.Sprintf("record %d of %s", r.id, r.key)
}

// partition is the only partition of a topic. Its first four fields never change.
type partition struct {
	topicID   [16]byte
	replicas  []int
	flushed   bool
	compacted bool

	era                int   // the number of power losses that were allowed to drop records
	lastOffset         int64 // of the last confirmation
	minStart, maxStart int64 // the bounds of the log start offset
}

// history compares each observation of the clients with the earlier ones.
type history struct {
	durable bool // never changes

	mu          sync.Mutex
	partitions  map[string]*partition
	records     []*record
	producerIDs map[int64]string // their owners
	schemas     []schema         // the acknowledged ones
	journal     []string
	violations  []string
}

func (h *history) logf(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.logLocked(fmt.Sprintf(format, args...))
}

func (h *history) logLocked(line string) {
	h.journal = append(h.journal, time.Now().Format("15:04:05.000 ")+line)
}

func (h *history) failf(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failLocked(format, args...)
}

func (h *history) failLocked(format string, args ...any) {
	violation := "violation: " + fmt.Sprintf(format, args...)
	if !slices.Contains(h.violations, violation) {
		h.violations = append(h.violations, violation)
		h.logLocked(violation)
	}
}

func (h *history) report() (violations, journal []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.violations), slices.Clone(h.journal)
}

func (h *history) powerLost(nodes []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	keptPower := func(node int) bool { return !slices.Contains(nodes, node) }
	for _, p := range h.partitions {
		if !h.durable && !p.flushed && !slices.ContainsFunc(p.replicas, keptPower) {
			p.era++
		}
	}
}

func (h *history) era(topic string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.partitions[topic].era
}

func (h *history) issued(producerID int64, owner string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	previous, used := h.producerIDs[producerID]
	if used && previous != owner {
		h.failLocked("producer id %d was issued to %s and to %s", producerID, previous, owner)
	}
	h.producerIDs[producerID] = owner
}

func (h *history) newRecord(topic, key string, txn *transaction) *record {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := &record{id: len(h.records), topic: topic, key: key, txn: txn}
	h.records = append(h.records, r)
	return r
}

// record returns nil for an id that no producer has sent.
func (h *history) record(id int) *record {
	h.mu.Lock()
	defer h.mu.Unlock()
	if id >= len(h.records) {
		return nil
	}
	return h.records[id]
}

// confirm notes that a request that began in the given era has acknowledged or read a record.
func (h *history) confirm(r *record, at position, era int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partitions[r.topic]
	if era < r.era {
		return
	}
	mustStay := r.confirmed && r.era == p.era && r.topic != Offsets // offset commits are not idempotent
	if mustStay && at != r.position {
		h.failLocked("%v was appended to %s twice: %+v and %+v", r, r.topic, r.position, at)
	}
	r.confirmed, r.position, r.era = true, at, era
	p.lastOffset = at.offset
}

func (h *history) deliver(r *record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.accepted && h.durable {
		h.failLocked("the share group has received %v again after accepting it", r)
	}
	r.delivered = true
}

func (h *history) accept(records []*record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range records {
		r.accepted = true
	}
}

func (h *history) delivered(r *record) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return r.delivered
}

func (h *history) requestCommit(txn *transaction) {
	h.mu.Lock()
	defer h.mu.Unlock()
	txn.commitRequested = true
}

func (h *history) observeOutcome(txn *transaction, o outcome, evidence string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case txn.outcome != unknown && txn.outcome != o:
		h.failLocked("%s was %s (%s), but is %s (%s)", txn.name, txn.outcome, txn.evidence, o, evidence)
	case o == committed && !txn.commitRequested:
		h.failLocked("%s is committed (%s) without a request", txn.name, evidence)
	case txn.outcome == unknown:
		txn.outcome, txn.evidence = o, evidence
	}
}

// requestDeletion returns the offset for a DeleteRecords request.
func (h *history) requestDeletion(topic string) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partitions[topic]
	p.maxStart = max(p.maxStart, p.lastOffset)
	return p.lastOffset
}

func (h *history) confirmDeletion(topic string, offset int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partitions[topic]
	p.minStart = max(p.minStart, offset)
}

// checkComplete checks that a replica has all records that it must have. No producer may be running.
func (h *history) checkComplete(log replicaLog) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partitions[log.topic]
	if log.start < p.minStart || log.start > p.maxStart {
		h.failLocked("%v starts at offset %d, want %d to %d", log, log.start, p.minStart, p.maxStart)
	}
	present := map[*record]bool{}
	newest := map[string]int{} // by key, the id of the last record that can replace others
	for _, e := range log.entries {
		r := e.record
		present[r] = true
		if r.txn == nil || r.txn.outcome != aborted {
			newest[r.key] = r.id
		}
	}
	for _, r := range h.records {
		if r.topic != log.topic || !r.confirmed || r.era < p.era || present[r] {
			continue
		}
		deleted := !p.compacted && r.offset < log.start
		uncommitted := r.txn != nil && r.txn.outcome != committed
		cleaned := p.compacted && (uncommitted || r.id < newest[r.key])
		if !deleted && !cleaned {
			h.failLocked("%v has lost %v, which was acknowledged or read at offset %d", log, r, r.offset)
		}
	}
}

// mayLackRecords reports whether a power loss or a deletion can have removed the last batch of a producer.
func (h *history) mayLackRecords(topic string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partitions[topic]
	return p.era > 0 || p.maxStart > 0
}
