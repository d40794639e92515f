package injector

import (
	"hash/crc32"
	"io"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/fault"
)

const (
	maxLanes = 4096
	// cardPatience ends the wait for a moment that may never come to this broker, such as a heartbeat to the leader of a share partition.
	cardPatience = 10 * time.Second
)

// chaos chooses faults that a correct application survives. Each group has a lane, and each client id one for each kind of request. A lane
// plays a shuffled deck of faults. The pause before a fault begins only with a success, so even a slow application makes progress.
type chaos struct {
	seed   uint64
	lanes  map[laneKey]*lane
	opened map[fault.On]uint64
}

type laneKey struct {
	on   fault.On // "" for a group
	name uint32   // a checksum, because a name can be long
}

type lane struct {
	random *rand.Rand
	deck   []fault.Rule
	due    time.Time // zero until the next success
}

// StartChaos begins the faults of a seed, until `stop` is called. Each becomes a line in `out`, which must be the same in each call.
func (s *Set) StartChaos(seed uint64, out io.Writer) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.printer == nil {
		s.printer = &printer{out: out}
	}
	s.chaos = &chaos{seed: seed, lanes: make(map[laneKey]*lane), opened: make(map[fault.On]uint64)}
	s.armed.Store(true)
	return func() {
		s.mu.Lock()
		s.chaos = nil
		s.mu.Unlock()
		s.printer.flush()
	}
}

// shuffle makes a new deck. It has no fence and no abort, after which an application may end: Kafka Streams does so after an abort.
func (l *lane) shuffle(on fault.On) {
	lose, late := fault.Rule{Kind: fault.LoseAck}, fault.Rule{Kind: fault.Delay, Delay: time.Duration(1+l.random.IntN(5)) * 100 * time.Millisecond}
	refuse := func(e *kerr.Error) fault.Rule { return fault.Rule{Kind: fault.Error, Error: e} }
	l.deck = map[fault.On][]fault.Rule{
		fault.Produce: {lose, late, {Kind: fault.InDoubt}, refuse(kerr.NotEnoughReplicas)},
		fault.Fetch:   {late},
		fault.Commit:  {lose, late, refuse(kerr.CoordinatorLoadInProgress)},
		fault.EndTxn:  {lose, late, refuse(kerr.ConcurrentTransactions)},
		"":            {{Kind: fault.Redeliver}, {Kind: fault.Redeliver}, {Kind: fault.Evict}, {Kind: fault.Rebalance}},
	}[on]
	l.random.Shuffle(len(l.deck), func(i, j int) { l.deck[i], l.deck[j] = l.deck[j], l.deck[i] })
}

func (c *chaos) lane(on fault.On, name string) *lane {
	key := laneKey{on, crc32.ChecksumIEEE([]byte(name))}
	if c.lanes[key] == nil {
		if len(c.lanes) == maxLanes {
			clear(c.lanes)
		}
		c.opened[on]++ // not the name, which often has a random part
		c.lanes[key] = &lane{random: rand.New(rand.NewPCG(c.seed, c.opened[on]<<32|uint64(crc32.ChecksumIEEE([]byte(on)))))}
	}
	return c.lanes[key]
}

// choose gets a fault that can happen now. If it is to happen, the result is a rule that repeats it.
func (c *chaos) choose(r fault.Rule, now time.Time) (fault.Rule, bool) {
	// A delay is possible after each success, and a redelivery at each commit that advances.
	name, success := r.Client, r.Kind == fault.Delay
	switch r.Kind {
	case fault.Outage, fault.Fence, fault.Abort:
		return r, false
	case fault.Redeliver, fault.Evict, fault.Rebalance:
		name, success = r.Group, r.Kind == fault.Redeliver
	}
	l := c.lane(r.On, name)
	if len(l.deck) == 0 {
		l.shuffle(r.On)
	}
	switch card := l.deck[0]; {
	case l.due.IsZero() && success:
		l.due = now.Add(time.Second + time.Duration(l.random.IntN(2000))*time.Millisecond)
	case l.due.IsZero() || now.Before(l.due):
	case card.Kind == r.Kind:
		l.deck, l.due = l.deck[1:], time.Time{}
		r.Delay, r.Error = card.Delay, card.Error
		return repeatable(r), true
	case success && now.Sub(l.due) > cardPatience:
		l.deck, l.due = l.deck[1:], now
	}
	return r, false
}

// repeatable keeps the selectors that are enough to find the victim, and that a command can have.
func repeatable(r fault.Rule) fault.Rule {
	was := r.Sender
	switch {
	case r.On != fault.Fetch && was.Group != "" && fault.Printable(was.Group):
		r.Sender, r.Topic, r.Partition = fault.Sender{Group: was.Group}, "", -1
	case r.On == fault.EndTxn && fault.Printable(was.TransactionalID):
		r.Sender, r.Topic, r.Partition = fault.Sender{TransactionalID: was.TransactionalID}, "", -1
	case fault.Printable(was.Client):
		r.Sender = fault.Sender{Client: was.Client}
	default:
		r.Sender = fault.Sender{}
	}
	return r
}
