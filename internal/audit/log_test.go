package audit

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

const dir = "/audit"

func open(t *testing.T, fs vfs.FS, now func() time.Time) *Log {
	l := Open(Options{FS: fs, Dir: dir, Bytes: MinBytes, NodeID: 7, Now: now, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(l.Close)
	return l
}

func deletion(topic string) Event {
	actor := Actor{Principal: "User:admin", Address: "10.0.0.1", Via: Kafka}
	return Event{Action: "delete", ResourceType: "topic", Resource: topic, Result: Success, Actor: actor}
}

func denial(user, topic string) Event {
	actor := Actor{Principal: "User:" + user, Address: "10.0.0.2", Via: Kafka}
	return Event{Action: "read", ResourceType: "topic", Resource: topic, Result: Denied, Actor: actor}
}

// readAll pages through the matching events, and returns them oldest first.
func readAll(t *testing.T, l *Log, q Query) (all []Event) {
	t.Helper()
	for {
		page, err := l.Read(t.Context(), q)
		if err != nil || page.Incomplete != "" {
			t.Fatal(err, page.Incomplete)
		}
		all = append(all, page.Events...)
		if !page.More {
			slices.Reverse(all)
			return all
		}
		q.Before = all[len(all)-1].Time
	}
}

func wantResources(t *testing.T, events []Event, want string) {
	t.Helper()
	var got []string
	for _, e := range events {
		got = append(got, e.Resource)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func total(events []Event) (n int) {
	for _, e := range events {
		n += e.Count
	}
	return n
}

func diskUsage(t *testing.T, fs vfs.FS) (bytes int64) {
	t.Helper()
	entries, err := fs.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		info, err := fs.Stat(dir + "/" + e.Name)
		if err != nil {
			t.Fatal(err)
		}
		bytes += info.Size
	}
	return bytes
}

func TestLineFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem(nil)
		e := deletion("a\n\"b")
		e.Values = map[string]string{"k": "v"}
		open(t, fs, time.Now).Record(e)

		const want = `{"time":"2000-01-01T00:00:00Z","node":7,"action":"delete","resource_type":"topic","resource":"a\n\"b",` +
			`"result":"success","principal":"User:admin","address":"10.0.0.1","via":"kafka","values":{"k":"v"},"count":1}` + "\n"
		if got, err := vfs.ReadFile(fs, dir+"/changes-000001.jsonl", MinBytes); string(got) != want {
			t.Errorf("got %s, %v", got, err)
		}
	})
}

func TestUnusedLogTouchesNoFile(t *testing.T) {
	fs := vfs.Inject(vfs.NewMem(nil), func(op vfs.Op) error {
		t.Errorf("unexpected operation: %v", op)
		return nil
	})
	open(t, fs, time.Now).Close()
}

func TestRecordedChangesSurvivePowerLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		mem := vfs.NewMem(nil)
		var acknowledged []string
		for round := range 40 {
			// Power is lost before a random file operation. The old process continues on a disk that no longer counts.
			var crashed atomic.Pointer[vfs.Mem]
			remaining := random.IntN(60)
			l := open(t, vfs.Inject(mem, func(vfs.Op) error {
				if remaining--; remaining == -1 {
					crashed.Store(mem.CrashClone(random))
				}
				return nil
			}), time.Now)
			for i := 0; ; i++ {
				e := deletion(fmt.Sprint(round, "-", i))
				e.Values = map[string]string{"padding": strings.Repeat("x", 1000)}
				l.Record(e)
				if crashed.Load() != nil {
					break
				}
				acknowledged = append(acknowledged, e.Resource)
			}
			l.Close()
			mem = crashed.Load()
			wait.Pass(time.Second)
		}

		page, err := open(t, mem, time.Now).Read(t.Context(), Query{Limit: MaxLimit})
		if err != nil || len(acknowledged) == 0 {
			t.Fatal(err, acknowledged)
		}
		for _, name := range acknowledged {
			if !slices.ContainsFunc(page.Events, func(e Event) bool { return e.Resource == name }) {
				t.Errorf("%s is lost", name)
			}
		}
	})
}

func TestTornLineIsRemovedAndCorruptLineIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem(nil)
		l := open(t, fs, time.Now)
		appendText := func(text string) {
			const name = dir + "/changes-000001.jsonl"
			old, err := vfs.ReadFile(fs, name, MinBytes)
			if err := errors.Join(err, vfs.ReplaceFile(fs, name, append(old, text...))); err != nil {
				t.Fatal(err)
			}
		}
		l.Record(deletion("a"))
		appendText(`{"time":"` + strings.Repeat("\x00", 2000))
		l.Record(deletion("b"))
		wantResources(t, readAll(t, l, Query{}), "a b")

		appendText("{\n")
		page, err := l.Read(t.Context(), Query{})
		wantResources(t, page.Events, "b a")
		if err != nil || !strings.Contains(page.Incomplete, "line 3 is corrupt") {
			t.Errorf("got %q, %v", page.Incomplete, err)
		}
	})
}

func TestOldestChangesMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem(nil)
		l := open(t, fs, time.Now)
		const n = 30_000 // more than maxPending
		l.RecordAll(func(yield func(Event) bool) {
			for i := 0; i < n && yield(deletion(fmt.Sprint(i))); i++ {
			}
		})

		if used := diskUsage(t, fs); used > MinBytes/2 || used < MinBytes/3 {
			t.Errorf("the changes use %d bytes", used)
		}
		kept := readAll(t, l, Query{Limit: MaxLimit})
		for i, e := range kept {
			if want := fmt.Sprint(n - len(kept) + i); e.Resource != want {
				t.Fatalf("event %d is %+v, want %s", i, e, want)
			}
		}
	})
}

func TestFloodDisplacesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem(nil)
		l := open(t, fs, time.Now)
		l.Record(deletion("orders"))
		purge := deletion("x-repartition")
		purge.Routine = true
		for minute := range 8 {
			for i := range 2 * maxDistinct {
				l.Record(denial(fmt.Sprint(minute, "-", i), "secrets"))
			}
			if minute == 0 {
				l.Record(purge)
			}
			wait.Pass(window + time.Second)
		}

		wantResources(t, readAll(t, l, Query{ChangesOnly: true}), "orders")
		wantResources(t, readAll(t, l, Query{Result: Success}), "orders x-repartition")
		if used := diskUsage(t, fs); used > MinBytes/3 || used < MinBytes/5 {
			t.Errorf("the log uses %d bytes", used)
		}
	})
}

func TestAggregationKeepsTheCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, vfs.NewMem(nil), time.Now)
		for i := range 500 {
			l.Record(denial("loop", "orders"))
			l.Record(denial("scan", fmt.Sprint(i)))
		}
		l.Record(denial("quiet", "payroll"))
		wantResources(t, readAll(t, l, Query{Principal: "loop"}), "orders")
		wantResources(t, readAll(t, l, Query{Principal: "quiet"}), "payroll")

		wait.Pass(window + time.Second)
		loop, scan := readAll(t, l, Query{Principal: "loop"}), readAll(t, l, Query{Principal: "scan"})
		if len(loop) != 2 || total(loop) != 500 || len(scan) != maxPerClient+2 || total(scan) != 500 {
			t.Errorf("got %+v and %+v", loop, scan)
		}

		wait.Pass(window)
		synctest.Wait()
		if l.refused.aggregator.counts != nil || l.nextFlush() != nil {
			t.Error("an idle log still has counters or a timer")
		}
	})
}

func TestCloseWritesTheCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem(nil)
		l := open(t, fs, time.Now)
		for range 3 {
			l.Record(denial("loop", "orders"))
		}
		l.Close()
		if got := total(readAll(t, open(t, fs, time.Now), Query{})); got != 3 {
			t.Errorf("got %d occurrences, want 3", got)
		}
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		l := open(t, vfs.Inject(vfs.NewMem(nil), func(op vfs.Op) error {
			if full.Load() && op.Kind == vfs.OpSync {
				return syscall.ENOSPC
			}
			return nil
		}), time.Now)
		l.Record(deletion("before"))
		full.Store(true)
		l.Record(deletion("during"))
		if page, _ := l.Read(t.Context(), Query{}); page.Incomplete == "" {
			t.Error("the page does not report the unwritten event")
		}
		full.Store(false)
		wait.Pass(2 * retryInterval)
		wantResources(t, readAll(t, l, Query{}), "before during")

		full.Store(true)
		large := deletion("large")
		large.Values = map[string]string{"v": strings.Repeat("x", maxValues)}
		for range 2 * maxPending / maxValues {
			l.Record(large)
		}
		full.Store(false)
		wait.Pass(3 * retryInterval)
		if lost := total(readAll(t, l, Query{ResourceType: "audit-log"})); lost < maxPending/maxValues/2 {
			t.Errorf("the log reports %d lost events", lost)
		}
	})
}

func TestHungDiskDelaysRequestsOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		l := open(t, vfs.Inject(vfs.NewMem(nil), func(vfs.Op) error {
			<-resume
			return nil
		}), time.Now)
		start := time.Now()
		for _, topic := range []string{"a", "b", "c"} {
			l.Record(deletion(topic))
			l.Record(denial("nobody", "x"))
		}
		if waited := time.Since(start); waited != maxWait {
			t.Errorf("waited %v", waited)
		}
		close(resume)
		synctest.Wait()
		wantResources(t, readAll(t, l, Query{ChangesOnly: true}), "a b c")
	})
}

func TestLargestEventFitsInAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		huge := strings.Repeat("\x00", 1<<20)
		e := Event{Result: Success, Resource: huge, Error: huge, Values: map[string]string{}}
		e.Actor = Actor{Principal: huge, Address: huge, Listener: huge, ClientID: huge}
		for i := range 100 {
			e.Values[fmt.Sprint(i)+huge[:1000]] = huge[:(100-i)*40]
		}
		l := open(t, vfs.NewMem(nil), time.Now)
		l.Record(e)
		got := readAll(t, l, Query{})
		if len(got) != 1 || !strings.HasSuffix(got[0].Resource, ellipsis) || got[0].Values[ellipsis] == "" {
			t.Errorf("got %d events, or no marks of truncation", len(got))
		}
	})
}

func TestLongValuesDisplaceNoShortOne(t *testing.T) {
	long := strings.Repeat("x", maxValues)
	got := boundedValues(map[string]string{"a": long, "b": long, "retention.ms": "1"})
	if got["retention.ms"] != "1" || len(got) != 3 || min(len(got["a"]), len(got["b"])) < maxValues/3 {
		t.Errorf("got %.20q", got)
	}
}

func TestPagingAcrossAClockJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var offset time.Duration
		l := open(t, vfs.NewMem(nil), func() time.Time { return time.Now().Add(offset) })
		for _, topic := range strings.Fields("d e f") {
			l.Record(deletion(topic))
		}
		offset = -time.Hour
		for _, topic := range strings.Fields("a b c") {
			l.Record(deletion(topic))
		}
		wantResources(t, readAll(t, l, Query{Limit: 1}), "a b c d e f")
	})
}

func TestFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, vfs.NewMem(nil), time.Now)
		l.Record(deletion("orders"))
		wait.Pass(time.Second)
		middle := time.Now()
		l.Record(denial("bob", "orders.v2"))
		l.Record(deletion("payments"))

		for _, c := range []struct {
			query Query
			want  string
		}{
			{Query{Since: middle}, "orders.v2 payments"},
			{Query{Before: middle}, "orders"},
			{Query{Principal: "bob"}, "orders.v2"},
			{Query{Principal: "User:admin"}, "orders payments"},
			{Query{Address: "10.0.0.2"}, "orders.v2"},
			{Query{Action: "delete", Resource: "orders*"}, "orders"},
			{Query{Resource: "orders*"}, "orders orders.v2"},
			{Query{Resource: "order"}, ""},
			{Query{ResourceType: "group"}, ""},
			{Query{Result: Denied}, "orders.v2"},
		} {
			wantResources(t, readAll(t, l, c.query), c.want)
		}
	})
}
