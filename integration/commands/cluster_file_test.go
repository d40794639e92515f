//go:build synctests && long

package commands

import (
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/cli/call"
)

// applyFile applies a file with this text. Each TOPIC in it gets the suffix of the target.
func (c *target) applyFile(text string, flags ...string) result {
	c.t.Helper()
	return c.runAs(user{}, c.applyArgs(text, flags...)...)
}

func (c *target) applyArgs(text string, flags ...string) []string {
	path := saved(c.t, "cluster.yaml", strings.ReplaceAll(text, "TOPIC", c.name("orders")))
	return append([]string{"cluster", "apply", path}, flags...)
}

const noChanges = `\ANo changes\.\n`

func TestApplyTopics(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		const file = "topics:\n  TOPIC:\n    partitions: %d\n    replicas: 3\n    config: {retention.ms: %s}\n"
		apply := func(partitions int, retention string, flags ...string) result {
			return c.applyFile(fmt.Sprintf(file, partitions, retention), flags...)
		}
		apply(2, "7d", "--dry-run").want(call.Unwell,
			`^\+ create topic orders.*: partitions=2, (replicas=[13], )?retention.ms=604800000$`)
		c.run("topic", "describe", c.name("orders")).want(call.NotFound)
		apply(2, "7d").want(0, `^Plan: 1 to create\.\nApplied 1 change\.$`)
		apply(2, "604800000", "--dry-run").want(0, noChanges)
		apply(2, "7d", "--json").prints(`{"changes":[],"warnings":[],"applied":true}` + "\n")

		apply(3, "8d", "--json").want(0,
			`"action":"update","kind":"topic".*\{"key":"partitions","old":"2","new":"3"\}.*"applied":true`)
		apply(2, "9d").want(call.Failed, `cluster.yaml:2: .*partitions cannot be removed`, `nothing was changed`)
		apply(4, "1d").want(call.Usage, `\(deletes records\)`, `--yes`)
		c.runAs(types("n\n"), c.applyArgs(fmt.Sprintf(file, 4, "1d"))...).want(call.Failed, `canceled`)
		apply(3, "8d").want(0, noChanges)
		c.runAs(types("y\n"), c.applyArgs(fmt.Sprintf(file, 3, "2d"))...).want(0, `Applied 1 change`)
		apply(3, "1d", "--yes").want(0, `retention.ms=172800000 -> 86400000`)
		apply(3, "1d").want(0, noChanges)
	})
}

func TestApplyValidatesBeforeTheFirstChange(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		const valid = "topics:\n  TOPIC: {}\n"
		c.applyFile(valid+"  TOPIC-2: {partitons: 1}").want(call.Failed, `cluster.yaml:3: .*did you mean partitions\?$`)
		c.applyFile(valid+"  TOPIC-2: {config: {vendor.setting: 1}}").want(call.Failed,
			`cluster.yaml:3: cannot create topic`)
		c.applyFile(valid+"  TOPIC-2: {config: {cleanup.policy: compact}, records: [value: v]}").want(call.Failed,
			`:3: .*requires a key`)
		c.applyFile(valid+"  TOPIC-2: {records: [{value: v, partition: 99}]}").want(call.Failed,
			`:3: .*has no partition 99`)
		c.applyFile(valid+"  TOPIC-2: {config: {max.message.bytes: 64}, records: [value: large]}").want(call.Failed,
			`:3: .*max.message.bytes`)
		c.applyFile(valid+"groups: {TOPIC: {config: {consumer.session.timeout.ms: 1}}}").want(call.Failed,
			`:3: cannot configure group`)
		c.run("topic", "describe", c.name("orders")).want(call.NotFound)
	})
}

// A value that the broker stores or reports in another form would be drift forever.
func TestApplyEveryTopicKeyConverges(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		applied := 0
		for def := range config.TopicDefs().All() {
			file := fmt.Sprintf("topics: {t%d: {config: {%s: ' %s '}}}", applied, def.Name, def.Default)
			if c.applyFile(file).code == 0 {
				c.applyFile(file, "--dry-run").want(0, noChanges)
				applied++
			}
		}
		if applied < 35 {
			t.Errorf("only %d keys accept their default", applied)
		}
	})
}

func TestApplyPrune(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.applyFile(`topics: {a: {config: {retention.ms: -1}}, b: , app-store-changelog: }
schemas: {b-value: {format: avro, schema: '"string"'}}
groups: {g: &earliest {config: {share.auto.offset.reset: earliest}}, h: *earliest}
quotas: [{user: ann, producer_byte_rate: 1MB, consumer_byte_rate: 1MB}, {ip: "::1", connection_creation_rate: 100}]`).want(0)
		c.commitOffsets("readers", "a", 0)
		before := c.do("cluster export").want(0).out
		c.applyFile("", "--prune", "--yes").want(0, noChanges)
		c.applyFile("topics:\nquotas: []\ngroups: {}", "--prune", "--yes").want(0, noChanges)

		const smaller = "topics: {a: }\ngroups: {g: }\nquotas: [{user: ann, producer_byte_rate: 1MB}]"
		c.applyFile(smaller).want(0, noChanges)
		c.applyFile(smaller, "--prune").want(call.Usage, `^- delete topic b \(deletes records\)$`)
		c.do("cluster export").prints(before)
		c.applyFile(smaller, "--prune", "--yes").want(0, `Applied 6 changes`, `app-store-changelog .* is kept`)
		c.applyFile(smaller, "--prune").want(0, noChanges)
		c.do("cluster export --json").want(0,
			`^\{"topics":\{"a":\{"partitions":1(,"replicas":\d)?\},"app-store-changelog":\{[^{}]*\}\},`+
				`"schemas":\{"b-value":.*\},`+
				`"quotas":\[\{"user":"ann","producer_byte_rate":1000000\}\]\}$`)
		c.wantOffsets("readers", "[0]")
	})
}

func TestApplySchemas(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		const file = `topics:
  orders: {records: [{key: k, value: {total: {cents: 5}}}]}
schemas:
  orders-value:
    format: avro
    schema: {type: record, name: Order, fields: [{name: total, type: Money}]}
    references: {Money: shop/money}
  shop/money:
    compatibility: full
    format: avro
    schema: {type: record, name: Money, fields: [{name: cents, type: %s}]}
`
		c.run("schema", "register", "unrelated", saved(t, "order.avsc", orderSchema)).want(0)
		c.applyFile(fmt.Sprintf(file, "long")).want(0, `create subject shop/money.*\n.*create subject orders-value`)
		c.applyFile(fmt.Sprintf(file, "long")).want(0, noChanges)
		c.do("consume orders -e").prints(`{"total":{"cents":5}}` + "\n")
		c.applyFile(fmt.Sprintf(file, "double")).want(call.Failed, `:8: the schema is not compatible`,
			`nothing was changed`)

		exported := c.do("cluster export").want(0, `Money: shop/money@1`).out
		c.runAs(pipes(exported), "cluster", "apply", "-", "--prune").want(0, noChanges)
	})
}

// requestCounter counts the requests that a connection writes, by API key.
type requestCounter struct {
	net.Conn
	counts *[kmsg.MaxKey + 1]atomic.Int32
}

func (c requestCounter) Write(p []byte) (int, error) {
	if len(p) >= 6 && int(binary.BigEndian.Uint32(p)) == len(p)-4 {
		c.counts[binary.BigEndian.Uint16(p[4:])].Add(1)
	}
	return c.Conn.Write(p)
}

func TestApplyBatchesAThousandTopics(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		var counts [kmsg.MaxKey + 1]atomic.Int32
		c.wrap(func(conn net.Conn) net.Conn { return requestCounter{conn, &counts} })
		apply := func(topics int, settings string, change kmsg.Key, want string) {
			file := "topics:\n"
			for i := range topics {
				file += fmt.Sprintf("  t%d: {%s}\n", i, settings)
			}
			c.applyFile(file, "--prune", "--yes").want(0, want)
			changes, total := counts[change].Load(), int32(0)
			for key := range counts {
				total += counts[key].Swap(0)
			}
			t.Logf("%d requests, %d of them %s", total, changes, change.Name())
			if changes < 1 || changes > 2 || total > 40 {
				t.Errorf("%d requests, %d of them %s", total, changes, change.Name())
			}
		}
		apply(1000, "partitions: 1, config: {retention.ms: 1d}, records: [value: v]", kmsg.CreateTopics,
			`Applied 2000 changes`)
		apply(1000, "partitions: 1, config: {retention.ms: 1d}, records: [value: v]", kmsg.DescribeConfigs, noChanges)
		apply(1000, "partitions: 2, config: {retention.ms: 2d}", kmsg.IncrementalAlterConfigs, `Applied 1000 changes`)
		apply(1, "config: {retention.ms: 2d}", kmsg.DeleteTopics, `Applied 999 changes`)
	})
}
