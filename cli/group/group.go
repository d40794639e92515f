// Package group implements `blumfeld group` for classic, consumer, share and streams groups. It owns the flags, plans
// and output, and does not contain Kafka requests (see packages admin and redrive).
package group

import (
	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

// Command returns the command `group`.
func Command(c *call.Call) *cobra.Command {
	return call.Family("group", "List, describe, reset and delete consumer groups",
		listCommand(c), describeCommand(c), resetCommand(c), deleteCommand(c), deleteOffsetsCommand(c),
		deadLettersCommand(c), redriveCommand(c))
}

// refuseActive spares the user a question whose answer the coordinator would refuse.
func refuseActive(g *admin.Group) error {
	if !g.IsActive() {
		return nil
	}
	return call.Errorf(call.Failed, "group %s has %s; only empty groups can be changed", g.Name, terminal.Count(len(g.Members), "member")).
		Try("Stop its consumers; blumfeld group describe lists them. A killed consumer remains a member until its session times out.")
}
