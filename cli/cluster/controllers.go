package cluster

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

// The states of a controller.
const (
	active  = "active"
	standby = "standby"
	missing = "missing"
)

type controller struct {
	ID        int32  `json:"id"`
	State     string `json:"state"`
	Lag       int64  `json:"lag"` // -1: unknown
	Directory string `json:"directory_id"`
	Address   string `json:"address"` // "": unknown, or a single node
}

func controllersOf(q *admin.Quorum) (all []controller) {
	if q == nil {
		return nil
	}
	for _, v := range q.Voters {
		row := controller{ID: v.ID, State: standby, Lag: v.Lag, Address: v.Address}
		if v.Missing {
			row.State = missing
		} else if v.ID == q.Leader {
			row.State = active
		}
		if v.Directory != [16]byte{} {
			row.Directory = base64.RawURLEncoding.EncodeToString(v.Directory[:])
		}
		all = append(all, row)
	}
	return all
}

func controllerTable(t *terminal.Terminal, rows []controller) error {
	table := t.Table("controller", "state", "lag", "directory", "address")
	for _, v := range rows {
		lag := ""
		if v.Lag >= 0 {
			lag = fmt.Sprint(v.Lag)
		}
		table.Row(v.ID, v.State, lag, v.Directory, v.Address)
	}
	return table.Flush()
}

// changed is the JSON of a command that adds or removes a node.
type changed struct {
	ID int32 `json:"id"`
}

func printChanged(c *call.Call, id int32, format string) error {
	return c.Print(changed{id}, func() error { c.Printf(format, id); return nil })
}

func controllersCommand(c *call.Call) *cobra.Command {
	return parent(&cobra.Command{
		Use: "controllers", Short: "List the controllers",
		Long:    "List the controllers. The lag counts entries of the metadata log. Here -b can also name a controller listener.",
		Example: "  blumfeld cluster controllers\n  blumfeld cluster controllers -b host1:9093",
		RunE: run(c, func(ctx context.Context, a *admin.Client, _ []string) error {
			q, err := a.Quorum(ctx)
			if err != nil {
				return err
			}
			return printList(c, controllersOf(q), "There are no controllers.", controllerTable)
		}),
	}, addControllerCommand(c), removeControllerCommand(c))
}

func addControllerCommand(c *call.Call) *cobra.Command {
	var listener string
	cmd := &cobra.Command{
		Use: "add ID HOST:PORT", Short: "Make a new node a controller", Args: cobra.ExactArgs(2), ValidArgsFunction: cobra.NoFileCompletions,
		Long:    "Make a new node a controller. Start it first, with controller.quorum.bootstrap.servers. HOST:PORT is its controller listener.",
		Example: "  blumfeld cluster controllers add 4 host4:9093",
		RunE: run(c, func(ctx context.Context, a *admin.Client, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			host, digits, _ := net.SplitHostPort(args[1])
			port, err := strconv.ParseUint(digits, 10, 16)
			if err != nil || host == "" || port == 0 {
				return call.Errorf(call.Usage, "%q is not the address of a controller", args[1]).Try("Write HOST:PORT.")
			}
			switch err := a.AddVoter(ctx, id, listener, host, uint16(port)); {
			case errors.Is(err, kerr.RequestTimedOut):
				return call.Errorf(call.Failed, "%w", err).Try("Check that node %d runs and listens there, and try again.", id)
			case err != nil:
				return err
			}
			return printChanged(c, id, "Added controller %d.\n")
		}),
	}
	cmd.Flags().StringVar(&listener, "listener", "CONTROLLER", "the `NAME` of the controller listener")
	return cmd
}

func removeControllerCommand(c *call.Call) *cobra.Command {
	return c.Asks(&cobra.Command{
		Use: "remove ID", Short: "Remove a controller from the quorum", Args: cobra.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Remove a controller from the quorum. If it runs, it continues as an observer, and its broker keeps working.\n" +
			"Before its next start, add it again or take controller out of its process.roles.",
		Example: "  blumfeld cluster controllers remove 3",
		RunE: run(c, func(ctx context.Context, a *admin.Client, args []string) error {
			id, err := nodeID(args[0])
			if err != nil {
				return err
			}
			q, err := a.Quorum(ctx)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(q.Voters, func(v admin.Voter) bool { return v.ID == id })
			if i < 0 {
				return call.Errorf(call.NotFound, "the cluster has no controller %d", id).Try("See blumfeld cluster controllers.")
			}
			left := len(q.Voters) - 1
			if left == 0 {
				return fmt.Errorf("controller %d is the only one", id)
			}
			err = c.Confirm(ctx, fmt.Sprintf("Remove controller %d?", id), func(t *terminal.Terminal) {
				controllerTable(t, controllersOf(q))
				t.Printf("Without controller %d, the cluster needs %d of %s.\n", id, left/2+1, terminal.Count(left, "controller"))
			})
			if err != nil {
				return err
			}
			if err := a.RemoveVoter(ctx, q.Voters[i]); err != nil {
				return err
			}
			return printChanged(c, id, "Removed controller %d.\n")
		}),
	})
}
