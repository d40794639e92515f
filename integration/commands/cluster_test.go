//go:build synctests && long

package commands

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// clusterArgs returns the arguments of `blumfeld cluster`. No name in these tests has a space.
func clusterArgs(format string, args ...any) []string {
	return strings.Fields("cluster " + fmt.Sprintf(format, args...))
}

func (c *target) cluster(format string, args ...any) result {
	c.t.Helper()
	return c.run(clusterArgs(format, args...)...)
}

// awaitCluster repeats a command that changes nothing, until it has this exit code and matches all patterns.
func (c *target) awaitCluster(line string, code call.Code, patterns ...string) {
	c.t.Helper()
	wait.For(c.t, func() error { return c.cluster("%s", line).check(code, patterns...) })
}

// placedTopic creates a topic, and waits until every broker knows that all replicas are in sync.
func (c *target) placedTopic(prefix string, partitions int32, replicas int, minISR string) string {
	c.t.Helper()
	name := c.name(prefix)
	configs := map[string]*string{"min.insync.replicas": &minISR}
	if _, err := kadm.NewClient(c.client()).CreateTopic(c.t.Context(), partitions, int16(replicas), configs, name); err != nil {
		c.t.Fatal(err)
	}
	c.awaitPlacement(name, func(p kadm.PartitionDetail) bool { return len(p.ISR) == replicas && p.Leader >= 0 })
	return name
}

// awaitPlacement waits until all partitions of a topic are as wanted on every broker.
func (c *target) awaitPlacement(topic string, wanted func(kadm.PartitionDetail) bool) {
	c.t.Helper()
	for _, address := range c.brokers {
		wait.For(c.t, func() error {
			client := c.client(kgo.SeedBrokers(address)) // only its first request goes to this broker
			defer client.Close()
			topics, err := kadm.NewClient(client).ListTopics(c.t.Context(), topic)
			if err != nil || len(topics[topic].Partitions) == 0 {
				return fmt.Errorf("%s does not know %s: %v", address, topic, err)
			}
			for _, p := range topics[topic].Partitions {
				if !wanted(p) {
					return fmt.Errorf("%s has %+v", address, p)
				}
			}
			return nil
		})
	}
}

func TestClusterStatus(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.placedTopic("well", 3, len(c.brokers), "1")
		c.awaitCluster("status", 0, `^Controllers: .*\(active\)`, `^1 +\S+:\d+ +- +up +\d+ +\d+ `, `^The cluster is healthy\.$`)
		var s struct {
			Well                 bool
			Brokers, Controllers []struct{ ID int32 }
		}
		c.until(clusterArgs("status --json"), `"problems":\[\]`).decode(&s)
		if !s.Well || len(s.Brokers) != len(c.brokers) || len(s.Controllers) != len(c.brokers) {
			t.Errorf("the status is %+v", s)
		}
		c.cluster("statsu").want(call.Usage, `Did you mean blumfeld cluster status\?`)
	})
}

// TestClusterWithDeadBroker follows a broker from its death until the cluster has forgotten it.
func TestClusterWithDeadBroker(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.CreateTopicOn(c.client(), "alone", []int32{3})
		c.nodes.CreateTopicOn(c.client(), "pair", []int32{3, 1})
		c.placedTopic("strict", 1, 3, "3")
		c.awaitCluster("status", 0)
		c.cluster("unregister 3 --yes").want(call.Failed, `broker 3 is not down`)
		c.nodes.Kill(2)
		c.awaitCluster("status", call.Unwell, `^3 +\S+ +- +down `, `down: broker 3$`, `missing: controller 3$`, `no leader: alone-0$`,
			`below min.insync.replicas: strict-0$`, `under-replicated: pair-0$`, `^blumfeld: the cluster has 5 problems$`)
		c.cluster("status --json").want(call.Unwell, `"well":false`, `"kind":"no_leader","text":"no leader","subjects":\["alone-0"\]`)
		c.cluster("controllers").want(0, `^3 +missing +- `)
		c.cluster("dirs").want(call.Failed, `^2 +/memory/data +online`, `incomplete: broker 3 is down`)
		c.cluster("transactions").want(call.Failed, `their transactions are unknown`, `incomplete`)
		c.cluster("config --broker 3").want(call.NotFound, `broker "3" is unknown or not running`)
		c.cluster("move pair --to 2,3").want(call.Failed, `broker 3 is down`)
		c.cluster("move pair --off 3 --yes").want(0, `^pair-0 +3,1 +1,2 `, `^Finished 1 move\.`)
		c.cluster("unregister 3").want(call.Usage, `It still has 2 replicas`, `Add --yes`)
		c.runAs(types("y\n"), clusterArgs("unregister 3")...).want(0, `Unregistered broker 3`)
		c.awaitCluster("status", call.Unwell, `^3 +- +- +down `)
	})
}

// TestClusterStatusWithSilentBroker also gives the command the silent broker as a seed.
func TestClusterStatusWithSilentBroker(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.placedTopic("orders", 3, 3, "1")
		c.awaitCluster("status", 0)
		victim := (c.nodes.ActiveController() + 1) % 3
		c.nodes.Pause(victim)
		defer c.nodes.Resume(victim)
		for first := range c.brokers {
			began := time.Now()
			c.cluster("status -b %s,%s", c.brokers[first], c.brokers[(first+1)%3]).want(call.Unwell, fmt.Sprintf(`not responding: broker %d$`, victim+1))
			if took := time.Since(began); took > 3*time.Second {
				t.Errorf("status takes %v of fake time", took)
			}
		}
	}, "broker.session.timeout.ms=60000")
}

func TestClusterStatusWithoutQuorum(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.Killed(1, 2)
		c.awaitCluster("status", call.Unwell, `no active controller`, `broker 2, broker 3$`)
		c.nodes.Kill(0)
		c.cluster("status").want(call.Unreachable)
	})
}

func TestClusterConfig(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		const key = "log.cleaner.backoff.ms"
		c.cluster("config").want(0, `^node.id +start +restart +1$`)
		c.cluster("config set %s=14000", key).want(0, `^Set `+key+` for all brokers\.$`)
		c.cluster("config set --broker 1 %s=13000", key).want(0, `for broker 1\.$`)
		c.awaitCluster("config --broker 1 "+key, 0, ` broker +live +13000$`)
		c.cluster("config unset --broker 1 %s --json", key).want(0, `^\{"keys":\["`+key+`"\]\}$`)
		c.awaitCluster("config --json "+key, 0, `^\[\{"name":"`+key+`","value":"14000","source":"cluster","read_only":false,"sensitive":false\}\]$`)
		c.cluster("config unset %s", key).want(0)
		c.awaitCluster("config --all", 0, `^`+key+` +default +live +15000$`)

		group := c.name("packers")
		c.cluster("config set --group %s share.auto.offset.reset=earliest", group).want(0)
		c.awaitCluster("config --group "+group, 0, `^share.auto.offset.reset +group +live +earliest$`)
		c.run("cluster", "config", "set", "--client-metrics", group, "metrics=a\x1b[2J").want(0)
		c.awaitCluster("config --client-metrics "+group, 0, `^metrics +client_metrics +live +a\\x1b\[2J$`)
		c.cluster("config set --loggers 1 root=WARN").want(0, `the loggers of broker 1`)
		c.cluster("config --loggers 1 root").want(0, ` WARN$`)

		c.cluster("config set %s=soon", key).want(call.Failed, `soon`, `Nothing was changed`)
		c.cluster("config set log.retention.ms=1").want(call.Usage, `may delete currently retained records`, `Add --yes`)
		c.cluster("config unset log.cleanup.policy").want(call.Usage, `Add --yes`)
		c.cluster("config unset log.retention.bytes --yes").want(0)
		c.cluster("config set node.id=7").want(call.Failed, `node.id`)
		c.cluster("config set log.retention.msec=1").want(call.NotFound, `unknown .*key "log.retention.msec"`)
		c.cluster("config set %s", key).want(call.Usage, `KEY=VALUE`)
		c.cluster("config set --broker= %s=1", key).want(call.Usage, `empty`)
		c.cluster("config nothing").want(call.NotFound)
		c.run("__complete", "cluster", "config", "set", "log.cleaner.b").want(0, `^`+key+`$`)
		c.run("__complete", "cluster", "config", "--broker", "").want(0, `^1$`)
	})
}

func TestClusterElect(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.placedTopic("elect", 1, len(c.brokers), "1")
		c.cluster("elect %s", topic).want(0, `No partition needs an election`)
		c.cluster("elect %s --unclean --json", topic).want(0, `\A\[\]\n\z`)
		c.cluster("elect %s -p 1", topic).want(call.NotFound, `no partition 1`)
		c.cluster("elect no-such-topic").want(call.NotFound)
		if len(c.brokers) == 3 {
			for _, first := range []int32{2, 3} {
				c.cluster("move %s --to %d,1,%d --yes", topic, first, 5-first).want(0)
				c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return p.Replicas[0] == first })
				c.cluster("elect %s", topic).want(0)
				c.awaitPlacement(topic, func(p kadm.PartitionDetail) bool { return p.Leader == first })
			}
		}
	})
}

func TestClusterElectUnclean(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.CreateTopicOn(c.client(), "orders", []int32{2, 3})
		c.awaitCluster("status", 0, `1 topic`)
		c.nodes.Kill(2)
		c.awaitCluster("status", call.Unwell, `under-replicated: orders-0$`)
		c.nodes.Kill(1)
		c.nodes.Start(2)
		c.awaitCluster("status", call.Unwell, `down: broker 2$`, `no leader: orders-0$`)
		c.cluster("elect").want(call.Failed, `^orders-0 +\S`, `1 of 1 election failed`)
		c.runAs(types("n\n"), clusterArgs("elect --unclean")...).want(call.Failed, `^orders-0 +2,3$`, `lost permanently`, `nothing was changed`)
		c.cluster("elect --unclean --yes --json").want(0, `^\[\{"topic":"orders","partition":0,"elected":true,"error":""\}\]$`)
		c.awaitCluster("status", call.Unwell, `under-replicated: orders-0$`)
	})
}

func TestClusterFeatures(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.cluster("features").want(0, `^transaction.version +2 +0 +2$`)
		c.cluster("features --json").want(0, `\{"name":"group.version","level":1,"min":0,"max":1\}`)
		c.cluster("features upgrade group.version").want(0, `already at these levels`)
		c.cluster("features upgrade group.version=0").want(call.Usage, `is at level 1`)
		c.cluster("features upgrade colour").want(call.NotFound)
		c.cluster("features downgrade group.version").want(call.Usage, `requires a level from 0 to 1`)
		c.cluster("features downgrade group.version=0").want(call.Usage, `^group.version +1 +0$`, `Add --yes`)
	})
}

// TestClusterFeaturesChange would disturb the other tests of a shared cluster.
func TestClusterFeaturesChange(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.cluster("features upgrade kraft.version --yes").want(0) // it is 0 with controller.quorum.voters
		c.cluster("features downgrade share.version=0 streams.version=0 --yes").want(0)
		for _, address := range c.brokers {
			c.awaitCluster("features -b "+address, 0, `^share.version +0 `)
		}
		c.cluster("features upgrade --yes --json").want(0, `^\[\{"name":"share.version","from":0,"to":2\},\{"name":"streams.version","from":0,"to":1\}\]$`)
		c.awaitCluster("features", 0, `^share.version +2 `)
	})
}

// TestClusterControllers has the refusals. The voters in memory are fixed, so integration/cluster replaces a controller.
func TestClusterControllers(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		c.awaitCluster("controllers", 0, `^\d +active +\d+ `)
		var all []struct{ State string }
		c.cluster("controllers --json").decode(&all)
		if len(all) != len(c.brokers) {
			t.Errorf("the controllers are %+v", all)
		}
		c.cluster("controllers add 1 %s", c.brokers[0]).want(call.Failed, `already part of|single node`)
		c.cluster("controllers add 4 nowhere").want(call.Usage, `HOST:PORT`)
		c.cluster("controllers remove 9").want(call.NotFound, `no controller 9`)
		c.cluster("controllers remvoe 1").want(call.Usage, `Did you mean`)
		c.runAs(types("n\n"), clusterArgs("controllers remove 1")...).want(call.Failed, `is the only controller|requires 2 of 2 controllers`)
		c.cluster("unregister 1 --yes").want(call.Failed, `broker 1 is not down`)
		c.cluster("unregister 9 --yes").want(call.NotFound, `no broker 9`)
	})
}

func TestClusterControllersAtControllerListener(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.awaitCluster("controllers -b "+strings.Replace(c.brokers[0], ":9092", ":9093", 1), 0, `^\d +active .*:9093$`, `^\d +standby .*:9093$`)
	})
}
