//go:build system

package node

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"blumfeld/integration/process"
)

var (
	manyPartitions = flag.Int("partitions", 1000, "number of partitions in TestManyPartitions; make scale sets more")
	otherBinary    = flag.String("beside", "", "absolute path of another program, which the tests of make scale measure too")
)

// eachBinary runs a measurement with this program, and with the one from -beside.
func eachBinary(t *testing.T, measure func(t *testing.T, binary string)) {
	t.Run("this", func(t *testing.T) { measure(t, binary(t)) })
	if *otherBinary != "" {
		t.Run("beside", func(t *testing.T) { measure(t, *otherBinary) })
	}
}

// manyOpenFiles is the limit of open files for the broker in TestManyPartitions. The partitions have many more files.
const manyOpenFiles = 600

// A broker serves all its partitions, although its limit of open files is lower than the number of partitions. Clients
// can write and read all partitions, also after a clean stop and after a kill. The test logs the memory, files and time
// that the partitions need, and checks limits.
func TestManyPartitions(t *testing.T) {
	t.Run("steps", func(t *testing.T) { eachBinary(t, measureManyPartitions) })
	if *idleTime > 0 {
		t.Run("idle", func(t *testing.T) { eachBinary(t, measureWrittenOnce) })
	}
}

func measureManyPartitions(t *testing.T, binary string) {
	n := *manyPartitions
	o := options(t, t.TempDir())
	o.Binary = withFileLimit(t, binary, manyOpenFiles)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	b := start(t, o)
	empty := costOf(t, b)
	topics := manyTopics(n)
	logTime(t, fmt.Sprintf("create %d partitions in 10 topics", n), func() { createMany(ctx, t, client(t, b), topics, 1) })
	created := costOf(t, b)
	t.Logf("after creation: %v; %d bytes of memory for each partition", created, (created.anon-empty.anon)/int64(n))
	logTime(t, "write a record to each partition", func() { writeEach(ctx, t, b, topics) })
	logTime(t, "read each record", func() { readEach(ctx, t, b, topics, 1) })
	written := costOf(t, b)
	t.Logf("after writes and reads: %v", written)
	if written.files > manyOpenFiles {
		t.Errorf("%d files are open, want at most %d", written.files, manyOpenFiles)
	}

	b = restart(ctx, t, b, o, "after the first record in each partition")
	idle := costOf(t, b)
	each := (idle.anon - empty.anon) / int64(n)
	t.Logf("idle: %v; %d bytes of memory for each partition", idle, each)
	// The limit is 8 KiB for each partition, plus 8 MiB for other growth of the heap. The race detector needs more memory.
	if limit := 8<<10 + int64(8<<20/n); len(buildArgs) == 0 && binary != *otherBinary && each > limit {
		t.Errorf("an idle partition needs %d bytes of memory, want at most %d", each, limit)
	}
	if d := idle.files - empty.files; d > 10 {
		t.Errorf("%d idle partitions keep %d files open, want at most 10", n, d)
	}
	b = restart(ctx, t, b, o, "without changes")
	logTime(t, "write another record to each partition", func() { writeEach(ctx, t, b, topics) })
	logTime(t, "read both records of each partition", func() { readEach(ctx, t, b, topics, 2) })
	b = restart(ctx, t, b, o, "after another record in each partition")

	writeEach(ctx, t, b, map[string]int32{"many-0": 10})
	if err := b.Kill(); err != nil {
		t.Fatal(err)
	}
	b = start(t, o)
	logStart(t, b, "start after kill -9 with 10 changed partitions")
	readEach(ctx, t, b, map[string]int32{"many-0": 10}, 3)
	readEach(ctx, t, b, map[string]int32{"many-9": topics["many-9"]}, 2)
	t.Logf("goroutines: %d", goroutines(t, b))
}

// manyTopics returns ten topics with n partitions in total.
func manyTopics(n int) map[string]int32 {
	topics := make(map[string]int32)
	for i := range 10 {
		topics[fmt.Sprint("many-", i)] = int32((n + 9 - i) / 10)
	}
	return topics
}

// withFileLimit returns a script that starts the binary with a limit of open files.
func withFileLimit(t *testing.T, binary string, files int) string {
	t.Helper()
	script := filepath.Join(t.TempDir(), "limited")
	text := fmt.Sprintf("#!/bin/sh\nulimit -n %d || exit\nexec '%s' \"$@\"\n", files, binary)
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return script
}

func logTime(t *testing.T, what string, do func()) {
	t.Helper()
	began := time.Now()
	do()
	t.Logf("%s: %v", what, time.Since(began).Round(time.Millisecond))
}

func createMany(ctx context.Context, t *testing.T, cl *kgo.Client, topics map[string]int32, replicas int16) {
	t.Helper()
	for name, partitions := range topics { // a request may create at most 10,000 partitions
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, replicas
		req := kmsg.NewPtrCreateTopicsRequest()
		req.TimeoutMillis, req.Topics = 120_000, []kmsg.CreateTopicsRequestTopic{topic}
		resp, err := req.RequestWith(ctx, cl)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		if err != nil {
			t.Fatalf("create %s: %v", name, err)
		}
	}
}

func writeEach(ctx context.Context, t *testing.T, b *process.Broker, topics map[string]int32) {
	t.Helper()
	cl := client(t, b, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	var records []*kgo.Record
	for name, partitions := range topics {
		for p := range partitions {
			records = append(records, &kgo.Record{Topic: name, Partition: p, Value: fmt.Appendf(nil, "%s-%d", name, p)})
		}
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// readEach reads all partitions. Each partition must have the given number of records, all from writeEach.
func readEach(ctx context.Context, t *testing.T, b *process.Broker, topics map[string]int32, each int) {
	t.Helper()
	from := make(map[string]map[int32]kgo.Offset)
	want := 0
	for name, partitions := range topics {
		from[name] = make(map[int32]kgo.Offset)
		for p := range partitions {
			from[name][p] = kgo.NewOffset().At(0)
			want += each
		}
	}
	cl := client(t, b, kgo.ConsumePartitions(from))
	defer cl.Close()
	for got := 0; got < want; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("the consumer failed after %d of %d records: %v", got, want, err)
		}
		for _, r := range fetches.Records() {
			if value := fmt.Sprintf("%s-%d", r.Topic, r.Partition); string(r.Value) != value {
				t.Fatalf("partition %d of %s has the record %s, which belongs to another partition", r.Partition, r.Topic, r.Value)
			}
			got++
		}
	}
}

// restart stops the broker with SIGTERM and starts it again.
func restart(ctx context.Context, t *testing.T, b *process.Broker, o process.Options, when string) *process.Broker {
	t.Helper()
	logStop(ctx, t, b, "stop "+when)
	b = start(t, o)
	logStart(t, b, "start after a clean stop")
	return b
}

func logStop(ctx context.Context, t *testing.T, b *process.Broker, what string) {
	t.Helper()
	logTime(t, what, func() {
		if code, err := b.Stop(ctx); err != nil || code != 0 {
			t.Fatalf("%s: exit code %d, error %v\n%s", what, code, err, b.Stderr())
		}
	})
}

func logStart(t *testing.T, b *process.Broker, what string) {
	t.Helper()
	c := costOf(t, b)
	t.Logf("%s: first response after %v, %v of CPU, %v", what, b.Ready().Round(time.Millisecond), c.cpu, c)
}

// cost holds the resources of a process.
type cost struct {
	anon        int64 // RssAnon in bytes
	files, maps int
	cpu         time.Duration
}

func (c cost) String() string {
	return fmt.Sprintf("RssAnon %.1f MiB, %d files open, %d mappings", mib(c.anon), c.files, c.maps)
}

func costOf(t *testing.T, b *process.Broker) cost {
	t.Helper()
	u, err := process.UsageOf(b.PID())
	if err != nil {
		t.Fatal(err)
	}
	proc := fmt.Sprintf("/proc/%d/", b.PID())
	files, err := os.ReadDir(proc + "fd")
	if err != nil {
		t.Fatal(err)
	}
	maps, err := os.ReadFile(proc + "maps")
	if err != nil {
		t.Fatal(err)
	}
	return cost{u.RSSAnon, len(files), bytes.Count(maps, []byte("\n")), u.CPU}
}

// goroutines returns the number of the broker's goroutines. It ends the broker with SIGQUIT, which makes the runtime print
// the stack of each goroutine.
func goroutines(t *testing.T, b *process.Broker) int {
	t.Helper()
	if err := unix.Kill(b.PID(), unix.SIGQUIT); err != nil {
		t.Fatal(err)
	}
	<-b.Exited()
	return strings.Count(b.Stderr(), "\ngoroutine ")
}
