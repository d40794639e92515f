//go:build synctests && long

package bubble

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

var (
	sweepSeeds = flag.Int("sweep.seeds", 57, "number of seeds of TestErrorSweep, counted from -seed")
	sweepAll   = flag.Bool("sweep.all", false, "TestErrorSweep tries every fault of each seed, not a random one")

	sweepDurable = flag.Bool("sweep.durable", false, "TestErrorSweep uses only durable brokers, not a sample")
)

// TestErrorSweep fails the n-th file operation of the first node during a scenario. Clients must get correct data or
// an error, and the scenario must complete when the fault ends. Consecutive seeds take the scenarios in turn.
func TestErrorSweep(t *testing.T) {
	t.Parallel()
	first := *seed
	if first == 0 {
		first = rand.Uint64() >> 16
	}
	scenarios := sweepScenarios()
	for i := range uint64(*sweepSeeds) {
		seed := first + i
		scenario := scenarios[seed%uint64(len(scenarios))]
		t.Run(fmt.Sprintf("%s,seed=%d", scenario.name, seed), func(t *testing.T) {
			t.Parallel()
			var counter faultyDisk
			runBubble(t, func(t *testing.T) { newSweep(t, scenario, seed, &counter).runWithFault() })
			faults := counter.possibleFaults()
			if len(faults) == 0 {
				t.Fatal("the scenario has no file operation")
			}
			if scenario.journal && !counter.usedJournal {
				t.Fatal("the scenario has no operation on a journal")
			}
			if !*sweepAll {
				faults = []fileFault{counter.randomFault(rand.New(rand.NewPCG(seed, 0)))}
			}
			for _, fault := range faults {
				t.Run(fault.String(), func(t *testing.T) {
					runBubble(t, func(t *testing.T) {
						s := newSweep(t, scenario, seed, &faultyDisk{fault: fault})
						s.runWithFault()
						s.checkRecovery()
					})
				})
			}
		})
	}
}

// fileError is an error of the operating system, with the operations that can return it (nil: all).
type fileError struct {
	name  string
	errno syscall.Errno
	kinds []vfs.OpKind
}

var fileErrors = [...]fileError{
	{"EIO", syscall.EIO, nil},
	{"EMFILE", syscall.EMFILE, []vfs.OpKind{vfs.OpOpen, vfs.OpCreate, vfs.OpReadDir, vfs.OpSyncDir, vfs.OpLock}},
	{"ENOSPC", syscall.ENOSPC, []vfs.OpKind{vfs.OpCreate, vfs.OpMkdir, vfs.OpRename, vfs.OpWrite, vfs.OpPreallocate}},
}

// fileFault fails the n-th operation that can return its error and, if it is persistent, all later ones.
type fileFault struct {
	fileError
	n          int
	persistent bool
}

func (f fileFault) String() string {
	if f.persistent {
		return fmt.Sprintf("%s-from-%d", f.name, f.n)
	}
	return fmt.Sprintf("%s-at-%d", f.name, f.n)
}

// faultyDisk injects a fault while it is armed. The zero value only counts operations.
type faultyDisk struct {
	fault fileFault

	mu       sync.Mutex
	armed    bool
	counts   [len(fileErrors)]int
	failed   vfs.Op // the first one
	failedAt time.Time

	usedJournal bool // while armed
}

func (d *faultyDisk) inject(op vfs.Op) (err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.armed && isJournal(op.Path) {
		d.usedJournal = true
	}
	for i, e := range fileErrors {
		if !d.armed || (e.kinds != nil && !slices.Contains(e.kinds, op.Kind)) {
			continue
		}
		d.counts[i]++
		switch {
		case e.errno != d.fault.errno:
		case d.counts[i] == d.fault.n:
			d.failed, d.failedAt, err = op, time.Now(), e.errno
			if op.Kind == vfs.OpWrite {
				err = &vfs.ShortWrite{N: int(op.Len / 2), Err: err}
			}
		case d.counts[i] > d.fault.n && d.fault.persistent:
			err = e.errno
		}
	}
	return err
}

func (d *faultyDisk) arm(armed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.armed = armed
}

// expired reports whether the fault has had time to show its effect.
func (d *faultyDisk) expired() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.failedAt.IsZero() && time.Since(d.failedAt) > 2*time.Second
}

func (d *faultyDisk) possibleFaults() (faults []fileFault) {
	for i, e := range fileErrors {
		for n := 1; n <= d.counts[i]; n++ {
			faults = append(faults, fileFault{e, n, false}, fileFault{e, n, true})
		}
	}
	return faults
}

// randomFault gives each error the same chance, although most operations can return only EIO.
func (d *faultyDisk) randomFault(rng *rand.Rand) fileFault {
	for {
		if i := rng.IntN(len(fileErrors)); d.counts[i] > 0 {
			return fileFault{fileErrors[i], 1 + rng.IntN(d.counts[i]), rng.IntN(2) == 0}
		}
	}
}

// runWithFault runs the scenario until it is complete or the fault has expired.
func (s *sweep) runWithFault() {
	s.disk.arm(true)
	defer func() {
		s.disk.arm(false)
		s.T.Logf("failed operation: %s %s", s.disk.failed.Kind, s.disk.failed.Path)
	}()
	if s.node[0].hasEnded() || s.node[0].killed.Load() {
		s.launch(0)
		s.startsInFault = true
	}
	s.retry("scenario", func() error {
		err := s.attempt()
		if s.disk.expired() || s.node[0].hasEnded() {
			return nil
		}
		return err
	})
	wait.Pass(sweepInterval) // for background work
}

// attempt advances the scenario, and checks what consumers get even if that has failed.
func (s *sweep) attempt() error {
	stepErr := s.step()
	_, readErr := s.read()
	if stepErr != nil {
		return stepErr
	}
	return readErr
}

// checkRecovery completes the scenario without the fault. Then the first node must serve all records by itself, from
// its memory and from its files.
func (s *sweep) checkRecovery() {
	restarted := false
	s.retry("recovery", func() error {
		if !restarted && s.needsRestart() {
			restarted = true
			s.launchOthers()
			s.restart(s.Kill)
		}
		return s.attempt()
	})
	if s.scenario.replicas != nil {
		s.launchOthers()
		s.retry("reassignment", func() error { return s.reassign(1) })
	}
	s.retry("write after recovery", s.write)
	s.awaitRecords("read after recovery")
	s.restart([]func(int){s.Stop, s.crash}[s.Random.IntN(2)])
	s.awaitRecords("read after restart")
	s.retry("write after restart", s.write)
}

func (s *sweep) launchOthers() {
	for i, n := range s.node {
		if i > 0 && n.hasEnded() {
			s.launch(i)
		}
	}
}

// needsRestart reports whether the first node has ended, or has an offline log directory. It fails the test unless the
// manual allows that.
func (s *sweep) needsRestart() bool {
	n := s.node[0]
	_, cause, offline := strings.Cut(n.log.String(), "taking log directory offline")
	if !offline && !n.hasEnded() {
		return false
	}
	cause, _, _ = strings.Cut(cause, "\n")
	errno := s.disk.fault.errno
	inReplay := strings.Contains(cause, ": replay the journal: ") // a node with another directory still becomes ready
	inStartup := s.startsInFault && (errno == syscall.EMFILE || inReplay || !n.ready.Load())
	inTruncation := strings.Contains(cause, ": truncate: ") || strings.Contains(cause, ": move the first segment: ")
	if errno != syscall.EIO && !inStartup && !inTruncation {
		s.T.Errorf("a temporary error has ended the node or taken a directory offline: %s", cause)
	}
	return true
}

func (s *sweep) restart(end func(int)) {
	end(0)
	s.T.Logf("log of node 1 before its restart:\n%s", s.node[0].log)
	s.Start(0)
}

// syncsWrites reports whether the first node flushes records before the high watermark passes them.
func (s *sweep) syncsWrites() bool { return s.flushes || s.durable }

// crash cuts the power if all acknowledged records are flushed, and otherwise kills the node.
func (s *sweep) crash(i int) {
	if !s.syncsWrites() {
		s.Kill(i)
		return
	}
	s.end(i, func(disk *vfs.Mem) *vfs.Mem { return disk.CrashClone(s.Random) })
}

// retry is wait.For with longer pauses, because each attempt adds file operations to the sweep.
func (s *sweep) retry(what string, attempt func() error) {
	s.T.Helper()
	began := time.Now()
	wait.For(s.T, func() error {
		if err := attempt(); err != nil {
			wait.Pass(max(sweepInterval, time.Since(began)/2))
			return fmt.Errorf("%s: %w", what, err)
		}
		return nil
	})
}
