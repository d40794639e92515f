package state

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/share"
)

// State is the stored state of a share partition. It is immutable. A nil State means that the share partition has no stored state.
type State struct {
	share.State
	LeaderEpoch int32
	// Complete is the number of records from Start on that the group no longer needs. It is -1 if Start is -1.
	Complete  int32
	Snapshots int32 // the number of snapshots after the first one (Kafka's snapshot epoch)
	// Created is the time of the last snapshot that belongs to a request. Written is the time of the last snapshot, which the coordinator can also
	// write without a request. Both are in ms since 1970.
	Created, Written int64

	// newestLeader is the highest leader epoch that has ever used the state. LeaderEpoch begins with 0 again when the state is initialized again.
	newestLeader int32
	updates      int // since the last snapshot
}

// NewestLeader returns the highest leader epoch that has ever used the state.
func (s *State) NewestLeader() int32 { return s.newestLeader }

// Kind is the type of a Record.
type Kind int16

const (
	Snapshot Kind = 0 // the complete state
	Update   Kind = 1 // the changed batches, and all other fields except Epoch, Created and Written
	Deletion Kind = 2 // in the log, a deletion is a snapshot without a value
)

// Record is a change of a State.
type Record struct {
	Kind Kind
	State
}

// Apply returns the State after the Record. It does not change old.
func (r *Record) Apply(old *State) *State {
	if r.Kind == Deletion {
		return nil
	}
	next := r.State
	if old == nil {
		old = &State{}
	}
	if r.Kind == Update {
		next = *old
		if r.Start >= 0 {
			next.Start = r.Start
		}
		next.LeaderEpoch = max(r.LeaderEpoch, old.LeaderEpoch)
		next.Complete, next.BeforeEpoch = r.Complete, r.BeforeEpoch
		next.Batches = update(old.Batches, r.Batches, next.Start)
		next.updates++
	}
	next.newestLeader = max(next.LeaderEpoch, old.newestLeader)
	return &next
}

// MaxBatches is the maximum number of batches in a state. A snapshot with more batches would not fit into a record of the default size.
const MaxBatches = 40_000

// Initialize begins a state with the given epoch. The first record that the group needs is `start`, or -1 if the leader of the partition has to
// choose it. The Record is nil if the state has this epoch already: a request that arrives twice must not undo the progress of the group.
// Kafka begins the state again in this case.
func (s *State) Initialize(epoch int32, start, now int64) (*Record, error) {
	r := &Record{Kind: Snapshot, State: State{State: share.State{Epoch: epoch, Start: start}, Created: now, Written: now}}
	if start < 0 {
		r.Start, r.Complete = -1, -1
	}
	if s != nil {
		if s.Epoch > epoch {
			return nil, kerr.FencedStateEpoch
		}
		if s.Epoch == epoch {
			return nil, nil
		}
		r.Snapshots = s.Snapshots + 1
	}
	return r, nil
}

// Read begins the epoch of a new leader. The Record is nil if the state knows the leader epoch already.
func (s *State) Read(leaderEpoch int32) (*Record, error) {
	switch {
	case s == nil:
		return nil, refuse(kerr.InvalidRequest, "Read operation on uninitialized share partition not allowed.")
	case leaderEpoch < s.newestLeader:
		return nil, errFencedLeader
	case leaderEpoch == s.newestLeader:
		return nil, nil
	}
	r := &Record{Kind: Update, State: State{LeaderEpoch: leaderEpoch, Complete: s.Complete, Snapshots: s.Snapshots}}
	r.Start, r.BeforeEpoch = s.Start, s.BeforeEpoch
	return r, nil
}

// Write stores the changes of a leader. If the state has already had the given number of updates since its last snapshot, the Record is a snapshot.
func (s *State) Write(leaderEpoch int32, c *share.Changes, updates int, now int64) (*Record, error) {
	switch {
	case s == nil:
		return nil, refuse(kerr.InvalidRequest, "Write operation on uninitialized share partition not allowed.")
	case leaderEpoch < s.newestLeader:
		return nil, errFencedLeader
	case c.Epoch < s.Epoch:
		return nil, kerr.FencedStateEpoch
	case slices.ContainsFunc(c.Batches, func(b share.Batch) bool { return !b.Valid() }):
		return nil, refuse(kerr.InvalidRequest, "A state batch is invalid.")
	case c.Rewind:
		return s.rewind(leaderEpoch, c, now)
	}
	r := &Record{Kind: Update, State: State{LeaderEpoch: s.LeaderEpoch, Complete: c.Complete, Snapshots: s.Snapshots}}
	r.Start, r.BeforeEpoch = max(c.Start, s.Start), max(leaderEpoch+1, s.BeforeEpoch)
	switch { // a late write with an old start must not make Complete smaller
	case c.Start == s.Start:
		r.Complete = max(c.Complete, s.Complete)
	case c.Start < s.Start:
		r.Complete = s.Complete
	}
	r.Batches = merge(nil, sorted(c.Batches), r.Start)
	if len(s.Batches)+len(r.Batches) > MaxBatches {
		if len(r.Apply(s).Batches) > MaxBatches {
			return nil, refuse(kerr.InvalidRequest, fmt.Sprintf("The state has more than %d batches.", MaxBatches))
		}
	}
	if s.updates >= updates {
		full := r.Apply(s).Snapshot(now)
		full.Created = now
		return full, nil
	}
	return r, nil
}

// rewind replaces the progress. The Record is nil for a repeated request, which must not undo later writes.
func (s *State) rewind(leaderEpoch int32, c *share.Changes, now int64) (*Record, error) {
	if s.BeforeEpoch > leaderEpoch {
		return nil, nil
	}
	if c.Start < 0 || len(c.Batches) > MaxBatches {
		return nil, refuse(kerr.InvalidRequest, "The rewound state is invalid.")
	}
	r := s.Snapshot(now)
	r.Start, r.Complete, r.Batches = c.Start, c.Complete, merge(nil, sorted(c.Batches), c.Start)
	r.BeforeEpoch, r.Created = leaderEpoch+1, now
	return r, nil
}

// Snapshot returns a snapshot of the state. After it, the log no longer needs the older records of the share partition.
func (s *State) Snapshot(now int64) *Record {
	r := &Record{Kind: Snapshot, State: *s}
	r.Snapshots, r.Written, r.updates = s.Snapshots+1, now, 0
	return r
}

// Delete deletes the state. The Record is nil if there is no state.
func (s *State) Delete() *Record {
	if s == nil {
		return nil
	}
	return &Record{Kind: Deletion}
}

// errFencedLeader has Kafka's text. The text in package kerr has no full stop.
var errFencedLeader = refuse(kerr.FencedLeaderEpoch, "The leader epoch in the request is older than the epoch on the broker.")

func refuse(code *kerr.Error, text string) error { return fmt.Errorf("%s: %w", text, code) }
