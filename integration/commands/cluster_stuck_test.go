//go:build synctests && long

package commands

import (
	"testing"

	"blumfeld/cli/call"
)

func TestDrainOfTheDeadTargetOfAMove(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		topic := c.crowdedTopic()
		c.cluster("move %s -p 0 --to 3 --throttle 1KB --yes --detach", topic).want(0)
		c.nodes.Kill(2)
		c.awaitCluster("status", call.Unwell, `down: broker 3`)
		c.cluster("drain 3 --yes").want(0, `Drained and removed broker 3`)
		c.awaitNoThrottle(topic)
	})
}

func TestDrainSaysWhyItStandsStill(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.crowdedTopic()
		c.cluster("drain 1 --yes --detach").want(0)
		c.awaitCluster("move --list", 0, `crowded-0`)
		c.nodes.Kill(0)
		c.awaitCluster("status", call.Unwell, `down: broker 1`)
		c.cluster("drain 1").want(call.Failed, `no leader to copy from`)
	}, "blumfeld.balance.bytes.per.second=1000")
}
