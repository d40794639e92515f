package logstore

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"blumfeld/logstore/vfs"
)

// openSummarizing opens a directory that writes summaries, and syncs the volume at each Close.
func openSummarizing(t testing.TB, fsys vfs.FS) (*Dir, error) {
	d, err := OpenDir(fsys, "/data", DirOptions{NodeID: 1, Now: (&clock{startMs}).now, Manual: true, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err == nil {
		d.RecordSizes()
		d.UseFormat5()
		d.volumeSyncThreshold = 1
	}
	return d, err
}

func sure[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// stoppedLog returns the files of a log with n records after a clean stop. 3 records stay in a bare segment, and 40 need several segments.
func stoppedLog(t *testing.T, n int) *vfs.Mem {
	mem := vfs.NewMem((&clock{startMs}).now)
	d := sure(openSummarizing(t, mem))
	l := openTestLog(t, d, sleepConfig())
	for i := range n {
		sure(l.AppendAsLeader(records(1, startMs, fmt.Sprint(i)), int32(i/2)))
	}
	l.SetHighWatermark(int64(n))
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	return mem
}

func sleepConfig() Config {
	cfg := smallConfig()
	cfg.IndexIntervalBytes, cfg.Compact, cfg.MinCleanableRatio = 300, true, 1
	return cfg
}

func lastSegmentOf(mem *vfs.Mem) (name string) {
	for _, e := range sure(mem.ReadDir("/data/t-0")) {
		if strings.HasSuffix(e.Name, logSuffix) {
			name = path.Join("/data/t-0", e.Name)
		}
	}
	return name
}

// An idle log is listed, opened, elected, asked for records and closed without a write, and without any open of its files.
func TestIdleLogSleeps(t *testing.T) {
	for _, n := range []int{0, 3, 40} {
		d := sure(openSummarizing(t, vfs.Inject(stoppedLog(t, n), func(op vfs.Op) error {
			if op.Mutates() || strings.Contains(op.Path, "t-0") && op.Kind != vfs.OpStat {
				t.Errorf("%d records: %s of %s", n, op.Kind, op.Path)
			}
			return nil
		})))
		if found := d.Logs(); len(found) != 1 || found[0].TopicID != testTopicID {
			t.Errorf("%d records: the directory lists %v", n, found)
		}
		l := sure(d.OpenWhole("t", 0, testTopicID, sleepConfig()))
		end := int64(n)
		if got := l.Offsets(); got != (Offsets{0, end, end, end}) || (l.Size() == 0) != (n == 0) {
			t.Errorf("%d records: the log has the offsets %+v and %d bytes", n, got, l.Size())
		}
		l.Prove(math.MaxInt64)
		l.ExpireProducers(startMs)
		NewCleaner(d.logger).CleanDirtiest(t.Context(), []*Log{l}, unlimitedCleaner)
		err := errors.Join(l.AssignEpochStart(100, end), l.TruncateTo(end), errOf(l.Read(end, end, 100, true)), errOf(l.Retain(startMs)),
			errOf(l.Trim(startMs)), l.Flush(), d.Checkpoint(), d.Close())
		if err != nil {
			t.Errorf("%d records: %v", n, err)
		}
	}
}

// A summary hides no change of the files: the log has the same state or the same error as without it.
func TestSummaryHidesNoLoss(t *testing.T) {
	write := func(mem *vfs.Mem, name string, p []byte, at int64) error {
		return errOf(sure(mem.Create(name)).WriteAt(p, at))
	}
	changes := map[string]func(*vfs.Mem) error{
		"last segment removed":  func(m *vfs.Mem) error { return m.Remove(lastSegmentOf(m)) },
		"first segment removed": func(m *vfs.Mem) error { return m.Remove(fileName("/data/t-0", 0, logSuffix)) },
		"truncated":             func(m *vfs.Mem) error { return sure(m.Open(lastSegmentOf(m))).Truncate(10) },
		"overwritten": func(m *vfs.Mem) error {
			return write(m, lastSegmentOf(m), make([]byte, sure(m.Stat(lastSegmentOf(m))).Size), 0)
		},
		"new segment":      func(m *vfs.Mem) error { return errOf(m.Create(fileName("/data/t-0", 1000, logSuffix))) },
		"topic id removed": func(m *vfs.Mem) error { return m.Remove("/data/t-0/" + partitionMetadataFile) },
		"other topic id": func(m *vfs.Mem) error {
			return write(m, "/data/t-0/"+partitionMetadataFile, formatPartitionMetadata(uuid{9}), 0)
		},
		"damaged manifest": func(m *vfs.Mem) error { return write(m, "/data/"+manifestFile, []byte{0xff}, 30) },
	}
	for name, change := range changes {
		for _, n := range []int{3, 40} {
			mem := stoppedLog(t, n)
			if err := change(mem); err != nil {
				t.Fatal(err)
			}
			without := mem.Clone()
			if err := touchFolder(without); err != nil {
				t.Fatal(err)
			}
			open := func(mem *vfs.Mem) string {
				d := sure(openSummarizing(t, mem))
				defer d.Close()
				found := d.Logs()
				l, err := d.OpenWhole("t", 0, testTopicID, sleepConfig())
				if err != nil {
					return fmt.Sprint(found, err)
				}
				return fmt.Sprint(found, l.Offsets(), l.Size(), l.Asleep())
			}
			if got, want := open(mem), open(without); got != want {
				t.Errorf("%s, %d records: got %s, want %s", name, n, got, want)
			}
		}
	}
}

// A log that loses records while it sleeps never serves. Other logs work, and the next start reports the loss.
func TestLossInSleep(t *testing.T) {
	for _, n := range []int{3, 40} {
		mem := stoppedLog(t, n)
		d := sure(openSummarizing(t, mem))
		l := sure(d.OpenWhole("t", 0, testTopicID, sleepConfig()))
		last := lastSegmentOf(mem)
		sure(sure(mem.Open(last)).WriteAt(make([]byte, sure(mem.Stat(last)).Size), 0))
		var told *Log
		d.opts.Damaged = func(l *Log) { told = l }
		_, err := l.AppendAsLeader(records(1, startMs, "v"), 100)
		if _, short := errors.AsType[*Shortfall](err); !short || l.Damage() == nil || told != l {
			t.Errorf("%d records: the append returned %v, and Damage %v; want a Shortfall that is reported", n, err, l.Damage())
		}
		sure(sure(d.Open("other", 0, uuid{9}, sleepConfig())).AppendAsLeader(records(1, startMs, "v"), 0))
		must(t, d.Close())
		d = sure(openSummarizing(t, mem))
		if _, short := errors.AsType[*Shortfall](errOf(d.OpenWhole("t", 0, testTopicID, sleepConfig()))); !short {
			t.Errorf("%d records: the next start finds no loss", n)
		}
		d.Close()
	}
}

// A wrong index is no loss.
func TestWakeRepairsIndex(t *testing.T) {
	mem := stoppedLog(t, 40)
	d := sure(openSummarizing(t, mem))
	defer d.Close()
	l := sure(d.OpenWhole("t", 0, testTopicID, sleepConfig()))
	sure(sure(mem.Open(strings.TrimSuffix(lastSegmentOf(mem), logSuffix)+indexSuffix)).WriteAt(slices.Repeat([]byte{0x7f}, 64), 0))
	if got := values(t, l, 0); len(got) != 40 {
		t.Errorf("the log has the records %v, want 40", got)
	}
}

func TestConcurrentWake(t *testing.T) {
	d := sure(openSummarizing(t, stoppedLog(t, 40)))
	defer d.Close()
	l := openTestLog(t, d, sleepConfig())
	var running sync.WaitGroup
	for _, do := range []func() error{
		func() error { return errOf(l.AppendAsLeader(records(1, startMs, "v"), 100)) },
		func() error { return errOf(l.ReadableBytes(0, 40)) },
		func() error { return errOf(l.Retain(startMs)) },
		func() error { l.ExpireProducers(startMs); l.Producers(); return nil },
		d.Checkpoint,
	} {
		running.Go(func() {
			if err := do(); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	if got := values(t, l, 0); len(got) != 41 {
		t.Errorf("the log has the records %v, want 41", got)
	}
}

// The number of syncs at a stop does not grow with the number of logs.
func TestManyLogsShareSyncs(t *testing.T) {
	mem, syncs := vfs.NewMem(nil), 0
	d := openTestDirManual(t, vfs.Inject(mem, func(op vfs.Op) error {
		if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
			syncs++
		}
		return nil
	}), &clock{startMs})
	d.RecordSizes()
	for p := range int32(volumeSyncThreshold) {
		sure(sure(d.Open("t", p, testTopicID, sleepConfig())).AppendAsLeader(records(1, startMs, "v"), 0))
	}
	syncs = 0
	if err := d.Close(); err != nil || syncs > 20 {
		t.Fatalf("Close returned %v after %d syncs", err, syncs)
	}
	d = sure(openSummarizing(t, mem.CrashClone(rand.New(rand.NewPCG(1, 1)))))
	defer d.Close()
	for p := range int32(volumeSyncThreshold) {
		if l := sure(d.OpenWhole("t", p, testTopicID, sleepConfig())); !l.Asleep() || len(values(t, l, 0)) != 1 {
			t.Fatalf("partition %d does not sleep, or lacks its record", p)
		}
	}
}

// A summary has no transactions, so a log gets none while a marker is not replicated.
func TestNoSummaryBeforeMarkerIsReplicated(t *testing.T) {
	mem := vfs.NewMem((&clock{startMs}).now)
	d := sure(openSummarizing(t, mem))
	l := openTestLog(t, d, sleepConfig())
	appendTxn(t, l, 1, 0, "v", 0)
	sure(l.AppendMarker(Marker{ProducerID: 1, Commit: true}, 0))
	l.SetHighWatermark(1)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = sure(openSummarizing(t, mem))
	defer d.Close()
	if got := openTestLog(t, d, sleepConfig()).Offsets(); got != (Offsets{0, 0, 1, 2}) {
		t.Errorf("the log has the offsets %+v, want the last stable offset 0", got)
	}
}

// A stop reads the topic id of a log only if its file was changed, and then the summary does not hide the change.
func TestStopChecksTopicID(t *testing.T) {
	const file = "/data/t-0/" + partitionMetadataFile
	for _, created := range []bool{false, true} {
		for _, id := range []uuid{{}, testTopicID, {9}} { // zero: the file stays
			mem, opens := vfs.NewMem((&clock{startMs}).now), 0
			if !created {
				mem = stoppedLog(t, 3)
			}
			d := sure(openSummarizing(t, vfs.Inject(mem, func(op vfs.Op) error {
				if op.Path == file && op.Kind == vfs.OpOpen {
					opens++
				}
				return nil
			})))
			sure(openTestLog(t, d, sleepConfig()).AppendAsLeader(records(1, startMs, "v"), 5))
			if id != (uuid{}) {
				sure(sure(mem.Open(file)).WriteAt(formatPartitionMetadata(id), 0))
			}
			opens = 0
			if err := d.Close(); err != nil || (opens == 0) != (id == uuid{}) {
				t.Errorf("created %t, id %s: Close returned %v, and opened the file %d times", created, id, err, opens)
			}
			d = sure(openSummarizing(t, mem))
			if sleeps := d.entry(topicPartition{"t", 0}).Fingerprint != 0; sleeps == (id == uuid{9}) {
				t.Errorf("created %t, id %s: the log has a summary: %t", created, id, sleeps)
			}
			d.Close()
		}
	}
}

// A log without a readable file of its leader epochs learns them from its batches. A small log gets no such file at a stop.
func TestEpochsWithoutFile(t *testing.T) {
	const file = "/data/t-0/" + leaderEpochFile
	for _, c := range []struct {
		name    string
		records int
		change  func(*vfs.Mem) error
	}{
		{"small log", 3, func(m *vfs.Mem) error {
			if _, err := m.Stat(file); err == nil {
				return errors.New("the file exists")
			}
			return nil
		}},
		{"removed", 40, func(m *vfs.Mem) error { return m.Remove(file) }},
		{"unreadable", 40, func(m *vfs.Mem) error { return errOf(sure(m.Open(file)).WriteAt([]byte("x"), 0)) }},
	} {
		for _, killed := range []bool{false, true} {
			mem := stoppedLog(t, c.records)
			err := errors.Join(c.change(mem), touchFolder(mem))
			if killed {
				err = errors.Join(err, mem.Remove("/data/"+cleanShutdownFile))
			}
			if err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
			d := sure(openSummarizing(t, mem))
			l := sure(d.OpenWhole("t", 0, testTopicID, sleepConfig()))
			for offset := range int64(c.records) {
				if got, ok := l.EpochAt(offset); !ok || int64(got) != offset/2 {
					t.Errorf("%s, killed %v: offset %d has the epoch %d (known: %v), want %d", c.name, killed, offset, got, ok, offset/2)
				}
			}
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

// The batches of deleted records bring back no epoch that the summary has forgotten.
func TestEpochOfDeletedRecords(t *testing.T) {
	mem := stoppedLog(t, 2)
	d := sure(openSummarizing(t, mem))
	must(t, errors.Join(errOf(openTestLog(t, d, smallConfig()).DeleteRecordsBefore(2)), d.Close(), touchFolder(mem)))
	d = sure(openSummarizing(t, mem))
	defer d.Close()
	if epoch, ok := openTestLog(t, d, smallConfig()).LatestEpoch(); ok {
		t.Errorf("a log without records has the epoch %d", epoch)
	}
}

// touchFolder makes the next start load the log.
func touchFolder(mem *vfs.Mem) error {
	return errors.Join(mem.Mkdir("/data/t-0/x"), mem.Remove("/data/t-0/x"))
}

// The id that Logs has read stands only for the first load, also if that load creates the folder.
func TestWakeAfterOpenFoundChecksTopicID(t *testing.T) {
	mem := vfs.NewMem(nil)
	d := sure(openSummarizing(t, mem))
	defer d.Close()
	l := sure(d.OpenFound(FoundLog{Topic: "t", TopicID: testTopicID}, sleepConfig()))
	appendValues(l, 1)
	for range 3 {
		d.SleepIdle()
		must(t, d.Checkpoint())
	}
	if !l.Asleep() {
		t.Fatal("the idle log stays awake")
	}
	must(t, d.writeFile(l.file(partitionMetadataFile), formatPartitionMetadata(uuid{9})))
	if _, short := errors.AsType[*Shortfall](errOf(l.AppendAsLeader(records(1, startMs, "v"), 0))); !short {
		t.Error("the log takes records into the folder of another topic")
	}
}
