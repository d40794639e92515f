//go:build synctests && long

package commands

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// hourlyTopic creates a topic with ten records in each partition. The one with offset 0 is ten hours old, and the one with offset 9 one hour.
func (c *target) hourlyTopic(prefix string, partitions int32) string {
	c.t.Helper()
	name := c.name(prefix)
	c.run("topic", "create", fmt.Sprint(name, ":", partitions)).want(0)
	var records []*kgo.Record
	for p := range partitions {
		for age := 10 * time.Hour; age > 0; age -= time.Hour {
			records = append(records, &kgo.Record{Topic: name, Partition: p, Key: []byte("key"), Timestamp: time.Now().Add(-age)})
		}
	}
	if err := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(c.t.Context(), records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
	return name
}

// wantStarts checks the first offsets of the partitions of a topic, like "[0 4]".
func (c *target) wantStarts(topic, want string) {
	c.t.Helper()
	var described struct {
		Partitions []struct {
			Start int64 `json:"start_offset"`
		}
	}
	c.until([]string{"topic", "describe", topic, "--json"}).decode(&described)
	var starts []int64
	for _, p := range described.Partitions {
		starts = append(starts, p.Start)
	}
	if got := fmt.Sprint(starts); got != want {
		c.t.Fatalf("the partitions of %s start at %s, want %s", topic, got, want)
	}
}

func TestTopicCreateAndList(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, prices, returns := c.name("orders"), c.name("prices"), c.name("returns")
		replicas := len(c.brokers)
		c.run("topic", "create", fmt.Sprintf("%s:6:%d,retention.ms=86400000", orders, replicas), prices+":2:1:compact", returns, "-p", "4", "-r", "1", "-c", "retention.ms=5000000").
			want(0, `^Created topic `+orders+` with 6 partitions and \d replicas?\.$`, prices+` with 2 partitions and 1 replica\.$`, returns+` with 4 partitions`)
		c.until([]string{"topic", "list"}, `\ANAME +PARTITIONS +REPLICAS$`, fmt.Sprintf(`^%s +6 +%d$`, orders, replicas), `^`+prices+` +2 +1$`, `^`+returns+` +4 +1$`)
		c.until([]string{"topic", "list", "--json"}, `\{"name":"`+prices+`","id":"[\w-]{22}","internal":false,"partition_count":2,"replication_factor":1\}`)
		c.until([]string{"topic", "describe", orders}, `^retention.ms +86400000 +topic$`)
		c.until([]string{"topic", "describe", prices}, `^cleanup.policy +compact +topic$`, `^retention.ms +5000000 +topic$`)

		c.run("topic", "create", orders).want(call.Failed, `already exists`, `--if-not-exists`)
		c.run("topic", "create", orders+":2", "--if-not-exists", "--json").want(0, `"partition_count":6,.*"created":false`)
		fresh := c.name("fresh")
		c.run("topic", "create", fresh, fresh+"2:x").want(call.Usage, `not a valid number of partitions`)
		c.run("topic", "create", "").want(call.Usage, `missing topic name`)
		c.run("topic", "create", fresh, "-c", "retention.ms").want(call.Usage, `KEY=VALUE`)
		c.run("topic", "create", fresh+":1:99").want(call.Failed, `cannot create topic `+fresh, `(?i)replication`)
		c.run("topic", "create", fresh+":1,retention.sm=1").want(call.Failed, `retention\.sm`)
		c.run("topic", "create", "a\x1b[2Jb").want(call.Failed, `\A[^\x1b]*a\\x1b\[2Jb[^\x1b]*\z`)
		c.run("topic", "describe", fresh).want(call.NotFound, `does not exist`, `blumfeld topic list`)
		c.until([]string{"__complete", "topic", "describe", "pri"}, `^`+prices+`$`)
	})
}

// A script can use a topic at once, whichever broker it asks.
func TestTopicChangesReachAllBrokers(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.run("topic", "list", "--json").want(0, `\A\[\]\n\z`)
		c.run("group", "list", "--json").want(0, `\A\[\]\n\z`)
		for _, step := range []struct{ command, want string }{
			{"create orders:2", `^Partitions: +2$`},
			{"add-partitions orders 1", `^Partitions: +3$`},
			{"alter orders max.message.bytes=2000000", `^max.message.bytes +2000000`},
		} {
			c.run(strings.Fields("topic " + step.command)...).want(0)
			for _, broker := range c.brokers {
				c.run("topic", "describe", "orders", "-b", broker).want(0, step.want)
			}
		}
		c.run("topic", "delete", "orders", "-y").want(0)
		for _, broker := range c.brokers {
			c.run("topic", "list", "-b", broker).want(0, `\ANo topics found`)
		}
	})
}

func TestTopicDescribe(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, billing := c.hourlyTopic("orders", 2), c.name("billing")
		c.until([]string{"topic", "describe", orders, "--json"}, `"records":20,`, `"configs":\[\],"groups":\[\]\}$`, `"partition":1,"leader":\d+,"replicas":\[\d`)
		c.commitOffsets(billing, orders, 3, 9)
		c.until([]string{"topic", "describe", orders, "--all-configs"}, `^Records: +20$`, `^Size: +[1-9]\S* \w+$`, `^1 +\d+ +[\d,]+ +[\d,]+ +0 +10 +[1-9]\S* \w+$`,
			`^cleanup.policy +delete +default$`, `^`+billing+` +Empty +8$`)

		const offsets = "__consumer_offsets"
		c.until([]string{"topic", "list", "--internal"}, `^`+offsets+` `)
		if listed := c.run("topic", "list").want(0).out; strings.Contains(listed, offsets) {
			t.Errorf("the list has an internal topic:\n%s", listed)
		}
		for _, args := range [][]string{{"delete", offsets, "-y"}, {"trim", offsets, "--all", "-y"}, {"add-partitions", offsets, "1"}} {
			c.run(append([]string{"topic"}, args...)...).want(call.Failed, `internal topic`)
		}
	})
}

func TestTopicDelete(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, prices, billing, missing := c.hourlyTopic("orders", 2), c.hourlyTopic("prices", 1), c.name("billing"), c.name("missing")
		c.commitOffsets(billing, orders, 1)
		c.runAs(pipes("y\n"), "topic", "delete", orders).want(call.Usage, `^`+orders+` +2 +20 +\S+ \w+ +`+billing+`$`, `--yes`)
		c.runAs(types("n\n"), "topic", "delete", orders).want(call.Failed, `Delete 1 topic\?`, `nothing was changed`)
		c.run("topic", "delete", orders, missing, "--yes").want(call.NotFound, missing)
		c.wantStarts(orders, "[0 0]")
		c.runAs(types("y\n"), "topic", "delete", orders, orders).want(0, `\ADeleted topic `+orders+`\.\n[^D]`)
		c.run("topic", "delete", prices, missing, "--if-exists", "--yes", "--json").want(0, `\A\[\{"name":"`+prices+`"\}\]\n\z`)
		c.run("topic", "delete", missing, "--if-exists", "--json").want(0, `\A\[\]\n\z`)
		for _, name := range []string{orders, prices} {
			wait.For(t, func() error { return c.run("topic", "describe", name).check(call.NotFound) })
		}
	})
}

// While the user reads the plan, a new topic gets the name of the old one. The answer is not for the new topic.
func TestTopicReplacedDuringTheQuestion(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders := c.hourlyTopic("orders", 1)
		for _, args := range [][]string{{"topic", "delete", orders}, {"topic", "trim", orders, "--all"}} {
			keyboard, typing := io.Pipe()
			asking := c.start(user{input: keyboard, terminal: true}, args...)
			wait.Until(t, "the command asks", func() bool { return strings.Contains(asking.err.String(), "[y/N]") })
			c.run("topic", "delete", orders, "--yes").want(0)
			c.hourlyTopic("orders", 1)
			io.WriteString(typing, "y\n")
			asking.wait().want(call.Failed, `the topic was recreated`)
			c.wantStarts(orders, "[0]")
		}
	})
}

func TestTopicAlter(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, empty := c.hourlyTopic("orders", 1), c.name("empty")
		c.run("topic", "alter", orders, "retention.ms=-1", "max.message.bytes=2000000").want(0, `^max.message.bytes +1048588 +2000000$`, `^retention.ms +604800000 +-1$`)
		c.run("topic", "alter", orders, "retention.ms=1000").want(call.Usage, `^retention.ms +-1 +1000$`, `has 10 records`, `--yes`)
		c.run("topic", "alter", orders, "cleanup.policy=compact").want(call.Usage, `The new cleanup.policy`)
		c.run("topic", "alter", orders, "--unset", "retention.ms").want(call.Usage, `broker default`)
		c.runAs(types("y\n"), "topic", "alter", orders, "retention.ms=86400000").want(0, `^retention.ms +-1 +86400000$`)
		c.run("topic", "alter", orders, "--unset", "retention.ms", "-y", "--json").want(0, `\A\[\{"name":"retention.ms","old":"86400000","new":"604800000"\}\]$`)
		c.run("topic", "create", empty).want(0)
		c.run("topic", "alter", empty, "retention.ms=1000").want(0, ` 1000$`)

		c.run("topic", "alter", orders).want(call.Usage, `nothing to change`)
		c.run("topic", "alter", orders, "retention.ms=soon", "max.message.bytes=1").want(call.Failed, `soon`)
		c.run("topic", "alter", orders, "retention.sm=1").want(call.Failed, `retention\.sm`)
		c.run("topic", "alter", orders, "--unset", "retention.sm").want(call.Failed, `retention\.sm`, `--all-configs`)
		c.run("topic", "alter", c.name("missing"), "retention.ms=1").want(call.NotFound)
		c.until([]string{"topic", "describe", orders, "--json"}, `"configs":\[\{"name":"max.message.bytes","value":"2000000","source":"topic"\}\]`)
	})
}

func TestTopicAddPartitions(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders := c.name("orders")
		c.run("topic", "create", orders+":2").want(0)
		c.run("topic", "add-partitions", orders, "1").want(0, `^Added 1 partition\. Topic `+orders+` now has 3\.$`)
		c.run("topic", "add-partitions", orders, "5", "--total", "--json").want(0, `"partition_count":5,"added":2`)
		c.run("topic", "add-partitions", orders, "5", "--total", "--json").want(0, `"partition_count":5,"added":0`)
		c.run("topic", "add-partitions", orders, "4", "--total").want(call.Failed, `cannot be reduced`)
		c.run("topic", "add-partitions", orders, "0").want(call.Usage)
		c.run("topic", "add-partitions", orders, "2147483647").want(call.Usage)
		c.run("topic", "add-partitions", c.name("missing"), "1").want(call.NotFound)
		c.wantStarts(orders, "[0 0 0 0 0]")
	})
}

func TestTopicTrim(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		orders, slow, fast := c.hourlyTopic("orders", 2), c.name("slow"), c.name("fast")
		c.commitOffsets(slow, orders, 10, 3)
		c.commitOffsets(fast, orders, 0, 4)
		trim := func(args ...string) result { return c.run(append([]string{"topic", "trim", orders}, args...)...) }
		trim("--before", "4", "-p", "1").want(call.Usage, `^1 +0 +4 +10 +4$`, `have not yet consumed all of these records: `+slow+`$`)
		trim("--all", "--dry-run", "--json").want(0, `"dry_run":true,"records":20,`)
		trim().want(call.Usage)
		trim("--before", "", "-y").want(call.Usage, `is empty`)
		trim("--before", "2200-01-01", "-y").want(call.Usage, `in the future`)
		trim("--before", "soon", "-y").want(call.Usage, `not a valid offset or time`)
		trim("--before", "1700000000000", "-y").want(call.Failed, `ends at offset 10`)
		trim("--all", "-p", "2", "-y").want(call.NotFound, `no partition 2`)
		trim("--before", "1960-01-01").want(0, `^Deleted 0 records`)
		c.wantStarts(orders, "[0 0]")

		c.runAs(types("y\n"), "topic", "trim", orders, "--before", "4", "-p", "1").want(0, `^Deleted 4 records`)
		c.wantStarts(orders, "[0 4]")
		trim("--before", "150m", "-y").want(0, `^Deleted 12 records`)
		c.wantStarts(orders, "[8 8]")
		trim("--all", "-y", "--json").want(0, `"records":4,`, `\{"partition":0,"old_start_offset":8,"new_start_offset":10,"end_offset":10\}`)
		c.wantStarts(orders, "[10 10]")

		c.run("topic", "alter", orders, "cleanup.policy=compact").want(0)
		trim("--all", "-y").want(call.Failed, `compacted`)
	})
}

func TestTopicPatterns(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.run("topic", "create", "test-1", "test-2", "latest-1", "_own").want(0)
		c.commitOffsets("billing", "latest-1", 0)
		c.run("topic", "list", "--match", "test-*").want(0, `\ANAME.*\ntest-1 .*\ntest-2 .*\n\z`)
		c.run("topic", "list", "--match", "test").want(0, `No topic matches`)
		c.run("topic", "delete", "--match", "test-*").want(call.Usage, `^test-2 `, `--yes`)
		c.run("topic", "list", "--match", "[!t]*").want(0, `\ANAME.*\nlatest-1 .*\n\z`)
		c.run("topic", "delete", "--match", "", "-y").want(call.Usage)
		c.run("topic", "delete", "--match", "[", "-y").want(call.Usage)
		c.run("topic", "delete", "--match", "test-1", "test-2", "-y").want(call.Usage, `quoted pattern`)
		c.run("topic", "delete", "--match", "test-?", "-y", "--json").want(0, `\A\[\{"name":"test-1"\},\{"name":"test-2"\}\]$`)
		c.run("topic", "delete", "--match", "test-?", "-y").want(call.NotFound)
		c.run("topic", "delete", "--match", "test-?", "--if-exists").want(0)
		c.run("topic", "delete", "--match", "*", "-y", "--json").want(0, `\A\[\{"name":"latest-1"\}\]$`)
		c.run("topic", "delete", "--match", "_*", "-y", "--json").want(0, `\A\[\{"name":"_own"\}\]$`)
	})
}
