//go:build synctests && long

package commands

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/internal/status"
)

// follow runs the first command that the status advises, until none of these findings is left.
func (c *target) follow(kinds ...string) {
	c.t.Helper()
	wait.For(c.t, func() error {
		var v status.Verdict
		if err := json.Unmarshal([]byte(c.cluster("status --json").out), &v); err != nil {
			return err
		}
		left := slices.DeleteFunc(append(v.Problems, v.Notes...), func(f status.Finding) bool { return !slices.Contains(kinds, f.Kind) })
		for _, f := range left {
			for _, step := range f.Commands {
				if step.Action == "run" {
					c.t.Log(step.Args)
					c.run(step.Args...).want(0)
					return fmt.Errorf("still advised: %v", step.Args)
				}
			}
		}
		if len(left) > 0 {
			return fmt.Errorf("no command for %v: %s", left, left[0].Remedy)
		}
		return nil
	})
}

func TestAdviceForABrokerThatIsGone(t *testing.T) {
	for _, replicas := range [][]int32{{3}, {3, 1}, {3, 1, 2}} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			own(t, false, func(t *testing.T, c *target) {
				c.nodes.CreateTopicOn(c.client(), "orders", replicas)
				c.placedTopic("strict", 2, 3, "3")
				c.awaitCluster("status", 0)
				c.nodes.Kill(2)
				c.awaitCluster("status", call.Unwell, `down: broker 3$`, `controllers remove 3\.$`)
				c.follow("broker_down", "no_leader", "below_min_isr", "under_replicated")
				c.runAs(pipes("x"), "produce", "orders").want(0)
				c.runAs(pipes("x"), "produce", "strict").want(0)
			})
		})
	}
}

func TestAdviceForALostLog(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.nodes.CreateTopicOn(c.client(), "orders", []int32{1})
		c.runAs(pipes("x"), "produce", "orders").want(0)
		c.nodes.Stop(0)
		disk, dir := c.nodes.Dir(0)
		c.nodes.Check(disk.RemoveAll(dir + "/orders-0"))
		c.nodes.Start(0)
		c.awaitCluster("status", call.Unwell, `restore the log files\. At the risk of losing records, stop node 1 .*: blumfeld accept-loss orders-0\.$`)
	})
}

func TestAdviceForAReadOnlyRegistry(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.run("topic", "create", "_schemas:1:1,cleanup.policy=compact").want(0)
		c.awaitCluster("status", 0, `schema registry is not accepting schemas`)
		c.follow("registry_read_only")
		c.awaitCluster("status", 0)
	})
}

func TestErrorsNameTheStateOfTheCluster(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.placedTopic("strict", 1, 3, "3")
		c.nodes.Kill(2)
		c.awaitCluster("status", call.Unwell, `below min.insync.replicas`)
		c.runAs(pipes("x"), "produce", "strict").want(call.Unreachable, `^The cluster is unhealthy \(down: broker 3; .*below min.insync.replicas: strict-0\)`)
		c.nodes.Kill(1)
		c.awaitCluster("status", call.Unwell, `If nodes 2,3 are permanently lost.* recover-quorum 1\.$`, `^1 +\S+ +- +up +- `)
		if out := c.cluster("status").out; strings.Contains(out, "cluster drain") || strings.Contains(out, "controllers remove") {
			t.Errorf("this advice needs a majority:\n%s", out)
		}
		c.run("topic", "describe", "strict", "--json", "-b", c.brokers[0]).want(call.Unreachable, `"isr":null`, `no active controller`)
		for _, change := range []string{"create new", "add-partitions strict 2", "delete strict --yes"} {
			c.run(strings.Fields("topic "+change+" -b "+c.brokers[0])...).want(call.Failed, `no active controller`)
		}
	})
}
