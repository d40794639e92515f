package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"blumfeld/logstore/internal/journal"
	"blumfeld/logstore/vfs"
)

// journalFixture is a log directory with a journal, whose background jobs run only on request.
type journalFixture struct {
	t   *testing.T
	clk *clock
	mem *vfs.Mem
	dir *Dir
	cfg Config

	mu     sync.Mutex
	syncs  []string           // paths of the synced files and directories
	inject func(vfs.Op) error // may be nil
}

func newJournalFixture(t *testing.T) *journalFixture {
	f := &journalFixture{t: t, clk: &clock{startMs}, cfg: DefaultConfig()}
	f.cfg.FlushMessages = 1
	f.cfg.FileDeleteDelayMs = 0
	must(t, f.open(vfs.NewMem(f.clk.now)))
	return f
}

func (f *journalFixture) open(mem *vfs.Mem) error {
	d, err := OpenDir(vfs.Inject(mem, f.observe), "/data", DirOptions{NodeID: 1, Now: f.clk.now, Manual: true})
	if err != nil {
		return err
	}
	f.t.Cleanup(func() { d.Close() })
	d.UseJournal()
	f.mem, f.dir = mem, withSmallMappings(d)
	return nil
}

func (f *journalFixture) observe(op vfs.Op) error {
	f.mu.Lock()
	if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
		f.syncs = append(f.syncs, op.Path)
	}
	inject := f.inject
	f.mu.Unlock()
	if inject == nil {
		return nil
	}
	return inject(op)
}

func (f *journalFixture) log(partition int32) *Log {
	return sure(f.dir.Open("t", partition, testTopicID, f.cfg))
}

// append returns once the values are durable, each in a batch of its own.
func (f *journalFixture) append(l *Log, epoch int32, values ...string) {
	f.t.Helper()
	for _, v := range values {
		must(f.t, errOf(l.AppendAsLeader(records(1, f.clk.ms, v), epoch)))
	}
}

func (f *journalFixture) journalFiles() (paths []string) {
	for _, e := range sure(f.mem.ReadDir("/data")) {
		if _, ok := journal.ParseFileName(e.Name); ok {
			paths = append(paths, "/data/"+e.Name)
		}
	}
	return paths
}

// afterPowerLoss checks the values of a partition after each of several power losses.
func (f *journalFixture) afterPowerLoss(partition int32, want ...string) {
	f.t.Helper()
	for seed := range uint64(20) {
		after := &journalFixture{t: f.t, clk: f.clk, cfg: f.cfg}
		must(f.t, after.open(f.mem.CrashClone(rand.New(rand.NewPCG(seed, 0)))))
		l := sure(after.dir.OpenWhole("t", partition, testTopicID, f.cfg))
		if got := values(f.t, l, l.Offsets().LogStart); !slices.Equal(got, want) {
			f.t.Fatalf("after power loss %d, partition %d has %q, want %q", seed, partition, got, want)
		}
		if files := after.journalFiles(); len(files) > 0 {
			f.t.Fatalf("replay left %v", files)
		}
	}
}

func isJournal(path string) bool { return strings.Contains(path, "/journal-") }

func TestOneSyncForManyLogs(t *testing.T) {
	f := newJournalFixture(t)
	var requests []SyncRequest
	for p := range int32(40) {
		l := f.log(p)
		f.append(l, 1, "flushed", "journaled")
		info := sure(l.WriteAsLeader(records(1, startMs, "together"), 1, Verification{}))
		requests = append(requests, SyncRequest{Log: l, End: info.LastOffset + 1})
	}
	f.syncs = nil
	SyncAll(requests)
	if len(f.syncs) != 1 || !isJournal(f.syncs[0]) {
		t.Errorf("synced %v, want only the journal", f.syncs)
	}
	for _, r := range requests {
		if _, awaits := r.Log.AwaitsFlush(r.End); r.Err != nil || awaits {
			t.Errorf("partition %d: error %v, awaits a flush: %t", r.Log.Partition(), r.Err, awaits)
		}
	}
	f.afterPowerLoss(39, "flushed", "journaled", "together")
}

// A connection waits for one request at a time, although it has already appended the batches of the later ones.
func TestPipelinedWritesShareSync(t *testing.T) {
	f := newJournalFixture(t)
	logs := []*Log{f.log(0), f.log(1), f.log(2)}
	for _, l := range logs {
		f.append(l, 1, "flushed", "journaled")
	}
	for _, l := range logs {
		sure(l.WriteAsLeader(records(1, startMs, "pipelined"), 1, Verification{}))
	}
	f.syncs = nil
	for _, l := range logs {
		must(t, l.Flush())
	}
	if len(f.syncs) != 1 {
		t.Errorf("synced %v, want one sync", f.syncs)
	}
	f.afterPowerLoss(2, "flushed", "journaled", "pipelined")
}

func TestQueuedLogIsUnloaded(t *testing.T) {
	f := newJournalFixture(t)
	idle := f.log(0)
	f.append(idle, 1, "a")
	sure(idle.WriteAsLeader(records(1, startMs, "queued"), 1, Verification{}))
	idle.SetHighWatermark(2)
	for range 5 {
		f.clk.ms += idleInterval.Milliseconds()
		f.dir.SleepIdle()
	}
	if !idle.Asleep() {
		t.Fatal("the log is still loaded")
	}
	f.append(f.log(1), 1, "x", "y")
	f.append(idle, 1, "b", "c")
	f.afterPowerLoss(0, "a", "queued", "b", "c")
}

// A power loss can undo a killed broker's deletion of a segment. Its offsets must not be reused.
func TestReplayAfterUnsyncedRetention(t *testing.T) {
	f := newJournalFixture(t)
	f.cfg.RetentionMs = 1
	l := f.log(0)
	f.append(l, 1, "a", "b", "c")
	l.SetHighWatermark(3)
	if deleted := sure(l.Retain(f.clk.ms + 1000)); deleted != 1 {
		t.Fatalf("retention deleted %d segments, want 1", deleted)
	}
	replayed := f.mem.CloneUnsynced()
	must(t, f.open(replayed))
	for seed := range uint64(50) {
		must(t, f.open(replayed.CrashClone(rand.New(rand.NewPCG(seed, 0)))))
		if end := f.log(0).Offsets().LogEnd; end != 3 {
			t.Fatalf("after power loss %d, the log ends at offset %d, want 3", seed, end)
		}
	}
}

func TestJournalExistsOnlyWhileUsed(t *testing.T) {
	for name, end := range map[string]func(*journalFixture){
		"clean stop": func(f *journalFixture) { must(t, f.dir.Close()) },
		"idle": func(f *journalFixture) {
			f.clk.ms += f.dir.journal.limits.checkpointMs
			f.dir.RunJobs()
		},
	} {
		f := newJournalFixture(t)
		f.append(f.log(0), 1, "a", "b")
		if len(f.journalFiles()) != 1 {
			t.Fatalf("%s: the journal has the files %v", name, f.journalFiles())
		}
		end(f)
		if files := f.journalFiles(); len(files) > 0 {
			t.Errorf("%s: %v remains", name, files)
		}
		f.afterPowerLoss(0, "a", "b")
	}
}

func TestNoJournalWithoutNeedOrFormat(t *testing.T) {
	for name, prepare := range map[string]func(*journalFixture){
		"default topic": func(f *journalFixture) { f.cfg = DefaultConfig() },
		"older format":  func(f *journalFixture) { f.dir.journal.enabled.Store(false) },
	} {
		f := newJournalFixture(t)
		prepare(f)
		l := f.log(0)
		for _, v := range []string{"a", "b"} {
			f.append(l, 1, v)
			must(t, l.Flush())
		}
		if files := f.journalFiles(); len(files) > 0 {
			t.Errorf("%s: found %v", name, files)
		}
		f.afterPowerLoss(0, "a", "b")
	}
}

func TestJournalIsBounded(t *testing.T) {
	f := newJournalFixture(t)
	f.dir.journal.limits = journalLimits{checkpointBytes: 1000, checkpointMs: 30_000, maxBytes: 2000}
	l := f.log(0)
	var want []string
	reused := false
	for i := range 300 {
		want = append(want, fmt.Sprint(i))
		f.append(l, 1, want[i])
		if i > 100 { // before that, checkpoints are late
			f.inject = f.appendDuringFlush(f.log(1))
			f.dir.RunJobs()
			f.inject = nil
		}
		j := &f.dir.journal
		reused = reused || j.spare != nil
		if len(f.journalFiles()) > 2 || (j.active != nil && j.active.end > 2200) {
			t.Fatalf("after %d appends the journal has the files %v, and the active one is %+v", i, f.journalFiles(), j.active)
		}
	}
	if !reused {
		t.Error("no file was reused")
	}
	f.afterPowerLoss(0, want...)
}

// appendDuringFlush keeps the journal busy while a checkpoint flushes partition 0.
func (f *journalFixture) appendDuringFlush(l *Log) func(vfs.Op) error {
	return func(op vfs.Op) error {
		if op.Kind == vfs.OpSync && strings.Contains(op.Path, "/t-0/") {
			f.append(l, 1, "busy")
		}
		return nil
	}
}

func TestReplayRestoresNothingThatWasRemoved(t *testing.T) {
	const first = "the first batch, which is flushed"
	const longest = first + ", and more, so that the compacted segment overlaps the journal's writes"
	for name, c := range map[string]struct {
		change func(f *journalFixture, l *Log)
		want   []string
	}{
		"truncation": {func(f *journalFixture, l *Log) {
			must(t, l.TruncateTo(2))
			f.append(l, 1, "new")
		}, []string{first, "old 1", "new"}},
		"full truncation": {func(f *journalFixture, l *Log) {
			must(t, l.TruncateFullyAndStartAt(0))
			f.append(l, 1, first, "new")
		}, []string{first, "new"}},
		"deletion": {func(f *journalFixture, l *Log) {
			must(t, f.dir.Delete(l))
			f.append(f.log(0), 1, first)
		}, []string{first}},
		"stray": {func(f *journalFixture, l *Log) {
			must(t, f.dir.CloseAsStray(l))
			f.append(f.log(0), 1, first)
		}, []string{first}},
		"DeleteRecords": {func(f *journalFixture, l *Log) {
			l.SetHighWatermark(4)
			sure(l.DeleteRecordsBefore(3))
			must(t, l.SaveStart())
		}, []string{"old 3"}},
		"compaction, and a lost manifest": {func(f *journalFixture, l *Log) {
			f.cfg.Compact, f.cfg.MinCleanableRatio = true, 0
			l.SetConfig(f.cfg)
			f.append(l, 1, longest)
			sure(l.Roll(f.clk.ms))
			l.SetHighWatermark(5)
			sure(NewCleaner(l.logger()).Clean(t.Context(), l, CleanerConfig{
				DedupeBufferBytes: 1 << 10, LoadFactor: 1, IOBufferBytes: 1 << 10, MaxBytesPerSecond: math.MaxFloat64,
			}))
			must(t, errors.Join(f.mem.Remove("/data/"+manifestFile), f.mem.SyncDir("/data")))
			must(t, errors.Join(f.mem.RemoveAll("/data/recovery-point-offset-checkpoint"), f.mem.SyncDir("/data")))
		}, []string{longest}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newJournalFixture(t)
			l := f.log(0)
			f.append(l, 1, first, "old 1", "old 2", "old 3")
			c.change(f, l)
			f.afterPowerLoss(0, c.want...)
		})
	}
}

// Replay skips strays, which may have the only copy of their records.
func TestStrayKeepsJournaledRecords(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	f.append(l, 1, "a", "b")
	must(t, f.dir.CloseAsStray(l))
	if point := l.flusher.recoveryPoint.Load(); point != 2 {
		t.Errorf("the stray is flushed up to offset %d, want 2", point)
	}
}

func TestReplaySurvivesPowerLoss(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	f.append(l, 1, "a", "b", "truncated")
	must(t, l.TruncateTo(2))
	f.append(l, 1, "c", "d")
	for seed := range uint64(5) {
		replaying := &journalFixture{t: t, clk: f.clk, cfg: f.cfg}
		replaying.mem = f.mem.CrashClone(rand.New(rand.NewPCG(seed, 0)))
		replaying.inject = func(op vfs.Op) error {
			if op.Mutates() {
				replaying.afterPowerLoss(0, "a", "b", "c", "d")
			}
			return nil
		}
		must(t, replaying.open(replaying.mem))
		replaying.inject = nil
		replaying.afterPowerLoss(0, "a", "b", "c", "d")
	}
}

// moveLog moves partition 0 as an operator would.
func moveLog(t *testing.T, mem *vfs.Mem, from, to string) {
	must(t, mem.MkdirAll(to+"/t-0"))
	for _, e := range sure(mem.ReadDir(from + "/t-0")) {
		contents := sure(vfs.ReadFile(mem, from+"/t-0/"+e.Name, 1<<20))
		must(t, vfs.WriteFileAtomic(mem, to+"/t-0", to+"/t-0/"+e.Name, contents))
	}
	must(t, mem.RemoveAll(from+"/t-0"))
}

// startWith opens log directories as a broker does. The function stop closes them.
func startWith(t *testing.T, mem *vfs.Mem, paths ...string) (dirs []*Dir, stop func()) {
	for _, path := range paths {
		dirs = append(dirs, sure(OpenDir(mem, path, DirOptions{Manual: true, NodeID: 1})))
	}
	AdoptMoved(dirs)
	return dirs, func() {
		for _, d := range dirs {
			must(t, d.Close())
		}
	}
}

func keptFiles(mem *vfs.Mem) []string { return filesWithSuffix(mem, unreplayedSuffix) }

func filesWithSuffix(mem *vfs.Mem, suffix string) (names []string) {
	for _, e := range sure(mem.ReadDir("/data")) {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, e.Name)
		}
	}
	return names
}

func wantShortfall(t *testing.T, d *Dir) {
	t.Helper()
	_, err := d.OpenWhole("t", 0, testTopicID, DefaultConfig())
	_, isShortfall := errors.AsType[*Shortfall](err)
	if _, end := d.Flushed("t", 0); !isShortfall || end != 3 {
		t.Fatalf("OpenWhole returned %v, and the log is durable up to %d; want a shortfall before offset 3", err, end)
	}
}

// A log that is away during the first startup after a power loss still gets its records later.
func TestMovedLogIsReplayed(t *testing.T) {
	runWithoutLog := func(mem *vfs.Mem) {
		for range 2 {
			_, stop := startWith(t, mem, "/data")
			stop()
		}
	}
	for name, c := range map[string]struct {
		before func(*vfs.Mem)
		dirs   []string // the first has the log
	}{
		"at once":             {func(*vfs.Mem) {}, []string{"/other", "/data"}},
		"target listed later": {runWithoutLog, []string{"/other", "/data"}},
		"moved back": {func(mem *vfs.Mem) {
			runWithoutLog(mem)
			moveLog(t, mem, "/other", "/data")
		}, []string{"/data"}},
		"mounted later": {func(mem *vfs.Mem) {
			must(t, mem.Mkdir("/data/t-0"))
			for range 2 {
				dirs, stop := startWith(t, mem, "/data")
				wantShortfall(t, dirs[0])
				stop()
			}
			moveLog(t, mem, "/other", "/data")
		}, []string{"/data"}},
	} {
		f := newJournalFixture(t)
		l := f.log(0)
		must(t, f.dir.Checkpoint()) // the manifest lists no flushed record
		f.append(l, 1, "a", "b", "c")
		for seed := range uint64(20) {
			mem := f.mem.CrashClone(rand.New(rand.NewPCG(seed, 0)))
			moveLog(t, mem, "/data", "/other")
			c.before(mem)
			dirs, stop := startWith(t, mem, c.dirs...)
			got := values(t, sure(dirs[0].OpenWhole("t", 0, testTopicID, f.cfg)), 0)
			if !slices.Equal(got, []string{"a", "b", "c"}) || len(keptFiles(mem)) > 0 {
				t.Fatalf("%s: after power loss %d, the log has %q, and %v remains", name, seed, got, keptFiles(mem))
			}
			stop()
		}
	}
}

func TestUnreplayedWritesAreDropped(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *journalFixture)
		want   []string
	}{
		"a new log takes the name": {func(f *journalFixture) {
			f.append(sure(f.dir.OpenWhole("t", 0, testTopicID, f.cfg)), 1, "x")
		}, []string{"x"}},
		"the log is forgotten": {func(f *journalFixture) {
			f.dir.Forget("t", 0)
			must(t, f.dir.Checkpoint())
		}, nil},
	} {
		f := newJournalFixture(t)
		f.append(f.log(0), 1, "a", "b")
		must(t, f.dir.Checkpoint())
		mem := f.mem.Clone()
		must(t, mem.RemoveAll("/data/t-0"))
		must(t, f.open(mem))
		if len(keptFiles(mem)) != 1 {
			t.Fatalf("%s: replay kept %v, want one file", name, keptFiles(mem))
		}
		c.change(f)
		must(t, f.open(mem.Clone()))
		if got := values(t, f.log(0), 0); !slices.Equal(got, c.want) || len(keptFiles(f.mem)) > 0 {
			t.Errorf("%s: the log has %q, and %v remains", name, got, keptFiles(f.mem))
		}
	}
}

func TestDeletedLogIsNotKept(t *testing.T) {
	f := newJournalFixture(t)
	f.cfg.FileDeleteDelayMs = 60_000
	l := f.log(0)
	must(t, f.dir.Checkpoint())
	f.append(l, 1, "a", "b")
	must(t, f.dir.Delete(l))
	must(t, f.open(f.mem.Clone()))
	if files := keptFiles(f.mem); len(files) > 0 {
		t.Errorf("replay kept %v", files)
	}
}

// A segment that has lost synced bytes affects only its own log, which an operator can still restore.
func TestReplayIntoShortSegment(t *testing.T) {
	f := newJournalFixture(t)
	l, other := f.log(0), f.log(1)
	must(t, f.dir.Checkpoint())
	name := fileName("/data/t-0", 0, logSuffix)
	f.append(l, 1, "a")
	backup := sure(vfs.ReadFile(f.mem, name, 1<<20))
	f.append(l, 1, "b", "c")
	f.append(other, 1, "x", "y")
	mem := f.mem.Clone()
	must(t, vfs.ReplaceFile(mem, name, nil))
	must(t, f.open(mem))
	wantShortfall(t, f.dir)
	f.afterPowerLoss(1, "x", "y")

	must(t, vfs.WriteFileAtomic(mem, "/data/t-0", name, backup))
	f.afterPowerLoss(0, "a", "b", "c")
}

// Replay must not overwrite what a log has received while the journal was ignored, for example by an older version.
func TestReplayKeepsLaterRecords(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	must(t, f.dir.Checkpoint())
	f.append(l, 1, "a", "b", "lost")
	name := f.journalFiles()[0]
	ignored := sure(vfs.ReadFile(f.mem, name, maxJournalFileBytes))
	must(t, l.TruncateTo(2))
	f.dir.journal.enabled.Store(false)
	f.append(l, 2, "a later record")
	killed := f.mem.Clone()
	must(t, vfs.ReplaceFile(killed, name, ignored))

	must(t, f.open(killed))
	wantShortfall(t, f.dir)
	if got := values(t, f.log(0), 0); !slices.Equal(got, []string{"a", "b", "a later record"}) {
		t.Errorf("after accepting the loss, the log has %q", got)
	}
	if len(filesWithSuffix(killed, straySuffix)) != 1 {
		t.Error("the only copy of the lost record was not kept")
	}
}

// A replay that is interrupted between the removals of two journal files keeps the writes of both.
func TestUnreplayedWritesSurviveInterruption(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	must(t, f.dir.Checkpoint())
	f.append(l, 1, "a")
	flushed := f.mem.Clone()
	f.append(l, 1, "b")
	f.dir.journal.seal(f.dir.journal.active)
	f.append(l, 1, "c")

	replaying := &journalFixture{t: t, clk: f.clk, cfg: f.cfg, mem: f.mem.Clone()}
	must(t, replaying.mem.RemoveAll("/data/t-0"))
	replaying.inject = func(op vfs.Op) error {
		if !op.Mutates() {
			return nil
		}
		after := &journalFixture{t: t, clk: f.clk, cfg: f.cfg}
		must(t, after.open(replaying.mem.Clone()))
		must(t, after.mem.Mkdir("/data/t-0"))
		for _, e := range sure(flushed.ReadDir("/data/t-0")) {
			name := "/data/t-0/" + e.Name
			must(t, vfs.WriteFileAtomic(after.mem, "/data/t-0", name, sure(vfs.ReadFile(flushed, name, 1<<20))))
		}
		must(t, after.mem.SyncDir("/data"))
		after.afterPowerLoss(0, "a", "b", "c")
		return nil
	}
	must(t, replaying.open(replaying.mem))
	replaying.inject = nil
}

func TestOnlyOrdinaryLogsUseJournal(t *testing.T) {
	f := newJournalFixture(t)
	must(t, f.mem.MkdirAll("/elsewhere"))
	must(t, f.mem.Symlink("/elsewhere", "/data/t-0"))
	f.append(f.log(0), 1, "a", "b")

	suspended := f.log(1)
	s := suspended.segments.active()
	must(t, s.rename(func(old string) (string, error) {
		return old + swapSuffix, errOf(f.dir.renameIfExists(old, old+swapSuffix))
	}))
	f.append(suspended, 1, "a", "b")
	if files := f.journalFiles(); len(files) > 0 {
		t.Errorf("found %v", files)
	}
}

func TestCheckpointIsSpreadOut(t *testing.T) {
	f := newJournalFixture(t)
	var logs []*Log
	for p := range int32(3) {
		logs = append(logs, f.log(p))
		f.append(logs[p], 1, "a", "b")
	}
	f.clk.ms += f.dir.journal.limits.checkpointMs
	for step := range logs {
		f.dir.RunJobs()
		for p, l := range logs {
			if flushed := l.flusher.isDurableInFiles(2); flushed != (p <= step) {
				t.Errorf("after step %d, partition %d is flushed: %t", step, p, flushed)
			}
		}
		f.afterPowerLoss(2, "a", "b")
		f.clk.ms += f.dir.journal.limits.checkpointMs / 2 / 3
	}
	if files := f.journalFiles(); len(files) > 0 {
		t.Errorf("%v remains", files)
	}
}

// A log can be deleted and created again between the start of a commit and its write.
func TestCommitRacesWithRecreation(t *testing.T) {
	f := newJournalFixture(t)
	old := f.log(0)
	f.append(old, 1, "old 0")
	f.inject = func(op vfs.Op) error {
		if op.Kind == vfs.OpCreate && isJournal(op.Path) {
			must(t, f.dir.Delete(old))
			f.append(f.log(0), 1, "new 0")
		}
		return nil
	}
	if err := errOf(old.AppendAsLeader(records(1, startMs, "old 1"), 1)); !errors.Is(err, ErrClosed) {
		t.Errorf("the append to the deleted log returned %v", err)
	}
	f.inject = nil
	f.afterPowerLoss(0, "new 0")
}

func TestOpenFailsIfRevocationFails(t *testing.T) {
	f := newJournalFixture(t)
	f.append(f.log(0), 1, "old 0", "old 1")
	must(t, f.dir.Delete(f.log(0)))
	f.inject = func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && isJournal(op.Path) {
			return syscall.ENOSPC
		}
		return nil
	}
	if _, err := f.dir.Open("t", 0, testTopicID, f.cfg); !IsTransient(err) {
		t.Fatalf("Open returned %v, want a transient error", err)
	}
	f.inject = nil
	f.append(f.log(0), 1, "new 0")
	f.afterPowerLoss(0, "new 0")
}

func TestJournalFailures(t *testing.T) {
	for name, c := range map[string]struct {
		kind    vfs.OpKind
		err     error
		offline bool
	}{
		"full disk":      {vfs.OpWrite, &vfs.ShortWrite{N: 50, Err: syscall.ENOSPC}, false},
		"no descriptors": {vfs.OpCreate, syscall.EMFILE, false},
		"write error":    {vfs.OpWrite, syscall.EIO, true},
		"failed sync":    {vfs.OpSync, syscall.ENOSPC, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newJournalFixture(t)
			l := f.log(0)
			f.append(l, 1, "a")
			f.inject = func(op vfs.Op) error {
				if op.Kind == c.kind && isJournal(op.Path) {
					return c.err
				}
				return nil
			}
			_, err := l.AppendAsLeader(records(1, startMs, "b"), 1)
			if errors.Is(err, ErrOffline) != c.offline || l.IsFlushed(2) == c.offline {
				t.Fatalf("the append returned %v; durable: %t", err, l.IsFlushed(2))
			}
			if !c.offline {
				f.inject = nil
				f.append(l, 1, "c")
				f.afterPowerLoss(0, "a", "b", "c")
			}
		})
	}
}

func TestCorruptJournalIsRejected(t *testing.T) {
	f := newJournalFixture(t)
	f.append(f.log(0), 1, "a", "b", "c")
	name, killed := f.journalFiles()[0], f.mem.Clone()
	sure(sure(killed.Open(name)).WriteAt([]byte("corrupt"), 40))
	if err := f.open(killed); !errors.Is(err, journal.ErrCorrupt) || !strings.Contains(err.Error(), name) {
		t.Fatalf("OpenDir returned %v, want the cause and the remedy", err)
	}
	must(t, killed.Remove(name))
	must(t, f.open(killed))
	sure(killed.Stat("/data/" + CorruptJournalFile))
	if got := values(t, f.log(0), 0); len(got) != 3 {
		t.Errorf("without the journal, the log has %q", got)
	}
}

func TestUnreadableJournalIsMarked(t *testing.T) {
	for cause, wantMarker := range map[error]bool{syscall.EIO: true, syscall.ENOMEM: false, fs.ErrPermission: false} {
		f := newJournalFixture(t)
		f.append(f.log(0), 1, "a", "b")
		f.inject = func(op vfs.Op) error {
			if op.Kind == vfs.OpRead && isJournal(op.Path) {
				return cause
			}
			return nil
		}
		killed := f.mem.Clone()
		if err := f.open(killed); !errors.Is(err, cause) {
			t.Fatalf("OpenDir returned %v, want %v", err, cause)
		}
		if _, err := killed.Stat("/data/" + CorruptJournalFile); (err == nil) != wantMarker {
			t.Errorf("after %v, the marker exists: %t", cause, err == nil)
		}
	}
}

// The remedy for one log's corrupt file must not discard the journal of the others.
func TestCorruptUnreplayedFileSparesJournal(t *testing.T) {
	f := newJournalFixture(t)
	f.append(f.log(0), 1, "a", "b")
	corrupt, _ := f.dir.unreplayedFile(topicPartition{"t", 1})
	killed := f.mem.Clone()
	must(t, vfs.ReplaceFile(killed, corrupt, []byte("corrupt")))
	if err := f.open(killed); err == nil || !strings.Contains(err.Error(), "move "+corrupt+" out") {
		t.Errorf("OpenDir returned %v, want advice to move only %s", err, corrupt)
	}
}

// After a failed fsync, Linux can serve bytes from clean pages that never reached the disk.
func TestReplayRewritesCachedBytes(t *testing.T) {
	for _, writeErr := range []error{nil, syscall.ENOSPC} { // a full copy-on-write file system rejects overwrites
		f := newJournalFixture(t)
		f.append(f.log(0), 1, "a", "b")
		rewritten := false
		f.inject = func(op vfs.Op) error {
			if op.Kind != vfs.OpWrite || !strings.HasSuffix(op.Path, logSuffix) {
				return nil
			}
			rewritten = true
			return writeErr
		}
		must(t, f.open(f.mem.Clone()))
		if !rewritten {
			t.Error("replay removed the journal without writing to the segment")
		}
	}
}

// Retention deletes the oldest segments first, so it cannot explain a missing one in the middle.
func TestWritesOfLostSegmentAreKept(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	must(t, f.dir.Checkpoint())
	f.append(l, 1, "a")
	sure(l.Roll(f.clk.ms))
	f.append(l, 1, "b", "c")
	sure(l.Roll(f.clk.ms))
	killed := f.mem.Clone()
	must(t, killed.Remove(fileName("/data/t-0", 1, logSuffix)))
	must(t, f.open(killed))
	wantShortfall(t, f.dir)
}

// A copy in two passes can leave the journal of the first pass next to the files of the second.
func TestStaleJournalIsIgnored(t *testing.T) {
	f := newJournalFixture(t)
	l := f.log(0)
	f.append(l, 1, "a", "truncated")
	name := f.journalFiles()[0]
	stale := sure(vfs.ReadFile(f.mem, name, maxJournalFileBytes))
	must(t, l.TruncateTo(1))
	must(t, f.dir.Close())
	must(t, vfs.WriteFileAtomic(f.mem, "/data", name, stale))
	f.afterPowerLoss(0, "a")

	must(t, f.open(f.mem))
	if len(filesWithSuffix(f.mem, straySuffix)) != 1 {
		t.Error("the journal was not kept, although the clean-shutdown file may be the stale one")
	}
}

// Writers, checkpoints and truncations run concurrently. Each power loss must keep what was acknowledged before it.
func TestJournalConcurrently(t *testing.T) {
	f := newJournalFixture(t)
	f.cfg.SegmentBytes = 2000
	f.dir.journal.limits = journalLimits{checkpointBytes: 3000, checkpointMs: 30_000, maxBytes: 6000}
	var writers sync.WaitGroup
	var jobs sync.Mutex // there is only one worker
	for p := range int32(4) {
		l := f.log(p)
		writers.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(p), 0))
			var want []string
			for i := range 150 {
				if n := len(want); n > 2 && rng.IntN(10) == 0 {
					want = want[:n-2]
					must(t, l.TruncateTo(int64(n-2)))
				}
				want = append(want, fmt.Sprint(i))
				f.append(l, 1, fmt.Sprint(i))
				if jobs.TryLock() {
					f.dir.RunJobs()
					jobs.Unlock()
				}
				if i%50 == 49 {
					f.afterPowerLoss(p, want...)
				}
			}
		})
	}
	writers.Wait()
}
