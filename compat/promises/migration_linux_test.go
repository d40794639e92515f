//go:build history

package promises

import (
	"context"
	"os"
	"regexp"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"blumfeld/integration/process"
)

// TestKilledMigration kills the first run of today's program on logs without a manifest after its first step, then after its second one, and so on.
func TestKilledMigration(t *testing.T) {
	old := ofFormat(4)
	t.Run("single nodes", func(t *testing.T) {
		for steps, reached := 1, true; reached; steps++ {
			l := startLedger(t, singleNode(t, old.binary))
			check(t, []func(...int) error{l.Stop, l.Kill}[steps%2](0))
			reached = l.killAfter(steps)
			l.resume(today.binary)
			check(t, l.Kill(0))
		}
	})
	t.Run("two nodes", func(t *testing.T) {
		l := startLedger(t, heldBack(t, old))
		for steps, reached := 1, true; reached; steps++ {
			check(t, l.Stop(0))
			reached = l.killAfter(steps)
			l.resume(old.binary)
			l.change()
			check(t, l.Kill(0))
			l.killAfter(steps)
			l.resume(today.binary)
			l.replace(l.Kill, old.binary)
		}
	})
}

// A step of the migration creates, replaces or removes one of these files.
var migrated = regexp.MustCompile(`log-manifest|broker\.logs|segment-size-checkpoint|log-summary-checkpoint`)

// killAfter starts today's program, and kills it after some steps. It returns false if a start and a stop have fewer.
func (l *ledger) killAfter(steps int) (reached bool) {
	fd := must(unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC))(l.t)
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	must(unix.InotifyAddWatch(fd, l.Options[0].Dir, unix.IN_CREATE|unix.IN_MOVED_TO|unix.IN_DELETE))(l.t)
	b := must(process.Launch(l.with(l.Options[0], today.binary)))(l.t)

	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(limited(l.t))
	defer cancel()
	waiting.Go(func() {
		if process.Await(ctx, b.Addr()) == nil {
			_, _ = b.Stop(ctx) // the first manifest can wait for a checkpoint
		}
		events.Close()
	})
	seen := 0
	for buffer := make([]byte, 4096); seen < steps; {
		n, err := events.Read(buffer)
		if err != nil {
			break
		}
		seen += len(migrated.FindAll(buffer[:n], -1))
	}
	check(l.t, b.Kill())
	if l.t.Logf("killed after %d steps", seen); seen == 0 {
		l.t.Fatalf("the migration has not begun\n%s", b.Stderr())
	}
	return seen >= steps
}
