package fetcher

import (
	"encoding/binary"
	"fmt"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/broker/throttle"
	"blumfeld/controller/metadata"
)

// Sources knows from which leader this broker fetches each partition. It has no clock and no network.
type Sources struct {
	nodeID int32
	open   func(t *metadata.Topic, partition int32) (Replica, error)
	last   *metadata.Image
	lanes  int          // for each leader; only a Manager has more than one
	count  map[lane]int // the number of partitions
}

// lane is the share of one fetcher in the partitions of a leader.
type lane struct{ leader, number int32 }

// laneOf multiplies by the golden ratio. A remainder would not do: of three brokers each leads every third partition, and all these would
// have the same of three lanes.
func (s *Sources) laneOf(leader int32, k partitionKey) lane {
	at := binary.BigEndian.Uint32(k.topic[:]) + uint32(k.partition)*0x9e3779b9
	return lane{leader, int32(uint64(at) * uint64(s.lanes) >> 32)}
}

// Changes says which partitions are added, changed or removed, for the [Session] with one leader.
type Changes map[partitionKey]*assignment // nil: remove the partition

// NewSources returns the Sources of a broker that fetches nothing yet. The function `open` returns the follower of a partition on
// this broker.
func NewSources(nodeID int32, open func(t *metadata.Topic, partition int32) (Replica, error)) *Sources {
	return &Sources{nodeID: nodeID, open: open, lanes: 1, count: make(map[lane]int)}
}

// Apply returns the changes for each leader since the last image. It ignores an image that is not newer than the last one.
func (s *Sources) Apply(image *metadata.Image) map[int32]Changes {
	changes := make(map[int32]Changes)
	for l, c := range s.apply(image) {
		changes[l.leader] = c
	}
	return changes
}

func (s *Sources) apply(image *metadata.Image) map[lane]Changes {
	if s.last != nil && image.Revision() <= s.last.Revision() {
		return nil
	}
	wasLeaving, leaving := s.last != nil && s.leaving(s.last), s.leaving(image)
	changes := make(map[lane]Changes)
	change := func(leader int32, k partitionKey, a *assignment) {
		l := s.laneOf(leader, k)
		if changes[l] == nil {
			changes[l] = make(Changes)
		}
		if changes[l][k] = a; a == nil {
			s.count[l]--
		}
	}
	if s.last != nil {
		for t := range s.last.Topics() {
			left := 0
			if now, ok := image.TopicByID(t.ID); ok { // a mirror can bring a deleted id back with fewer partitions
				left = len(now.Partitions)
			}
			for i := left; i < len(t.Partitions); i++ {
				if before, ok := s.sourceOf(t, i, wasLeaving); ok {
					change(before.leader, partitionKey{t.ID, int32(i)}, nil)
				}
			}
		}
	}
	for t := range image.Topics() {
		var old *metadata.Topic
		if s.last != nil {
			old, _ = s.last.TopicByID(t.ID)
		}
		if old == t && leaving == wasLeaving {
			continue
		}
		for i := range t.Partitions {
			k := partitionKey{t.ID, int32(i)}
			now, follows := s.sourceOf(t, i, leaving)
			before, followed := s.sourceOf(old, i, wasLeaving)
			if followed && (!follows || before.leader != now.leader) {
				change(before.leader, k, nil)
			}
			if !follows || followed && before == now {
				continue
			}
			if !followed || before.leader != now.leader {
				s.count[s.laneOf(now.leader, k)]++
			}
			change(now.leader, k, &assignment{
				name:      fmt.Sprintf("%s-%d", t.Name, i),
				open:      func() (Replica, error) { return s.open(t, int32(i)) },
				throttled: now.throttled,
				metered:   now.metered,
			})
		}
	}
	s.last = image
	return changes
}

func (s *Sources) leaving(image *metadata.Image) bool {
	own, _ := image.Broker(s.nodeID)
	return own.Leaving
}

// Has reports whether this broker fetches a partition from the leader.
func (s *Sources) Has(leader int32) bool { return s.count[lane{leader: leader}] > 0 }

// source says from where and how this broker fetches a partition.
type source struct {
	leader, leaderEpoch int32
	throttled, metered  bool
}

// sourceOf returns the source of a partition. ok is false if this broker does not follow the partition, or if t is nil.
func (s *Sources) sourceOf(t *metadata.Topic, partition int, leaving bool) (_ source, ok bool) {
	if t == nil || partition >= len(t.Partitions) {
		return source{}, false
	}
	p := t.Partitions[partition]
	if p.Leader == metadata.NoLeader || p.Leader == s.nodeID || !slices.Contains(p.Replicas, s.nodeID) {
		return source{}, false
	}
	if leaving && !slices.Contains(p.ISR, s.nodeID) { // it cannot join again before its restart
		return source{}, false
	}
	// The quota does not apply to a replica that is in sync, because writes with acks=all wait for this replica.
	throttled := !slices.Contains(p.ISR, s.nodeID) &&
		throttle.Throttled(config.TopicFollowerReplicationThrottledReplicas.Override(t.Configs), int32(partition), s.nodeID)
	metered := throttled || !slices.Contains(p.ISR, s.nodeID) &&
		throttle.Throttled(config.TopicLeaderReplicationThrottledReplicas.Override(t.Configs), int32(partition), p.Leader)
	return source{p.Leader, p.LeaderEpoch, throttled, metered}, true
}
