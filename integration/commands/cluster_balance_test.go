//go:build synctests && long

package commands

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// These commands change the whole cluster, so they never run against one that other tests share.

// crowdedTopic returns a topic whose six partitions are on broker 1.
func (c *target) crowdedTopic() string {
	c.nodes.CreateTopicOn(c.nodes.Admin, "crowded", slices.Repeat([][]int32{{1}}, 6)...)
	c.awaitPlacement("crowded", func(p kadm.PartitionDetail) bool { return p.Leader == 1 })
	c.fillForMove("crowded")
	return "crowded"
}

func TestClusterBalance(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.cluster("balance").want(0, `The cluster is balanced`)
		topic := c.crowdedTopic()
		c.nodes.CreateTopicOn(c.nodes.Admin, "led", slices.Repeat([][]int32{{1, 2, 3}}, 3)...)
		c.awaitPlacement("led", func(p kadm.PartitionDetail) bool { return len(p.ISR) == 3 })
		c.cluster("status").want(0, `^note +only one replica: crowded$`, `--replicas 3`)
		c.cluster("balance --dry-run").want(0, `^crowded-\d +1 +3 `, `^led-\d +1,2,3 +2,1,3 `)
		c.cluster("balance --throttle fast").want(call.Usage)
		c.cluster("balance").want(call.Usage, `^6 moves`, `Add --yes`)
		c.cluster("balance --yes --throttle 10MB").want(0, `100% 0 moves left`, `The cluster is balanced`)
		c.awaitCluster("status", 0, `^1 .* up +3 +5 `, `^2 .* up +3 +5 `, `^3 .* up +3 +5 `)
		c.awaitNoThrottle(topic)
		c.cluster("balance --json").want(0, `\A\[\]\n\z`)
	})
}

func TestClusterBalanceFollowsTheCluster(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.crowdedTopic()
		c.cluster("config set blumfeld.balance.enable=maybe").want(call.Failed, `true or false`)
		c.cluster("config set blumfeld.balance.enable=true").want(0)
		c.awaitCluster("config", 0, `blumfeld.balance.enable .* true`)
		c.cluster("balance").want(0, `^4 moves`, `100% 0 moves left`, `The cluster is balanced`)
		c.awaitCluster("status", 0, `^1 .* up +2 +2 `)
	})
}

func TestClusterBalanceWithoutRoom(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		disk, _ := c.nodes.Dir(2)
		disk.(*vfs.Mem).SetCapacity(200 << 20)
		c.crowdedTopic()
		c.cluster("balance --yes").want(0, `broker 3 has no disk space`)
		c.cluster("config set blumfeld.balance.enable=true").want(0)
		c.awaitCluster("status", 5, `enough disk space .*: broker 3`)
		alarms := func(broker string) bool {
			return strings.Contains(c.page(broker, "/metrics"), `blumfeld_cluster_problems{kind="no_room"} 1`)
		}
		wait.Until(t, "the metric has the problem", func() bool { return slices.ContainsFunc(c.brokers, alarms) })
		disk.(*vfs.Mem).SetCapacity(0)
		c.awaitCluster("status", 0, `^3 .* up `)
		wait.Pass(30 * time.Second) // until the controller looks at the disks again
		wait.Until(t, "the metric is well", func() bool { return !slices.ContainsFunc(c.brokers, alarms) })
	})
}

func TestClusterDrain(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		refused := func(why string) {
			t.Helper()
			if r := c.cluster("drain 1 --yes").want(call.Failed, why); strings.Count(r.out+r.err, "\n") != 1 {
				t.Errorf("the refusal is not one line: %s%s", r.out, r.err)
			}
			if out := c.cluster("config").want(0).out; strings.Contains(out, "drain") {
				t.Errorf("the refusal has changed the cluster:\n%s", out)
			}
		}
		limit := func(bytes int64) {
			for i := 1; i < 3; i++ {
				disk, _ := c.nodes.Dir(i)
				disk.(*vfs.Mem).SetCapacity(bytes)
			}
		}
		c.cluster("drain one").want(call.Usage)
		c.cluster("drain 9").want(call.NotFound, `no broker 9`)
		c.cluster("drain 1 --cancel").want(call.Failed, `not being drained`)
		c.cluster("config set blumfeld.drain.brokers=one").want(call.Failed, `Not a valid node ID`)
		topic := c.crowdedTopic()
		wide := c.placedTopic("wide", 1, 3, "1")
		refused(`wide-0 needs 3 brokers`)
		c.run("topic", "delete", wide, "--yes").want(0)
		limit(258 << 20)
		c.awaitCluster("drain 1 --dry-run", call.Failed, `enough disk space`)
		refused(`enough disk space for 1 partition, such as crowded-0`)
		limit(0)

		c.awaitCluster("drain 1", call.Usage, `^6 moves, 3.8 MiB to copy`, `Add --yes`)
		c.cluster("drain 1 --yes --detach").want(0, `Draining broker 1`)
		waiting := c.start(types(""), clusterArgs("drain 1")...)
		wait.Until(t, "the command shows the progress", func() bool { return strings.Contains(waiting.err.String(), "replica") })
		waiting.interrupt()
		waiting.wait().want(call.Interrupted, `continues in the background`)
		c.cluster("status").want(0, `^note +draining: broker 1$`)
		c.cluster("drain 1 --cancel").want(0, `Canceled the drain of broker 1`)
		c.cluster("config set blumfeld.balance.bytes.per.second=10000000").want(0)
		c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return !slices.Contains(p.Replicas, 1) })
		c.awaitCluster("status", 0, `^1 .* up +0 +0 `)

		c.cluster("move %s --to 1,2 --replicas 2 --yes", topic).want(0)
		c.nodes.Kill(0)
		c.awaitCluster("status", call.Unwell, `down: broker 1`, `cluster drain 1`)
		c.cluster("drain 1 --yes").want(0, `100% no replicas left`, `Drained and removed broker 1`)
		c.awaitCluster("status", call.Unwell, `: 2 brokers`, `^2 .* up +\d +6 `, `^3 .* up +\d +6 `, `missing: controller 1`)
	}, "blumfeld.balance.bytes.per.second=1000")
}

func TestClusterDrainOfTheOnlyBroker(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.cluster("drain 1 --yes").want(call.Failed, `no other broker`)
		c.cluster("balance").want(0, `The cluster is balanced`)
	})
}
