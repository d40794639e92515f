//go:build synctests && long

package bubble

import (
	"fmt"
	"math/rand/v2"
	"path"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/integration/internal/powerloss"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// powerCut is a planned failure of some nodes.
type powerCut struct {
	nodes    []int
	after    int           // the number of sync points that pass before it
	killOnly bool          // the page cache survives, and a later cut can still drop it
	downtime time.Duration // before the start of each node
}

// powerSupply cuts the power at a sync point: before any node syncs a file or a directory, and before and after each
// write to the metadata store.
type powerSupply struct {
	cluster  *nodes
	workload *powerloss.Workload
	down     chan struct{} // gets a value after each cut

	durable     bool
	journalUsed atomic.Pointer[time.Time] // the first sync of a journal on any node

	mu      sync.Mutex // also guards the processes and disks of the nodes
	random  *rand.Rand
	planned *powerCut
}

// newPowerSupply starts the nodes and the workload.
func newPowerSupply(c *nodes, o powerloss.Options, seed uint64) *powerSupply {
	s := &powerSupply{cluster: c, down: make(chan struct{}, 1), random: rand.New(rand.NewPCG(seed, 1))}
	c.quorum.aroundWrite = func() { s.syncPoint("a write to the metadata store") }
	for i := range c.node {
		c.newBootID(i)
		s.start(i)
	}
	o.Addrs, o.Dial = c.Addrs(), c.client.Dial
	s.workload = powerloss.Start(c.T, o)
	c.T.Cleanup(func() { s.plan(nil) })
	s.durable = o.Durable
	if o.Durable {
		c.awaitJournalFormat()
	}
	return s
}

func (s *powerSupply) start(i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.cluster.node[i]
	disk := n.disk
	n.inject = func(op vfs.Op) error {
		isSync := op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir
		if isSync && s.attached(n, disk) {
			if isJournal(op.Path) {
				s.journalUsed.CompareAndSwap(nil, new(time.Now()))
			}
			s.syncPoint(fmt.Sprintf("the sync of %s on node %d", op.Path, i+1))
		}
		return nil
	}
	s.cluster.launch(i)
}

// journalCheckpointAge is the age at which logstore flushes the logs of a journal file and then frees the file.
const journalCheckpointAge = 30 * time.Second

// approachCheckpoint starts a journal, and idles until shortly before its checkpoint.
func (s *powerSupply) approachCheckpoint(before time.Duration) {
	write := powerloss.Step{Op: powerloss.Write, Topic: powerloss.Quiet}
	<-s.workload.Run(powerloss.Script{write, write, {Op: powerloss.Commit}})
	wait.True(s.cluster.T, func() bool { return s.journalUsed.Load() != nil })
	wait.Pass(time.Until(s.journalUsed.Load().Add(journalCheckpointAge - before)))
}

func isJournal(file string) bool { return strings.HasPrefix(path.Base(file), "journal-") }

// awaitJournalFormat waits for the cluster format from which brokers flush through the journal.
func (c *nodes) awaitJournalFormat() {
	wait.True(c.T, func() bool { return c.image().Format() >= metadata.Format7 })
}

// attached is false for the disk on which a killed process still cleans up.
func (s *powerSupply) attached(n *node, disk *vfs.Mem) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.disk == disk
}

// plan replaces the planned cut, and returns the previous one if it has not begun.
func (s *powerSupply) plan(cut *powerCut) *powerCut {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.planned
	s.planned = cut
	return previous
}

// due counts a sync point, and returns the cut that is planned for it, or nil.
func (s *powerSupply) due() *powerCut {
	s.mu.Lock()
	defer s.mu.Unlock()
	cut := s.planned
	if cut == nil {
		return nil
	}
	if cut.after > 0 {
		cut.after--
		return nil
	}
	s.planned = nil
	return cut
}

func (s *powerSupply) syncPoint(name string) {
	cut := s.due()
	if cut == nil {
		return
	}
	// The last sync is slow, so whatever does not wait for it gets ahead. It cannot sleep: its caller can hold a mutex,
	// and fake time stops while another goroutine waits for one.
	for range 200 {
		runtime.Gosched()
	}
	s.cut(cut, name)
}

func (s *powerSupply) cut(cut *powerCut, at string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	event, left := "loses power", func(disk *vfs.Mem) *vfs.Mem { return disk.CrashClone(s.random) }
	if cut.killOnly {
		event, left = "is killed", (*vfs.Mem).CloneUnsynced
	}
	for _, i := range cut.nodes {
		log := s.cluster.Log(i)
		s.cluster.end(i, left)
		s.workload.Logf("node %d %s at %s; its log:\n%s", i+1, event, at, log)
	}
	if !cut.killOnly {
		for _, i := range cut.nodes {
			s.cluster.newBootID(i)
		}
		s.workload.PowerLost(cut.nodes...)
	}
	s.down <- struct{}{}
}

// run runs the scripts through the cuts. Each cut counts its sync points from the restart after the previous one, and
// happens at the latest a while after the scripts. run reports whether all cuts have reached their sync points.
func (s *powerSupply) run(scripts []powerloss.Script, cuts ...powerCut) (reached bool) {
	reached = true
	var done <-chan struct{}
	for _, cut := range cuts {
		s.plan(&cut)
		if done == nil {
			done = s.workload.Run(scripts...)
		}
		if !s.awaitCut(done) {
			reached = false
		}
		for _, i := range cut.nodes {
			wait.Pass(cut.downtime)
			s.start(i)
		}
	}
	<-done
	s.awaitReady()
	return reached
}

// finish checks the final state. Durable brokers must also have used the journal, or the test has not covered it.
func (s *powerSupply) finish() {
	s.workload.Finish()
	if s.durable && s.journalUsed.Load() == nil {
		s.cluster.T.Error("no broker has synced a journal")
	}
}

func (s *powerSupply) awaitCut(scriptsDone <-chan struct{}) (reached bool) {
	select {
	case <-s.down:
		return true
	case <-scriptsDone:
	}
	select {
	case <-s.down:
		return true
	case <-time.After(1500 * time.Millisecond): // the coordinator stores a completion within a second
	}
	missed := s.plan(nil)
	if missed != nil {
		s.cut(missed, "the end of the scripts")
	}
	<-s.down
	return missed == nil
}

func (s *powerSupply) awaitReady() {
	t := s.cluster.T
	for i, n := range s.cluster.node {
		wait.Until(t, "the node has started", func() bool { return n.ready.Load() || n.hasEnded() })
		if n.hasEnded() {
			t.Fatalf("node %d has ended: %v", i+1, n.err)
		}
	}
}
