package leader

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
)

// The session epochs with a special meaning.
const (
	InitialEpoch = 0  // begins a new session
	FinalEpoch   = -1 // ends the session
)

// maxWanted limits the number of partitions in all sessions together.
const maxWanted = 1 << 20

// Session is the session of one member of a share group with this broker. It has the partitions that the member reads. When it ends, other
// members can get the records that this member has not acknowledged.
type Session struct {
	leader    *Leader
	memberKey // does not change
	unwatch   func() bool
	size      int // number of partitions; guarded by Leader.mu

	mu         sync.Mutex // taken before Leader.mu
	epoch      int32      // the epoch of the next request
	fetches    int        // the number of requests that have read records
	partitions []Wanted
	changed    bool // some partitions are New
}

type memberKey struct{ group, member string }

// Wanted is a partition that a member reads.
type Wanted struct {
	Topic     replica.TopicID
	Partition int32
	New       bool // the current request has added the partition
}

type wantedKey struct {
	topic     replica.TopicID
	partition int32
}

func (w Wanted) key() wantedKey { return wantedKey{w.Topic, w.Partition} }

// Open begins a new session, which replaces the member's previous one. The records from the previous session stay locked, and the member
// can still acknowledge them. The session also ends with the context of its connection. The error is SHARE_SESSION_LIMIT_REACHED.
func (l *Leader) Open(connection context.Context, group, member string, partitions []Wanted) (*Session, []Wanted, error) {
	s := &Session{leader: l, memberKey: memberKey{group, member}, epoch: InitialEpoch + 1}
	s.change(partitions, nil)
	s.size = len(s.partitions)
	l.mu.Lock()
	defer l.mu.Unlock()
	sessions, wanted, old := len(l.sessions)+1, l.wanted+s.size, l.sessions[s.memberKey]
	if old != nil {
		sessions, wanted = sessions-1, wanted-old.size
	}
	if sessions > l.MaxSessions || wanted > maxWanted {
		return nil, nil, kerr.ShareSessionLimitReached
	}
	l.remove(old)
	l.sessions[s.memberKey] = s
	l.members[s.group]++
	l.wanted = wanted
	s.unwatch = context.AfterFunc(connection, func() { l.run(s.End) })
	return s, slices.Clone(s.partitions), nil
}

// remove removes a session. It reports false if the session has already ended. The caller holds mu.
func (l *Leader) remove(s *Session) bool {
	if s == nil || l.sessions[s.memberKey] != s {
		return false
	}
	delete(l.sessions, s.memberKey)
	if l.members[s.group]--; l.members[s.group] == 0 {
		delete(l.members, s.group)
	}
	l.wanted -= s.size
	s.unwatch()
	return true
}

// Session returns the session of a member for a request with this epoch. The next request needs the next epoch. The errors are
// SHARE_SESSION_NOT_FOUND and INVALID_SHARE_SESSION_EPOCH.
func (l *Leader) Session(group, member string, epoch int32) (*Session, error) {
	l.mu.Lock()
	s := l.sessions[memberKey{group, member}]
	l.mu.Unlock()
	if s == nil {
		return nil, kerr.ShareSessionNotFound
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch epoch {
	case FinalEpoch:
		return s, nil
	case s.epoch:
		if s.epoch++; epoch == math.MaxInt32 {
			s.epoch = InitialEpoch + 1
		}
		return s, nil
	}
	return nil, kerr.InvalidShareSessionEpoch
}

func (l *Leader) hasSession(group, member string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sessions[memberKey{group, member}] != nil
}

func (l *Leader) hasSessions(group string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.members[group] > 0
}

// Acknowledge applies the acknowledgements of the member for one partition. They are complete when [Save.Wait] of the result returns nil.
// The errors are the errors of [share.Window.Acknowledge], NOT_LEADER_OR_FOLLOWER, and UNKNOWN_TOPIC_OR_PARTITION if the leader does not
// have the share partition.
func (s *Session) Acknowledge(topic replica.TopicID, partition int32, acks []share.Acknowledgement, c *share.Config) (*Save, error) {
	p := s.find(topic, partition)
	if p == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	if err := p.replica.CheckLeader(p.epoch); err != nil {
		return nil, storeError("write", err)
	}
	return p.acknowledge(s.member, acks, c)
}

func (s *Session) find(topic replica.TopicID, partition int32) *Partition {
	s.leader.mu.Lock()
	defer s.leader.mu.Unlock()
	return s.leader.partitions[share.Key{Group: s.group, TopicID: topic, Partition: partition}]
}

// EndLocks ends the member's locks in a partition just before these acknowledgements, if `wanted` returns true. It calls `wanted`, which must not
// wait, only if the records would then be delivered again.
func (s *Session) EndLocks(topic replica.TopicID, partition int32, acks []share.Acknowledgement, c *share.Config, wanted func() bool) {
	p := s.find(topic, partition)
	if p == nil || p.replica.CheckLeader(p.epoch) != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && p.window != nil && p.window.Redeliverable(s.member, acks, c) && wanted() {
		p.window.Leave(s.member, c)
		p.changed(c)
	}
}

// Update adds and removes partitions. It returns all partitions of the session. For each [Fetch], the result begins with another partition of the
// session. Otherwise the first partitions could always fill the response, and the last ones would wait for ever.
//
// Deviation: in Kafka, the epoch of the request decides which partition is the first. But acknowledgements increase the epoch too. If a member
// sends one acknowledgement after each fetch, all its fetches have even epochs. With two partitions, Kafka then always begins with the same one.
func (s *Session) Update(add, forget []Wanted) ([]Wanted, error) {
	for _, w := range forget {
		if p := s.find(w.Topic, w.Partition); p != nil {
			p.forgottenBy(s.member)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.partitions
	if len(add) > 0 {
		before = slices.Clone(before) // `change` reuses the memory
	}
	s.change(add, forget)
	l := s.leader
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sessions[s.memberKey] != s {
		return nil, kerr.ShareSessionNotFound
	}
	if grown := len(s.partitions) - s.size; grown > 0 && l.wanted+grown > maxWanted {
		s.partitions = before
		return nil, kerr.ShareSessionLimitReached
	}
	l.wanted += len(s.partitions) - s.size
	s.size = len(s.partitions)
	if s.size == 0 {
		return nil, nil
	}
	first := s.fetches % s.size
	return slices.Concat(s.partitions[first:], s.partitions[:first]), nil
}

// change adds and removes partitions. The caller holds mu, unless s is new.
func (s *Session) change(add, forget []Wanted) {
	if len(add)+len(forget) == 0 && !s.changed {
		return
	}
	s.changed = len(add) > 0
	have := make(map[wantedKey]bool, len(s.partitions)+len(add))
	for i := range s.partitions {
		have[s.partitions[i].key()] = true
		s.partitions[i].New = false
	}
	for _, w := range add {
		if !have[w.key()] {
			w.New = true
			have[w.key()] = true
			s.partitions = append(s.partitions, w)
		}
	}
	for _, w := range forget {
		delete(have, w.key())
	}
	s.partitions = slices.DeleteFunc(s.partitions, func(w Wanted) bool { return !have[w.key()] })
}

// End ends the session and releases the records of the member. It does not wait until this is saved.
func (s *Session) End() {
	l := s.leader
	l.mu.Lock()
	if !l.remove(s) {
		l.mu.Unlock()
		return
	}
	partitions := l.of(s.group)
	l.mu.Unlock()
	for _, p := range partitions {
		p.leave(s.member)
	}
}

// of returns the share partitions of a group. The caller holds mu.
func (l *Leader) of(group string) (list []*Partition) {
	for key, p := range l.partitions {
		if key.Group == group {
			list = append(list, p)
		}
	}
	return list
}
