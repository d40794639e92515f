// Package group owns the commands of `blumfeld group`: their flags, their plans and their output. They treat classic, consumer, share and streams
// groups alike. The package must not know Kafka's requests, which package admin sends.
package group

import (
	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

// Command returns the command `group`.
func Command(c *call.Call) *cobra.Command {
	return call.Family("group", "List, describe, reset and delete groups of consumers",
		listCommand(c), describeCommand(c), resetCommand(c), deleteCommand(c), deleteOffsetsCommand(c))
}

// refuseActive spares the user a question whose answer the coordinator would refuse.
func refuseActive(g *admin.Group) error {
	if !g.IsActive() {
		return nil
	}
	return call.Errorf(call.Failed, "the group %s has %s, and Kafka changes only groups without members", g.Name, terminal.Count(len(g.Members), "member")).
		Try("Stop its consumers; blumfeld group describe shows them. One that was killed stays a member until its session ends.")
}
