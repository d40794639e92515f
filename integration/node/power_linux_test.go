//go:build system

package node

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"blumfeld/integration/internal/powerloss"
	"blumfeld/integration/wait"
)

var powerCuts = flag.Int("power.cuts", 3, "number of power losses in TestPowerLossDurable; make torture sets more")

// TestPowerLoss runs a node with real etcd on ext4. The records of four transactions reach the disk, and their markers
// stay in the page cache. Each producer then ends another transaction with the opposite outcome, and the power fails.
// The test needs root for a loop device.
func TestPowerLoss(t *testing.T) {
	if !rerun(t, syscall.CLONE_NEWNS) {
		return
	}
	disk := newLoopDisk(t)
	o := options(t, filepath.Join(disk.dir, "data"), "--override", "offsets.topic.num.partitions=1")
	b := start(t, o)
	w := powerloss.Start(t, powerloss.Options{
		Addrs: []string{b.Addr()}, Dial: new(net.Dialer).DialContext,
		ReplicationFactor: 1, SegmentBytes: 1 << 20, TransactionTimeout: 10 * time.Minute,
		Producers: []powerloss.Protocol{powerloss.TV1, powerloss.TV1, powerloss.TV2, powerloss.TV2},
	})
	begin := powerloss.Script{
		{Op: powerloss.Write, Topic: powerloss.Quiet},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
	}
	<-w.Run(begin, begin, begin, begin)
	runTool(t, "sync", "--file-system", disk.dir)

	write := powerloss.Step{Op: powerloss.Write, Topic: powerloss.Flushed}
	abortFirst := powerloss.Script{{Op: powerloss.Abort}, write, {Op: powerloss.Commit}}
	commitFirst := powerloss.Script{{Op: powerloss.Commit}, write, {Op: powerloss.Abort}}
	<-w.Run(abortFirst, commitFirst, abortFirst, commitFirst)
	w.Finish()

	if err := b.Kill(); err != nil {
		t.Fatal(err)
	}
	disk.losePower(t)
	w.PowerLost(0)
	start(t, o)
	w.Finish()
	<-w.Run(abortFirst, commitFirst, abortFirst, commitFirst)
	w.Finish()
}

// TestPowerLossDurable cuts the power of a node with --durable in the middle of a random workload. Nothing that was
// acknowledged may be lost.
func TestPowerLossDurable(t *testing.T) {
	first := *seed
	if first == 0 {
		first = rand.Uint64()
	}
	if !rerun(t, syscall.CLONE_NEWNS, fmt.Sprint("-seed=", first), fmt.Sprint("-power.cuts=", *powerCuts)) {
		return
	}
	t.Logf("repeat with -seed %d", first)
	random := rand.New(rand.NewPCG(first, 0))
	disk := newLoopDisk(t)
	dataDir := filepath.Join(disk.dir, "data")
	o := options(t, dataDir, "--durable",
		"--override", "offsets.topic.num.partitions=1",
		"--override", "share.coordinator.state.topic.num.partitions=1",
		"--override", "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
		"--override", "log.cleaner.backoff.ms=1000")
	b := start(t, o)
	w := powerloss.Start(t, powerloss.Options{
		Addrs: []string{b.Addr()}, Dial: new(net.Dialer).DialContext,
		ReplicationFactor: 1, SegmentBytes: 4000, TransactionTimeout: time.Second, Durable: true, ShareGroup: true,
		Producers: []powerloss.Protocol{powerloss.TV1, powerloss.TV2, powerloss.Idempotent, powerloss.Idempotent},
	})
	const records = 60 // a third of what the steady script writes
	steady := slices.Repeat(powerloss.Script{
		{Op: powerloss.Write, Topic: powerloss.Quiet},
		{Op: powerloss.Write, Topic: powerloss.Rolling},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
	}, records)
	replays := 0
	for cut := range *powerCuts {
		cutAt := w.Sent() + records + random.IntN(2*records)
		done := w.Run(
			withoutDelays(powerloss.RandomScript(random, records)), withoutDelays(powerloss.RandomScript(random, records)),
			withoutDelays(powerloss.AdminScript(random, 3, nil)), steady)
		wait.Until(t, "the producers have sent enough", func() bool { return w.Sent() >= cutAt })
		if err := b.Kill(); err != nil {
			t.Fatal(err)
		}
		disk.losePower(t)
		journals, err := filepath.Glob(filepath.Join(dataDir, "journal-*"))
		if err != nil {
			t.Fatal(err)
		}
		replays += len(journals)
		w.Logf("power loss %d", cut+1)
		b = start(t, o)
		<-done
		w.Finish()
	}
	if replays == 0 {
		t.Error("no power loss has left a journal")
	}
}

func withoutDelays(script powerloss.Script) powerloss.Script {
	for i := range script {
		script[i].Delay = 0
	}
	return script
}

// loopDisk is a file system in a file. This image lacks what the kernel has not written back.
type loopDisk struct{ image, dir string }

func newLoopDisk(t *testing.T) *loopDisk {
	d := &loopDisk{image: filepath.Join(t.TempDir(), "image"), dir: t.TempDir()}
	runTool(t, "mount", "--make-rprivate", "/")
	runTool(t, "mkfs.ext4", "-q", "-E", "lazy_journal_init=1", d.image, "2G")
	d.mount(t)
	t.Cleanup(func() { _ = syscall.Unmount(d.dir, syscall.MNT_DETACH) })
	return d
}

// mount turns off ext4's periodic writes, which could change the image while it is copied.
func (d *loopDisk) mount(t *testing.T) {
	runTool(t, "mount", "-n", "-o", "loop,noatime,noinit_itable,commit=600", d.image, d.dir)
}

// losePower continues with a copy of the image from before the unmount, which writes the page cache back.
func (d *loopDisk) losePower(t *testing.T) {
	survivor := d.image + ".next"
	runTool(t, "cp", "--sparse=always", d.image, survivor)
	runTool(t, "umount", "-n", d.dir)
	if err := os.Rename(survivor, d.image); err != nil {
		t.Fatal(err)
	}
	d.mount(t)
}

func runTool(t *testing.T, name string, args ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
}
