//go:build synctests && long

package commands

import (
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

const seedCount = 300

// seedFile returns a file whose records need many batches in each partition.
func seedFile(t *testing.T, partitions int) string {
	var lines strings.Builder
	for i := range seedCount {
		fmt.Fprintf(&lines, "{\"key\":\"k%d\",\"value\":\"%04d\"}\n", i, i)
	}
	return fmt.Sprintf("topics: {TOPIC: {partitions: %d, config: {max.message.bytes: 300}, records: %q}}",
		partitions, saved(t, "orders.jsonl", lines.String()))
}

// seeded returns the sorted values of the topic.
func (c *target) seeded() []string {
	c.t.Helper()
	return slices.Sorted(strings.FieldsSeq(c.run("consume", c.name("orders"), "-e", "--uncommitted").want(0).out))
}

func (c *target) wantSeededOnce() {
	c.t.Helper()
	values := c.seeded()
	if distinct := len(slices.Compact(slices.Clone(values))); len(values) != seedCount || distinct != seedCount {
		c.t.Fatalf("the topic has %d records with %d values, want %d", len(values), distinct, seedCount)
	}
}

func isProduce(request []byte) bool {
	return len(request) >= 6 && kmsg.Key(binary.BigEndian.Uint16(request[4:])) == kmsg.Produce
}

// produceHook calls a function before each Produce request.
type produceHook struct {
	net.Conn
	before func()
}

func (c produceHook) Write(p []byte) (int, error) {
	if isProduce(p) {
		c.before()
	}
	return c.Conn.Write(p)
}

// pauseSeeding starts a run, and returns when it is about to send its nth Produce request.
func (c *target) pauseSeeding(file string, nth int32) (run *running, resume func()) {
	var requests atomic.Int32
	paused, resumed := make(chan struct{}), make(chan struct{})
	hooked := *c
	hooked.wrap(func(conn net.Conn) net.Conn {
		return produceHook{conn, func() {
			if requests.Add(1) == nth {
				close(paused)
				select {
				case <-resumed:
				case <-c.t.Context().Done():
				}
			}
		}}
	})
	run = hooked.start(user{}, c.applyArgs(file)...)
	wait.Receive(c.t, paused)
	return run, func() { close(resumed) }
}

func (c *target) interruptSeeding(file string) {
	run, resume := c.pauseSeeding(file, 5)
	run.interrupt()
	resume()
	run.wait().want(call.Interrupted, `Run the command again`)
	if count := len(c.seeded()); count == 0 || count >= seedCount {
		c.t.Fatalf("the interrupted run wrote %d records", count)
	}
}

func TestSeedIsWrittenOnce(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.name("orders")
		c.applyFile(seedFile(t, 3)).want(0, `^\+ seed topic .*: records=300$`)
		c.applyFile(seedFile(t, 3)).want(0, noChanges)
		c.wantSeededOnce()

		// An application's record goes to the partition that has the seed record with its key.
		c.writeWith(c.client(), &kgo.Record{Topic: topic, Key: []byte("k7"), Value: []byte("new")})
		c.run("consume", topic, "-e", "-f", `%k %p,`).want(0, `\A(.*k7 0,.*k7 0,|.*k7 1,.*k7 1,|.*k7 2,.*k7 2,)`)

		c.run("topic", "trim", topic, "--before", "latest", "--yes").want(0)
		c.applyFile(seedFile(t, 3)).want(0, noChanges)
		c.applyFile(seedFile(t, 5)).want(0, `Applied 1 change`)
		c.applyFile(seedFile(t, 5)).want(0, noChanges)
		if values := c.seeded(); len(values) > 0 {
			t.Errorf("%d records were written again", len(values))
		}
	})
}

func TestSeedKeepsWhatConsumeWrote(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		source := c.recordsTopic("source", 2)
		c.writeWith(c.writer(source),
			&kgo.Record{Partition: 1, Key: []byte{}, Value: []byte{0xff}, Headers: []kgo.RecordHeader{{Key: "h"}}},
			&kgo.Record{Partition: 1, Key: []byte("tombstone")})
		lines := c.run("consume", source, "-e", "--json").want(0).out
		c.applyFile(fmt.Sprintf("topics: {TOPIC: {partitions: 2, records: %q}}", saved(t, "r.jsonl", lines))).want(0)
		c.run("consume", c.name("orders"), "-e", "--json").prints(strings.ReplaceAll(lines, source, c.name("orders")))

		c.applyFile("topics: {TOPIC-old: {records: [{value: v, timestamp: 1000}]}}").want(0, `older than retention.ms`)
	})
}

func TestSeedResumesAfterInterruption(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		file := seedFile(t, 3)
		c.interruptSeeding(file)
		c.applyFile(file, "--dry-run").want(call.Unwell, `\A\+ seed topic`)
		c.applyFile(file).want(0)
		c.wantSeededOnce()
	})
}

func TestSeedSurvivesLostResponses(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		var requests atomic.Int32
		lossy := *c
		lossy.wrap(func(conn net.Conn) net.Conn {
			return &lostResponse{Conn: conn, loses: func() bool { return requests.Add(1)%4 == 0 }}
		})
		lossy.applyFile(seedFile(t, 3)).want(0)
		c.wantSeededOnce()
	})
}

// lostResponse is a connection that breaks after it has sent certain Produce requests.
type lostResponse struct {
	net.Conn
	loses func() bool
}

func (c *lostResponse) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if isProduce(p) && c.loses() {
		c.Close()
	}
	return n, err
}

func TestSeedRace(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		file := seedFile(t, 3)
		// This run has found the topic empty, and continues only after the others have finished.
		slow, resume := c.pauseSeeding(file, 1)
		runs := []*running{c.start(user{}, c.applyArgs(file)...), c.start(user{}, c.applyArgs(file)...)}
		for _, run := range runs {
			run.wait().want(0)
		}
		resume()
		slow.wait().want(0)
		c.wantSeededOnce()
	})
}

func TestSeedRestartsInARecreatedTopic(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		slow, resume := c.pauseSeeding(seedFile(t, 3), 5)
		c.run("topic", "delete", c.name("orders"), "--yes").want(0)
		c.recordsTopic("orders", 3)
		resume()
		slow.wait().want(0)
		c.wantSeededOnce()
	})
}

func TestSeedSurvivesALeaderFailure(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		file := strings.Replace(seedFile(t, 3), "partitions:", "replicas: 3, partitions:", 1)
		run, resume := c.pauseSeeding(file, 5)
		c.nodes.Kill(c.nodes.Leader("orders"))
		resume()
		run.wait().want(0)
		c.wantSeededOnce()
	})
}

func TestSeedLeavesApplicationDataAlone(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		used := c.recordsTopic("used", 2)
		c.writeWith(c.writer(used), valuesIn(0, "app")...)
		c.applyFile("topics: {"+used+": {records: [value: a, value: b, {value: c, partition: 1}]}}").want(0, noChanges)

		file := seedFile(t, 3)
		c.interruptSeeding(file)
		c.writeWith(c.writer(c.name("orders")), valuesIn(1, "app")...)
		c.applyFile(file).want(0, noChanges)
	})
}
