//go:build synctests && long

package commands

import (
	"iter"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// measuring lets a client push these metrics.
func measuring(metrics ...kgo.Metric) kgo.Opt {
	return kgo.UserMetricsFn(func() iter.Seq[kgo.Metric] { return slices.Values(metrics) })
}

func (c *target) scrapeAll() (all string) {
	for _, broker := range c.brokers {
		all += c.page(broker, "/metrics")
	}
	return all
}

// Clients push with zstd. A pooled decoder must not pass to another bubble, so the cases run alone, after two collections have emptied the pool.
func TestClientMetrics(t *testing.T) {
	for name, single := range map[string]bool{"one node": true, "three nodes": false} {
		runtime.GC()
		runtime.GC()
		t.Run(name, func(t *testing.T) {
			t.Run("alone", func(t *testing.T) { own(t, single, testClientMetrics) }) // only this test is parallel
		})
	}
}

func testClientMetrics(t *testing.T, c *target) {
	const hostile = "<b>\x1b[2J\"\xff"
	contains := func(page string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(page, text) || strings.Contains(page, "<b>\x1b") && !strings.HasPrefix(page, "#") {
				t.Fatalf("want %s in\n%s", text, page)
			}
		}
	}
	c.recordsTopic("orders", 3)
	early := c.polling("early", "orders")
	wait.Pass(10 * time.Second)
	c.do("client list").want(0, "There are no subscriptions")
	if page := c.scrapeAll(); strings.Contains(page, "Telemetry") {
		t.Fatalf("a client talks about metrics without a subscription:\n%s", page)
	}
	early.Close()

	c.do("client subscribe standby --metrics none --interval 5s").want(0, "need a restart")
	wait.Pass(time.Second)
	client := c.polling(strings.TrimSuffix(hostile, "\xff"), "orders", kgo.ConsumerGroup("billing"), measuring(
		kgo.Metric{Name: "org.apache.kafka.consumer.fetch.manager.fetch.throttle.time.avg", Type: kgo.MetricTypeGauge, ValueInt: 250},
		kgo.Metric{Name: "shop." + hostile, Type: kgo.MetricTypeSum, ValueInt: 7, Attrs: map[string]any{hostile: hostile}},
		kgo.Metric{Name: "shop.lag", Type: kgo.MetricTypeGauge, ValueInt: 3, Attrs: map[string]any{"topic": "orders", "partition": 2}},
		kgo.Metric{Name: "unwanted", Type: kgo.MetricTypeGauge, ValueInt: 1}))
	wait.Pass(10 * time.Second)
	c.do("client list").want(0, "No client has pushed")
	c.do("client subscribe --metrics standard,shop.").want(0, "Running clients pick up")
	wait.Pass(20 * time.Second)
	c.do("client subscriptions").want(0, `^default +30s +- +standard,shop\.$`, `^standby +5s +- +none$`)

	c.do("client list").want(0, `^<b>\\x1b\[2J" .* billing .*throttled 250 ms$`)
	c.do("group describe billing").want(0, `orders:0,1,2 .*throttled 250 ms$`)
	c.diagnoses("throttled_client unwritten_topic")
	var clients []struct {
		Instance string `json:"instance_id"`
	}
	c.do("client list --json").decode(&clients)
	c.do("client describe "+clients[0].Instance).want(0, `^shop.lag +3 +topic=orders,partition=2$`, `^shop.<b>\\x1b.* 7 `)
	for _, broker := range c.brokers {
		contains(c.page(broker, "/console/clients"), "&lt;b&gt;", "throttled 250 ms")
		contains(c.page(broker, "/console/client?id="+clients[0].Instance), "shop.&lt;b&gt;", "topic=orders,partition=2")
		contains(c.page(broker, "/console/group?name=billing"), `href="client?id=`+clients[0].Instance)
	}
	page := c.scrapeAll()
	contains(page, `name="shop.lag",node_id="",other="",partition="2",topic="orders"} 3`, "blumfeld_client_metric_total{", `group="billing"} 1`)
	if strings.Contains(page, "unwanted") {
		t.Error("the broker keeps a metric that nobody has subscribed to")
	}

	client.Close()
	c.do("client list").want(0, ", closed")
	wait.Pass(2 * time.Minute)
	c.do("client describe "+clients[0].Instance).want(call.NotFound, "no broker has metrics")
	c.do("client unsubscribe").want(0)
	wait.Pass(time.Second)
	c.do("client unsubscribe").want(call.NotFound, `subscription "default" does not exist`)
	c.do("client subscribe --match id=a").want(call.Failed, "Illegal client matching pattern")
	c.do("client subscribe --match client_id=a{1,2}").want(call.Usage, "comma")
	c.do("client subscribe --interval 2h").want(call.Usage)
}
