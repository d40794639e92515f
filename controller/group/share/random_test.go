//go:build long

package share

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"blumfeld/controller/group/membership"
)

// client is a share consumer, as its application sees it.
type client struct {
	id     string
	epoch  int32
	has    Partitions
	topics []string
	say    bool // the next heartbeat names the subscription
	beatAt time.Time
}

// simulation runs one group with many clients. Responses get lost, clients leave or disappear, topics change, calls of the share coordinator fail after
// a part of their work, and the group's coordinator restarts.
type simulation struct {
	*player
	r       *rand.Rand
	clients []*client
	created int
	states  map[state]bool // the states that the share coordinator has
}

type state struct {
	topic     TopicID
	partition int32
}

// initialize asks the share coordinator for the missing states.
func (s *simulation) initialize() {
	list := s.g.Missing()
	s.g.Initialize(list)
	s.changes()
	if s.call(byTopic(list), true) {
		s.g.Initialized(list)
		s.changes()
	}
}

// discard lets an administrator delete the states of an empty group.
func (s *simulation) discard() {
	gone := s.g.Discard(slices.Collect(maps.Keys(s.g.States())))
	s.changes()
	if s.call(gone, false) {
		s.g.Discarded(gone)
		s.changes()
	}
}

// call creates or deletes states. If it fails, it returns false, but it may have created or deleted some of the states.
func (s *simulation) call(partitions Partitions, create bool) bool {
	ok := s.r.IntN(3) > 0
	for topic, list := range partitions {
		for _, p := range list {
			if ok || s.r.IntN(2) == 0 {
				s.states[state{topic, p}] = create
			}
		}
	}
	return ok
}

// checkStates checks that each partition of a member has a state, and that the group knows all states.
func (s *simulation) checkStates(when string) {
	known := s.g.States()
	for st, exists := range s.states {
		if exists && !slices.Contains(known[st.topic], st.partition) {
			s.t.Fatalf("%s: the group has forgotten the state %v", when, st)
		}
	}
	for m := range s.g.members.All() {
		for topic, list := range m.Assigned {
			for _, p := range list {
				if !s.states[state{topic, p}] {
					s.t.Fatalf("%s: member %s has partition %d of topic %x, which has no state", when, m.ID, p, topic[:1])
				}
			}
		}
	}
}

var topicNames = []string{"a", "b", "c"}

func (s *simulation) beat(c *client, loseAnswer bool) {
	r := &Heartbeat{MemberID: c.id, Epoch: c.epoch}
	if c.epoch == 0 || c.say {
		r.Topics = c.topics
	}
	a, err := s.g.Heartbeat(r, &s.topics, &s.cfg, s.now)
	s.changes()
	c.beatAt = s.now.Add(time.Second)
	switch {
	case loseAnswer:
		c.say = true
		return
	case err != nil:
		c.epoch, c.has = 0, nil
		return
	}
	c.say, c.epoch, c.beatAt = false, a.Epoch, s.now.Add(a.Interval)
	if a.Assigned != nil {
		c.has = a.Assigned
	}
}

func (s *simulation) step() {
	s.now = s.now.Add(time.Duration(s.r.IntN(1500)) * time.Millisecond)
	if s.g.Empty() && s.r.IntN(2) == 0 {
		s.discard()
	}
	switch n := s.r.IntN(40); {
	case n == 0 || len(s.clients) == 0:
		s.created++
		c := &client{id: fmt.Sprint("m", s.created)}
		s.subscribe(c)
		s.clients = append(s.clients, c)
	case n == 1:
		s.subscribe(s.clients[s.r.IntN(len(s.clients))])
	case n == 2:
		s.topics.Set(topicNames[s.r.IntN(3)], int32(s.r.IntN(8)))
	case n == 3: // a client leaves, or its process is killed
		i := s.r.IntN(len(s.clients))
		if s.r.IntN(2) == 0 {
			s.g.Heartbeat(&Heartbeat{MemberID: s.clients[i].id, Epoch: membership.Leaving}, &s.topics, &s.cfg, s.now)
			s.changes()
		}
		s.clients = slices.Delete(s.clients, i, i+1)
	case n == 4: // the coordinator moves to another broker
		s.g = Restore("g", s.head, s.stored.All())
	}
	s.run(true)
	s.checkStates(fmt.Sprint("epoch ", s.head.Epoch))
}

// run lets clients send heartbeats, and ends sessions. If `lossy` is true, some answers get lost.
func (s *simulation) run(lossy bool) {
	if at := s.g.WakeAt(); !at.IsZero() && !at.After(s.now) {
		s.g.Tick(&s.cfg, s.now)
		s.changes()
	}
	s.initialize()
	for _, c := range s.clients {
		if !c.beatAt.After(s.now) {
			s.beat(c, lossy && s.r.IntN(50) == 0)
		}
	}
}

func (s *simulation) subscribe(c *client) {
	c.say, c.topics = true, []string{topicNames[s.r.IntN(3)]}
	for _, t := range topicNames {
		if s.r.IntN(3) > 0 && !slices.Contains(c.topics, t) {
			c.topics = append(c.topics, t)
		}
	}
}

// settle lets the group run for two minutes without changes. Then each member must know its partitions, and each partition must have a member.
func (s *simulation) settle(when string) {
	for range 600 {
		s.now = s.now.Add(200 * time.Millisecond)
		s.run(false)
	}
	d := s.g.Describe()
	if d.Epoch != d.AssignmentEpoch || len(d.Members) != len(s.clients) {
		s.t.Fatalf("%s: epochs %d and %d, %d members, want equal epochs and %d members", when, d.Epoch, d.AssignmentEpoch, len(d.Members), len(s.clients))
	}
	readers := make(map[string]int)
	for _, c := range s.clients {
		m := s.g.members.Get(c.id)
		if m == nil || m.Epoch != d.AssignmentEpoch || c.epoch != m.Epoch || !maps.EqualFunc(c.has, m.Assigned, slices.Equal) {
			s.t.Fatalf("%s: client %s has epoch %d and %v, the group has %+v", when, c.id, c.epoch, c.has, m)
		}
		for id, list := range m.Assigned {
			for _, p := range list {
				readers[fmt.Sprint(s.topics.Name(id), p)]++
			}
		}
	}
	for name := range s.g.names {
		_, partitions, _ := s.topics.Topic(name)
		for p := range partitions {
			if readers[fmt.Sprint(name, p)] == 0 {
				s.t.Fatalf("%s: nobody reads partition %d of topic %s", when, p, name)
			}
		}
	}
	if again := Restore("g", s.head, s.stored.All()); !reflect.DeepEqual(again.Describe(), d) {
		s.t.Fatalf("%s: the store has %+v, want %+v", when, again.Describe(), d)
	}
}

func TestRandomHistories(t *testing.T) {
	for seed := range uint64(200) {
		s := &simulation{player: &player{t: t, out: io.Discard, now: time.Unix(1_000_000, 0)}, r: rand.New(rand.NewPCG(seed, 0)), states: make(map[state]bool)}
		s.reset()
		for i := range 3 {
			for range 200 {
				s.step()
			}
			s.settle(fmt.Sprintf("seed %d, round %d", seed, i))
		}
	}
}
