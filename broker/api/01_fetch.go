package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/security/acl"
)

// Fetch (key 1), versions 0 to 18. Implements KIP-227 (sessions, version 7), KIP-320 (leader epochs, version 9),
// KIP-595 (diverging epochs, version 12), KIP-516 (topic IDs, version 13), KIP-903 (follower broker epochs, version 15)
// and KIP-951 (leader hints, version 16). Versions 0 to 3 return message sets, which are converted from the batches
// between steps 3 and 4 below (legacy_fetch.go).
//
// # Design
//
// Consumers and followers share one path. The goal is to respond as soon as min.bytes are available, without polling
// and without copying records: a read yields slices of the log, which the connection writes and then releases.
//
//  1. The session, if any, determines the partitions to read (fetch_session.go), and they are authorized.
//  2. The partitions are read in order, up to max.bytes (fetch_read.go). The first partition with records returns at
//     least one whole batch, even if that exceeds max.bytes (KIP-74).
//  3. If the response is not ready, fetchOp.wait registers a replica.Waiter with the partitions and repeats step 2 on
//     every wakeup until the deadline.
//  4. fetchOp.finish applies quotas, builds the response and updates the session (fetch_response.go).
//
// Invariants:
//
//   - No wakeup is lost: a read always happens between registering or resetting the waiter and blocking on it.
//   - A request holds no log slices while it waits for records, so a long poll does not pin segments. Every slice is
//     either released or handed to the connection in Reply.Records.
//   - Every read looks up the partition and validates the follower again, because leadership, the topic or the
//     follower's registration can change during a wait.
//   - After a read, reads[i] is the result for wanted[i]. Partitions are only ever appended to wanted.
//
// A fetchOp is used by one goroutine at a time and needs no lock. The session lock is never held while reading records
// or waiting.

// fetchOp holds the state of one Fetch request.
type fetchOp struct {
	d   *Deps
	r   *Request
	out *kmsg.FetchResponse

	// Set by FetchSessions.begin.
	session *fetchSession // nil for a sessionless request
	epoch   int32         // the session's next epoch when this request began
	wanted  []fetchPartition

	// Request parameters.
	follower      follower // has a negative ID if the sender is a consumer
	rack          string   // the consumer's rack; empty unless rack-aware replica selection is enabled
	minBytes      int
	maxBytes      int
	readCommitted bool
	byID          bool // topics are identified by ID rather than by name
	deadline      time.Time

	first       int  // index in wanted at which reading starts; see serveLegacy
	waited      bool // await has been called
	nonBlocking bool // the client requested no wait, but its records have to be downloaded first

	// Results of the latest read.
	reads   []partitionRead
	bytes   int // total size of the records
	failed  int // number of partitions with an error
	pending int // number of partitions awaiting a download from tiered storage
}

func fetch(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.FetchRequest)
	out := in.ResponseKind().(*kmsg.FetchResponse)
	if in.IsolationLevel != readUncommitted && in.IsolationLevel != readCommitted {
		return respond(rejectFetch(in, out))
	}

	o := newFetchOp(d, r, in, out)
	if err := d.Sessions.begin(o, in); err != nil {
		out.ErrorCode = code(err)
		return respond(out)
	}

	o.authorize()
	o.recordTopics()
	if o.isLegacy() {
		return o.serveLegacy()
	}

	ready := o.read()
	noPartitions := len(o.wanted) == 0 && o.session == nil
	if o.awaitsRemote() {
		o.extendWaitForRemote()
	} else if ready || noPartitions || in.MaxWaitMillis <= 0 {
		return o.finish()
	}

	o.release() // wait reads the records again
	return Reply{Wait: o.wait}
}

func newFetchOp(d *Deps, r *Request, in *kmsg.FetchRequest, out *kmsg.FetchResponse) *fetchOp {
	maxBytes := r.quotaUsage.capFetchBytes(min(int(in.MaxBytes), d.FetchMaxBytes))
	if r.Version < firstBatchFetch {
		maxBytes = min(maxBytes, maxConvertedBytes)
	}
	o := &fetchOp{
		d:             d,
		r:             r,
		out:           out,
		follower:      follower{id: in.ReplicaID, epoch: -1, listener: r.Listener},
		minBytes:      min(int(in.MinBytes), maxBytes),
		maxBytes:      maxBytes,
		readCommitted: in.IsolationLevel == readCommitted,
		byID:          r.Version >= 13,
		deadline:      r.Received.Add(time.Duration(in.MaxWaitMillis) * time.Millisecond),
	}
	if in.ReplicaID < 0 && r.Version >= 11 && rackAwareFetchEnabled(d.Config) {
		o.rack = in.Rack
	}
	if r.Version >= 15 {
		o.follower.id = in.ReplicaState.ID
		o.follower.epoch = in.ReplicaState.Epoch
	}
	return o
}

// fromFollower reports whether the sender claims to be a follower. follower.check validates the claim.
func (o *fetchOp) fromFollower() bool { return o.follower.id >= 0 }

// authorize sets an error on each partition that the sender may not read. Sessions do not cache permissions: after an
// ACL change, all of a session's partitions are authorized again (see fetchScope).
func (o *fetchOp) authorize() {
	if o.r.unrestricted() {
		return
	}
	if o.fromFollower() {
		o.authorizeFollower()
	} else if o.r.policy != nil {
		o.authorizeConsumer()
	}
}

func (o *fetchOp) authorizeFollower() {
	if o.r.Check(acl.ClusterAction, acl.Cluster()) == nil {
		return
	}
	// Overwrite UNKNOWN_TOPIC_ID too, so that the sender cannot probe for topic IDs.
	for i := range o.wanted {
		o.wanted[i].err = kerr.TopicAuthorizationFailed
	}
}

func (o *fetchOp) authorizeConsumer() {
	var checked *fetchPartition // consecutive partitions of a topic share one check
	for i := range o.wanted {
		w := &o.wanted[i]
		if w.err != nil {
			continue
		}
		if checked != nil && checked.topic == w.topic {
			w.err = checked.err
			continue
		}
		w.err = o.r.Check(acl.Read, acl.Topic(w.topic))
		checked = w
	}
}

// wait completes the request once the response is ready, the deadline passes or ctx is done.
func (o *fetchOp) wait(ctx context.Context) Reply {
	o.await(ctx)
	return o.finish()
}

// await reads until the response is ready, the deadline passes or ctx is done. It keeps the results of the last read.
func (o *fetchOp) await(ctx context.Context) {
	o.waited = true
	waiter := replica.NewWaiter(int64(o.minBytes))
	registered := make([]*replica.Partition, len(o.reads))
	defer func() { unregisterWaiter(waiter, registered) }()
	registered, _ = o.registerWaiter(waiter, registered)

	timerDeadline := o.deadline
	timer := time.NewTimer(timerDeadline.Sub(o.d.Now()))
	defer timer.Stop()

	lastRead := false
	for {
		o.session.addChanged(o, waiter)
		ready := o.read()
		if ready || lastRead {
			return
		}
		o.release()

		var added bool
		registered, added = o.registerWaiter(waiter, registered)
		if added {
			continue // records may have arrived before the registration
		}
		if o.deadline.Before(timerDeadline) { // shortened by retryIn or trackRemote
			timerDeadline = o.deadline
			timer.Reset(timerDeadline.Sub(o.d.Now()))
		}

		waiter.Found(int64(o.bytes)) // count the bytes already available toward min.bytes
		select {
		case <-waiter.Ready():
			waiter.Reset(int64(o.minBytes))
		case <-timer.C:
			lastRead = true
		case <-o.r.faults.ruleAdded():
			lastRead = true
		case <-ctx.Done():
			lastRead = true
		}
	}
}

// registerWaiter registers w with every partition of the latest read, and reports whether any registration is new. That
// happens when the session adds a partition or a topic is recreated. The registered slice tracks the registrations by
// index in o.reads; the updated slice is returned.
func (o *fetchOp) registerWaiter(w *replica.Waiter, registered []*replica.Partition) ([]*replica.Partition, bool) {
	added := false
	for i := range o.reads {
		if i == len(registered) {
			registered = append(registered, nil)
		}
		p := o.reads[i].partition
		if p == nil || p == registered[i] {
			continue
		}
		if registered[i] != nil {
			registered[i].Unregister(w)
		}
		p.Register(w)
		registered[i] = p
		added = true
	}
	return registered, added
}

func unregisterWaiter(w *replica.Waiter, registered []*replica.Partition) {
	for _, p := range registered {
		if p != nil {
			p.Unregister(w)
		}
	}
}
