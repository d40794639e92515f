//go:build synctests && long

package commands

import (
	"strings"
	"testing"
	"time"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// Broker 3 is replaced while it is down. Only it has the second record of "unclean", and the new leader gives that offset to another one.
func TestStraysGoOnlyWithProof(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		n := c.nodes
		for topic, replicas := range map[string][]int32{"moved": {1, 3}, "deleted": {1, 3}, "unclean": {3, 2}} {
			n.CreateTopicOn(n.Admin, topic, replicas)
			n.Produce(n.Client(), topic, "first")
		}
		n.Stop(1)
		c.awaitCluster("status", call.Unwell, `down: broker 2$`)
		n.Produce(n.Client(), "unclean", "only on 3")
		n.Kill(2)
		n.Start(1)
		c.awaitCluster("status", call.Unwell, `down: broker 3$`)
		c.cluster("elect --unclean --yes").want(0)
		n.Produce(n.Client(), "unclean", "only on 2")
		c.run("topic", "delete", "deleted", "--yes").want(0)
		c.cluster("move --off 3 --yes").want(0)
		n.Start(2)
		wait.Pass(20 * time.Second)
		if out := c.cluster("strays").want(0, `^3 .* unclean-0\.\w+-stray`).out; strings.Contains(out, "moved-0") || strings.Contains(out, "deleted-0") {
			t.Errorf("the moved replica and the deleted topic have their proofs, but the strays are:\n%s", out)
		}
		c.awaitCluster("status", 0, `^note +stray directories on broker 3: .*unclean-0\.\w+-stray \([1-9]\d+ bytes\)`, `cluster strays delete 3`)
		c.cluster("status --json").want(0, `"folder": ?"unclean-0\.`)
		c.cluster("strays delete 1 moved-0 --yes").want(call.NotFound, `no stray directory`)
		c.cluster("strays delete 3").want(call.Usage, `only copy`, `Add --yes`)
		c.cluster("strays delete 3 --yes").want(0, `Deleted 1 stray directory`)
		c.cluster("strays").want(0, `No stray directories`)
	}, "min.insync.replicas=1")
}
