//go:build long

package replica

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

var (
	replicateSeed  = flag.Uint64("replicateseed", 0, "the seed that TestReplicate repeats; 0 tries many seeds")
	replicateCount = flag.Uint64("replicate", 150, "the number of seeds that TestReplicate tries")
)

// TestReplicate replicates one partition between three brokers with real logs. The network loses, doubles and delays
// messages. Brokers are killed, lose power or lose their disk. Leaders change, and brokers learn it late. The test
// simulates the controller. The test checks:
//
//   - Each acknowledged record stays at its offset in the leader's log.
//   - Below their high watermarks, all logs have the same records.
//   - The high watermark of a running broker never moves back.
//   - When the faults end, all brokers get the same log and join the ISR.
func TestReplicate(t *testing.T) {
	if *replicateSeed != 0 {
		replicate(t, *replicateSeed)
		return
	}
	total, seeds := map[string]int{}, *replicateCount
	if underRace { // the brokers take turns in one goroutine
		seeds /= 10
	}
	for seed := uint64(1); seed <= seeds && !t.Failed(); seed++ {
		for what, n := range replicate(t, seed) {
			total[what] += n
		}
	}
	for _, what := range []string{"acknowledged", "diverged", "restarted", "late answer refused", "expansion", "shrink", "ineligible", "power failure", "lost disk", "kill"} {
		if total[what] == 0 && !underRace {
			t.Errorf("the test did not reach the case %q", what)
		}
	}
	t.Log(total)
}

type replicaNode struct {
	id     int32
	fs     *vfs.Mem
	dir    *logstore.Dir
	p      *Partition
	up     bool
	fenced bool
	epoch  int64 // broker epoch
	asked  int   // number of the last fetch; the session ignores answers to earlier fetches
	hw     int64 // last high watermark
}

// fetchMessage is a fetch or its answer.
type fetchMessage struct {
	number       int
	from, to     int32
	brokerEpoch  int64
	position     Position
	answered     bool
	records      []byte
	offsets      logstore.Offsets
	diverging    *EpochEnd
	fetchFailure error
}

type replicated struct {
	t       *testing.T
	rng     *rand.Rand
	now     time.Time
	nodes   []*replicaNode
	states  []metadata.PartitionState // all states of the controller; the last one is current
	network []fetchMessage
	fetches int
	value   int
	pending []pendingRecord
	known   map[int64]string // committed records by offset
	deleted int64            // records below this offset may be missing
	ran     map[string]int
	history []string
	min     int32
}

type pendingRecord struct {
	p        *Partition
	appended Appended
	value    string
}

func replicate(t *testing.T, seed uint64) map[string]int {
	r := &replicated{t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1_700_000_000, 0), known: map[int64]string{}, ran: map[string]int{}}
	r.min = 1 + r.rng.Int32N(2)
	all := []int32{1, 2, 3}
	r.states = []metadata.PartitionState{{Leader: 1, Replicas: all, ISR: all}}
	for _, id := range all {
		n := &replicaNode{id: id, fs: vfs.NewMem(r.clock)}
		r.nodes = append(r.nodes, n)
		r.start(n)
	}
	defer func() {
		if t.Failed() {
			t.Logf("repeat with -tags synctests,long -run TestReplicate -replicateseed %d\n%s", seed, strings.Join(r.history[max(0, len(r.history)-200):], "\n"))
		}
		for _, n := range r.nodes {
			if n.up {
				n.p.stop()
				n.dir.Close()
			}
		}
	}()
	for range 1500 {
		r.step()
		r.check()
		if t.Failed() {
			return r.ran
		}
	}
	r.heal()
	return r.ran
}

func (r *replicated) clock() time.Time { return r.now }

func (r *replicated) note(format string, args ...any) {
	r.history = append(r.history, fmt.Sprintf(format, args...))
}

func (r *replicated) state() metadata.PartitionState { return r.states[len(r.states)-1] }

// change stores a new state.
func (r *replicated) change(s metadata.PartitionState) {
	s.PartitionEpoch++
	r.states = append(r.states, s)
	r.note("state: leader %d in epoch %d, ISR %v, partition epoch %d", s.Leader, s.LeaderEpoch, s.ISR, s.PartitionEpoch)
}

func (r *replicated) start(n *replicaNode) {
	var err error
	n.dir, err = logstore.OpenDir(n.fs, "/data", logstore.DirOptions{NodeID: n.id, Now: r.clock, Manual: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		r.t.Fatal(err)
	}
	c := logstore.DefaultConfig()
	c.SegmentBytes, c.IndexIntervalBytes, c.FileDeleteDelayMs = 1500, 200, 0
	log, err := n.dir.Open("t", 0, TopicID{1}, c)
	if err != nil {
		r.t.Fatal(err)
	}
	n.p = newPartition(n.id, "t", 0, log, r.min)
	n.p.now, n.p.maxLag = r.clock, time.Second
	n.up, n.hw = true, 0
	r.fetches++
	n.epoch, n.asked = int64(r.fetches), 0
	r.note("%d starts with offsets %+v", n.id, log.Offsets())
	if s := r.state(); s.Leader < 0 && slices.Contains(s.ISR, n.id) {
		s.Leader, s.LeaderEpoch = n.id, s.LeaderEpoch+1
		r.change(s)
	}
	r.apply(n, r.state())
}

func (r *replicated) apply(n *replicaNode, s metadata.PartitionState) {
	if err := n.p.Apply(s); err != nil {
		r.t.Errorf("broker %d: Apply: %v", n.id, err)
	}
}

// fence removes a broker from the ISR, unless it is the only member. It moves the leadership if necessary.
func (r *replicated) fence(n *replicaNode) {
	s := r.state()
	if i := slices.Index(s.ISR, n.id); i >= 0 && len(s.ISR) > 1 {
		s.ISR = slices.Delete(slices.Clone(s.ISR), i, i+1)
	}
	if s.Leader == n.id {
		s.Leader, s.LeaderEpoch = metadata.NoLeader, s.LeaderEpoch+1
		if s.ISR[0] != n.id {
			s.Leader = s.ISR[r.rng.IntN(len(s.ISR))]
		}
	}
	if !s.Equal(r.state()) {
		r.change(s)
	}
}

func (r *replicated) crash(n *replicaNode) {
	old, oldDir := n.fs, n.dir
	alone := slices.Equal(r.state().ISR, []int32{n.id})
	what := "kill"
	switch k := r.rng.IntN(4); {
	case alone || k < 2:
		n.fs = old.Clone()
	case k == 2:
		n.fs, what = old.CrashClone(r.rng), "power failure"
	default:
		n.fs, what = vfs.NewMem(r.clock), "lost disk"
	}
	r.ran[what]++
	r.note("%d: %s", n.id, what)
	n.up, n.fenced = false, false
	n.p.stop()
	oldDir.Close()
	r.fence(n)
}

func (r *replicated) step() {
	r.now = r.now.Add(time.Duration(r.rng.IntN(20)) * time.Millisecond)
	n := r.nodes[r.rng.IntN(len(r.nodes))]
	if !n.up {
		if r.rng.IntN(10) == 0 {
			r.start(n)
		}
		return
	}
	n.dir.RunJobs()
	switch k := r.rng.IntN(1000); {
	case k < 200:
		r.produce(n)
	case k < 500:
		r.fetch(n)
	case k < 850:
		r.deliver()
	case k < 900:
		r.propose(n)
	case k < 970:
		r.apply(n, r.states[max(0, len(r.states)-1-r.rng.IntN(3))]) // sometimes an older state
	case k < 978:
		s := r.state()
		s.Leader = s.ISR[r.rng.IntN(len(s.ISR))]
		if r.nodes[s.Leader-1].up {
			s.LeaderEpoch++
			r.change(s)
		}
	case k < 984:
		if n.fenced = !n.fenced; n.fenced {
			r.note("%d is fenced", n.id)
			r.fence(n)
		} else if s := r.state(); s.Leader < 0 && slices.Contains(s.ISR, n.id) {
			s.Leader, s.LeaderEpoch = n.id, s.LeaderEpoch+1
			r.change(s)
		}
	case k < 992:
		if n.p.CheckLeader(r.state().LeaderEpoch) == nil {
			hw := n.p.Log().Offsets().HighWatermark
			if start, err := n.p.Log().DeleteRecordsBefore(max(n.p.Log().Offsets().LogStart, hw-r.rng.Int64N(5))); err == nil {
				r.note("%d deletes records before %d", n.id, start)
				r.deleted = max(r.deleted, start)
			}
		}
	default:
		r.crash(n)
	}
}

// produce appends up to three records in one batch, on a broker that may or may not be the leader.
func (r *replicated) produce(n *replicaNode) {
	r.value++
	value := fmt.Sprint(r.value)
	b := batch.NewBuilder()
	for range 1 + r.rng.IntN(3) {
		b.Add(batch.Record{Timestamp: r.now.UnixMilli(), Value: []byte(value)})
	}
	a, err := n.p.Append(b.Build(), -1, Verification{})
	if err != nil {
		return
	}
	r.note("%d appends %s at %d to %d in epoch %d", n.id, value, a.BaseOffset, a.LastOffset, a.LeaderEpoch)
	r.pending = append(r.pending, pendingRecord{n.p, a, value})
}

func (r *replicated) fetch(n *replicaNode) {
	next, ok := n.p.NextFetch()
	if !ok {
		return
	}
	r.fetches++
	n.asked = r.fetches
	r.network = append(r.network, fetchMessage{number: n.asked, from: n.id, to: n.p.State().Leader, brokerEpoch: n.epoch, position: next})
}

// deliver takes a message from the network.
func (r *replicated) deliver() {
	if len(r.network) == 0 {
		return
	}
	i := r.rng.IntN(len(r.network))
	m := r.network[i]
	if r.rng.IntN(10) > 0 { // one message in ten stays in the network, and arrives a second time
		r.network = slices.Delete(r.network, i, i+1)
	}
	if r.rng.IntN(10) == 0 {
		return // the message is lost
	}
	if m.answered {
		r.receive(m)
	} else {
		r.serve(m)
	}
}

// serve simulates the leader's Fetch API.
func (r *replicated) serve(m fetchMessage) {
	leader, follower := r.nodes[m.to-1], r.nodes[m.from-1]
	if !leader.up || m.brokerEpoch != follower.epoch {
		return
	}
	res, err := leader.p.Fetch(FetchParams{
		Offset: m.position.Offset, MaxBytes: 500, AtLeastOne: true, ReplicaID: m.from, ReplicaEpoch: m.brokerEpoch,
		CurrentLeaderEpoch: m.position.LeaderEpoch, LastFetchedEpoch: m.position.LastEpoch, ReplicaLogStart: m.position.LogStart,
	})
	defer res.Slice.Release()
	m.answered, m.fetchFailure, m.offsets, m.diverging = true, err, res.Offsets, res.Diverging
	if m.records, err = res.Slice.AppendTo(nil); err != nil {
		r.t.Errorf("broker %d: reading for a follower: %v", m.to, err)
	}
	r.network = append(r.network, m)
}

// receive simulates the follower's fetch session.
func (r *replicated) receive(m fetchMessage) {
	n := r.nodes[m.from-1]
	if !n.up || m.number != n.asked || m.brokerEpoch != n.epoch {
		return
	}
	epoch, late := m.position.LeaderEpoch, m.position.LeaderEpoch != n.p.State().LeaderEpoch
	before := n.p.Log().Offsets()
	var err error
	switch {
	case errors.Is(m.fetchFailure, kerr.OffsetOutOfRange):
		if err = n.p.Restart(epoch, m.offsets.LogStart); err == nil {
			r.ran["restarted"]++
			n.hw = 0
		}
	case m.fetchFailure != nil:
		return
	case m.diverging != nil:
		if err = n.p.Diverged(epoch, m.diverging.Epoch, m.diverging.EndOffset); err == nil {
			r.ran["diverged"]++
			if n.p.Log().Offsets().LogStart < before.LogStart {
				// A power failure can undo a part of Restart: the log has its new start, but it still has old records or
				// old epochs. Then Diverged removes all records, and the log begins at an earlier offset. So the high
				// watermark is allowed to move back here.
				n.hw = 0
			}
		}
	default:
		err = n.p.AppendFetched(epoch, m.records, m.offsets.HighWatermark, m.offsets.LogStart)
	}
	after := n.p.Log().Offsets()
	r.note("%d gets the answer to %+v: %d bytes, diverging %v, error %v; offsets before %+v, after %+v", n.id, m.position, len(m.records), m.diverging, err, before, after)
	if late {
		r.ran["late answer refused"]++
		if err == nil || before != after {
			r.t.Errorf("broker %d accepts an answer from before a change of role", n.id)
		}
	}
}

// propose asks a leader for a change of the ISR, and decides it as the controller does.
func (r *replicated) propose(n *replicaNode) {
	isr, from, ok := n.p.ProposeISR(r.now)
	if !ok {
		return
	}
	epochs := n.p.ProposedEpochs()
	r.note("%d proposes ISR %v with epochs %v after partition epoch %d", n.id, isr, epochs, from.PartitionEpoch)
	if r.rng.IntN(5) == 0 {
		n.p.ISRDecided(metadata.PartitionState{}, kerr.RequestTimedOut) // the request is lost
		return
	}
	s := r.state()
	var err error
	switch {
	case s.LeaderEpoch != from.LeaderEpoch || s.Leader != n.id:
		err = kerr.FencedLeaderEpoch
	case s.PartitionEpoch != from.PartitionEpoch:
		err = kerr.InvalidUpdateVersion
	}
	for i, id := range isr {
		if other := r.nodes[id-1]; err == nil && (!other.up || other.fenced || epochs[i] >= 0 && epochs[i] != other.epoch) {
			err = kerr.IneligibleReplica
			r.ran["ineligible"]++
		}
	}
	if err == nil {
		if len(isr) > len(s.ISR) {
			r.ran["expansion"]++
		} else {
			r.ran["shrink"]++
		}
		s.ISR = isr
		r.change(s)
		s = r.state()
	}
	if r.rng.IntN(5) == 0 {
		err = kerr.RequestTimedOut // the answer is lost
	}
	n.p.ISRDecided(s, err)
}

// check compares the records on the brokers with the records that were committed before.
func (r *replicated) check() {
	for _, n := range r.nodes {
		if !n.up {
			continue
		}
		at := n.p.Log().Offsets()
		if at.HighWatermark < n.hw {
			r.t.Errorf("broker %d: the high watermark moved back from %d to %d", n.id, n.hw, at.HighWatermark)
		}
		for offset, value := range r.read(n, max(n.hw, at.LogStart), at.HighWatermark) {
			if known, ok := r.known[offset]; ok && known != value {
				r.t.Errorf("broker %d has %q at offset %d below its high watermark, but %q is committed", n.id, value, offset, known)
			}
			r.known[offset] = value
		}
		n.hw = at.HighWatermark
	}
	r.pending = slices.DeleteFunc(r.pending, func(w pendingRecord) bool {
		if !w.p.committed(w.appended) {
			return w.p.CheckLeader(w.appended.LeaderEpoch) != nil
		}
		r.ran["acknowledged"]++
		if known := r.known[w.appended.BaseOffset]; known != w.value {
			r.t.Errorf("%q is acknowledged at offset %d, but %q is committed there", w.value, w.appended.BaseOffset, known)
		}
		return true
	})
	// The leader has all committed records.
	if s := r.state(); s.Leader > 0 {
		n := r.nodes[s.Leader-1]
		if n.up && n.p.State().LeaderEpoch == s.LeaderEpoch {
			if end := n.p.Log().Offsets().LogEnd; end < int64(len(r.known)) && end < r.lastKnown()+1 {
				r.t.Errorf("broker %d leads with a log that ends at %d, but offset %d is committed", n.id, end, r.lastKnown())
			}
		}
	}
}

func (r *replicated) lastKnown() (last int64) {
	for offset := range r.known {
		last = max(last, offset)
	}
	return last
}

// read returns the values of the records in [from, to).
func (r *replicated) read(n *replicaNode, from, to int64) map[int64]string {
	values := map[int64]string{}
	for from < to {
		s, err := n.p.Log().Read(from, to, 10_000, true)
		if err != nil {
			r.t.Errorf("broker %d: read from %d to %d: %v", n.id, from, to, err)
			return values
		}
		p, err := s.AppendTo(nil)
		s.Release()
		if err != nil || len(p) == 0 {
			r.t.Errorf("broker %d: no records from %d to %d: %v", n.id, from, to, err)
			return values
		}
		for len(p) > 0 {
			b, rest, err := batch.Next(p)
			if err != nil {
				r.t.Fatal(err)
			}
			for record, err := range b.Records() {
				if err != nil {
					r.t.Fatal(err)
				}
				values[record.Offset] = string(record.Value)
			}
			from, p = b.LastOffset()+1, rest
		}
	}
	return values
}

// heal ends all faults. Then all brokers must get the same log and join the ISR.
func (r *replicated) heal() {
	r.note("the faults end")
	r.network = nil
	for _, n := range r.nodes {
		n.fenced = false
		if !n.up {
			r.start(n)
		}
	}
	if s := r.state(); s.Leader < 0 {
		s.Leader, s.LeaderEpoch = s.ISR[0], s.LeaderEpoch+1
		r.change(s)
	}
	for round := 0; ; round++ {
		r.now = r.now.Add(50 * time.Millisecond)
		for _, n := range r.nodes {
			r.apply(n, r.state())
			r.fetch(n)
			for len(r.network) > 0 {
				m := r.network[0]
				r.network = r.network[1:]
				if m.answered {
					r.receive(m)
				} else {
					r.serve(m)
				}
			}
			r.propose(n)
		}
		if round == 3 {
			r.produce(r.nodes[r.state().Leader-1])
		}
		r.check()
		if r.t.Failed() {
			return
		}
		first := r.nodes[0].p.Log().Offsets()
		same := len(r.state().ISR) == 3 && round > 3
		for _, n := range r.nodes {
			at := n.p.Log().Offsets()
			same = same && at.LogEnd == first.LogEnd && at.HighWatermark == at.LogEnd
		}
		if same {
			break
		}
		if round == 500 {
			for _, n := range r.nodes {
				r.note("%d: offsets %+v", n.id, n.p.Log().Offsets())
			}
			r.t.Errorf("the brokers do not get the same log, or do not join the ISR: %+v", r.state())
			return
		}
	}
	for _, n := range r.nodes {
		at := n.p.Log().Offsets()
		values := r.read(n, at.LogStart, at.LogEnd)
		for offset, value := range r.known {
			if offset >= max(at.LogStart, r.deleted) && values[offset] != value {
				r.t.Errorf("broker %d has %q at offset %d, but %q is committed there", n.id, values[offset], offset, value)
			}
		}
	}
}
