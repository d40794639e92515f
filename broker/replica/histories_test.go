//go:build long

package replica

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/internal/lineage"
	"blumfeld/internal/replication"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

var (
	forkSeed  = flag.Uint64("forkseed", 1, "the first seed of TestForkedHistories; 0: a random one")
	forkCount = flag.Uint64("forks", 100, "the number of seeds that TestForkedHistories tries")
)

// TestForkedHistories lets real logs follow each other under the worst metadata: any replica leads, and leader epochs repeat. There are only two
// values, so different histories have equal batches. Brokers lose power in the middle of a step, lose their manifest, or get an old disk.
//
//   - Two logs have the same batches wherever their lineages say so.
//   - A batch that a follower removes is in a stray, unless the leader has it or has deleted it.
//   - A few fetches make any log a copy of the leader's.
func TestForkedHistories(t *testing.T) {
	first, count := *forkSeed, *forkCount
	if first == 0 {
		first = rand.Uint64() >> 16
	}
	if underRace {
		count /= 10
	}
	for seed := first; seed < first+count; seed++ {
		h := &forks{t: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1_700_000_000, 0)}
		for id := range int32(2 + seed%2) {
			h.nodes = append(h.nodes, &forkNode{id: id, fs: vfs.NewMem(func() time.Time { return h.now })})
			h.start(h.nodes[id])
		}
		h.elect()
		for range 120 {
			h.step()
			h.checkLineages()
		}
		for _, n := range h.nodes {
			h.catchUp(n)
		}
	}
}

type forks struct {
	t      *testing.T
	seed   uint64
	rng    *rand.Rand
	now    time.Time
	nodes  []*forkNode
	leader *forkNode
	steps  []string
}

type forkNode struct {
	id      int32
	fs, old *vfs.Mem
	log     *logstore.Log
	p       *Partition
	failsIn int      // changes of the disk until the broker fails
	failed  *vfs.Mem // the disk at that moment
}

func (h *forks) fail(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("%s\n-tags synctests,long -forkseed %d -forks 1: %s", strings.Join(h.steps, "\n"), h.seed, fmt.Sprintf(format, args...))
}

func (h *forks) must(err error) {
	if h.t.Helper(); err != nil {
		h.fail("%v", err)
	}
}

func (h *forks) note(n *forkNode, what string) {
	h.steps = append(h.steps, fmt.Sprintf("%d %s: %v %v", n.id, what, n.log.Offsets(), n.log.Lineage().Lineage))
}

func (h *forks) start(n *forkNode) {
	n.failsIn, n.failed = 0, nil
	d, err := logstore.OpenDir(vfs.Inject(n.fs, func(op vfs.Op) error {
		if op.Mutates() {
			if n.failsIn--; n.failsIn == 0 {
				n.failed = h.crashed(n.fs)
			}
		}
		return nil
	}), "/data", logstore.DirOptions{NodeID: n.id, Now: func() time.Time { return h.now }, Random: h.rng.Int64N, Manual: true})
	h.must(err)
	d.UseFormat5()
	d.UseLineages()
	cfg := logstore.DefaultConfig()
	cfg.SegmentBytes = 400
	n.log, err = d.Open("t", 0, TopicID{1}, cfg)
	h.must(err)
}

func (h *forks) crashed(fs *vfs.Mem) *vfs.Mem {
	if h.rng.IntN(2) == 0 {
		return fs.Clone()
	}
	return fs.CrashClone(h.rng)
}

func (h *forks) restart(n *forkNode, fs *vfs.Mem, why string) {
	n.fs = fs
	h.start(n)
	h.note(n, why)
	h.elect()
}

func (h *forks) elect() {
	h.leader = h.nodes[h.rng.IntN(len(h.nodes))]
	latest, _ := h.leader.log.LatestEpoch()
	epoch := max(latest, h.leader.log.Lineage().Lineage.Last().Epoch) + h.rng.Int32N(2)
	for _, n := range h.nodes {
		n.p = newPartition(n.id, "t", 0, n.log, 1)
		h.must(n.p.Apply(metadata.PartitionState{
			Leader: h.leader.id, LeaderEpoch: epoch, UncleanEpoch: math.MaxInt32, Replicas: []int32{0, 1, 2}, ISR: []int32{h.leader.id},
		}))
	}
	h.note(h.leader, fmt.Sprint("leads in epoch ", epoch))
}

func (h *forks) step() {
	n := h.nodes[h.rng.IntN(len(h.nodes))]
	switch r := h.rng.IntN(100); {
	case r < 25:
		w := batch.NewBuilder()
		for range 1 + h.rng.IntN(5)/4 {
			w.Add(batch.Record{Value: []byte{byte(h.rng.IntN(2))}})
		}
		_, err := h.leader.p.Append(w.Build(), 1, Verification{})
		h.must(err)
		h.note(h.leader, "writes")
	case r < 60:
		h.fetch(n)
	case r < 70:
		h.elect()
	case r < 80:
		h.now = h.now.Add(time.Minute)
		if n.log.Dir().RunJobs(); r < 73 {
			h.must(n.log.Dir().Checkpoint())
		}
		h.note(n, "runs its jobs")
	case r < 82:
		n.log.Dir().SleepIdle()
		n.log.Dir().SleepIdle()
		h.note(n, "sleeps")
	case r < 84:
		_, err := n.log.DeleteRecordsBefore(h.rng.Int64N(n.log.Offsets().HighWatermark + 1))
		h.must(err)
		_, err = n.log.Retain(0)
		h.must(err)
		h.note(n, "deletes")
	case r < 88:
		h.restart(n, h.crashed(n.fs), "crashes")
	case r < 94:
		n.failsIn = 1 + h.rng.IntN(12)
	case r < 96:
		h.must(n.log.Dir().Close())
		h.restart(n, n.fs, "stops")
	case r < 97:
		fs := n.fs.Clone()
		_ = fs.Remove("/data/log-manifest") // it may have none yet
		h.must(fs.SyncDir("/data"))
		h.restart(n, fs, "loses its manifest")
	case r < 99 || n.old == nil:
		n.old = n.fs.Clone()
	default:
		h.restart(n, n.old.Clone(), "gets an old disk")
	}
	for _, n := range h.nodes {
		if n.failed != nil {
			h.restart(n, n.failed, "has crashed in this step")
		}
	}
}

// fetch reports whether the leader has taken the follower for complete.
func (h *forks) fetch(n *forkNode) bool {
	at, follows := n.p.NextPosition()
	if !follows {
		return true
	}
	r, err := h.leader.p.Fetch(FetchParams{
		Offset: at.Offset, MaxBytes: h.rng.IntN(300), AtLeastOne: h.rng.IntN(5) > 0, ReplicaID: n.id, ReplicaInactive: true,
		CurrentLeaderEpoch: at.LeaderEpoch, LastFetchedEpoch: at.LastEpoch, ReplicaLogStart: at.LogStart, Term: at.Term,
	})
	a := replication.Answer{HighWatermark: r.Offsets.HighWatermark, LogStart: r.Offsets.LogStart, Diverging: r.Diverging, Leader: r.Lineage}
	if a.OutOfRange = errors.Is(err, kerr.OffsetOutOfRange); !a.OutOfRange {
		h.must(err)
	}
	a.Records, err = r.Slice.AppendTo(nil)
	r.Slice.Release()
	h.must(err)
	agreed, _ := lineage.Compare(n.log.Lineage(), h.leader.log.Lineage())
	had := h.batches(n, agreed, math.MaxInt64)
	h.must(n.p.Take(at, a))
	h.note(n, fmt.Sprint("fetches at ", at.Offset))
	has := h.batches(n, 0, math.MaxInt64)
	for _, b := range had {
		if !slices.Contains(has, b) && !h.inStray(n, b) {
			h.fail("the batch at offset %d is destroyed", batch.Batch(b).BaseOffset())
		}
	}
	return replication.Position(at).AcksRecords() && r.Diverging == nil && !a.OutOfRange && at.Offset == r.Offsets.LogEnd
}

func (h *forks) inStray(n *forkNode, b string) (found bool) {
	strays, err := n.log.Dir().Strays()
	h.must(err)
	for _, s := range strays {
		h.must(n.log.Dir().WalkStray(s.Folder, func(header batch.Batch) error {
			found = found || strings.HasPrefix(b, string(header[:batch.HeaderSize]))
			return nil
		}))
	}
	return found
}

func (h *forks) catchUp(n *forkNode) {
	for i := 0; !h.fetch(n); i++ {
		if i == 200 {
			h.fail("broker %d does not catch up", n.id)
		}
	}
	if agreed, _ := lineage.Compare(n.log.Lineage(), h.leader.log.Lineage()); agreed != h.leader.log.Offsets().LogEnd {
		h.fail("broker %d is in sync, but agrees only up to offset %d", n.id, agreed)
	}
	h.checkLineages()
}

// batches returns the batches that end in a range of offsets.
func (h *forks) batches(n *forkNode, from, end int64) (all []string) {
	at := n.log.Offsets()
	for from = max(from, at.LogStart); from < min(end, at.LogEnd); {
		b, err := followerLog{n.log}.Batches(from, 0)
		if h.must(err); len(b) == 0 || batch.Batch(b).LastOffset() >= end {
			break
		}
		all, from = append(all, string(b)), batch.Batch(b).LastOffset()+1
	}
	return all
}

func (h *forks) checkLineages() {
	for i, a := range h.nodes {
		if own := a.log.Lineage(); own.End > 0 && own.Lineage.At(0).ID == 0 {
			h.fail("broker %d has records without a term", a.id)
		}
		for _, b := range h.nodes[:i] {
			agreed, _ := lineage.Compare(a.log.Lineage(), b.log.Lineage())
			from := max(a.log.Offsets().LogStart, b.log.Offsets().LogStart)
			if !slices.Equal(h.batches(a, from, agreed), h.batches(b, from, agreed)) {
				h.fail("the lineages of the brokers %d and %d agree up to offset %d, but their batches differ", b.id, a.id, agreed)
			}
		}
	}
}
