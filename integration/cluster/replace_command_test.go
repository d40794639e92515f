//go:build system

package cluster

import "testing"

// TestControllerReplacedByCommands follows the steps of docs/operations/recovery/quorum.md.
func TestControllerReplacedByCommands(t *testing.T) {
	t.Parallel()
	c := newNodes(t)
	c.StartAll()
	const running = runningController
	c.untilControllers(0, "", `\n1`+running+`2`+running+`3`+running+`$`)
	c.Kill(2)
	c.untilControllers(0, "", `\n3 +missing `)
	c.untilControllers(0, "remove 3 --yes", `\n2`+running+`$`)
	c.startAndAdd(0, c.addController())
	c.untilControllers(0, "", `\n2`+running+`4`+running+`$`)
}
