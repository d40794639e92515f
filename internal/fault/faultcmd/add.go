package faultcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/fault"
)

const kinds = `Add a fault injection rule. FAULT is one of:

  lose-ack    apply the write, then close the connection
  in-doubt    apply the write, then respond with REQUEST_TIMED_OUT
  delay=2s    handle the request, but delay the response
  error=NAME  reject the request with this Kafka error
  redeliver   remove a group member just before it commits, so that its records are redelivered
  evict       remove a member from its group
  rebalance   revoke a member's partitions and reassign them
  fence       fence the producer just before it commits a transaction
  abort       reject a transaction commit with TRANSACTION_ABORTABLE
  outage      close the connection on every request, for the duration given by --for`

func addCommand(c *call.Call) *cobra.Command {
	cmd := &cobra.Command{
		Use: "add FAULT", Short: "Add a fault injection rule", Long: kinds,
		ValidArgsFunction: cobra.FixedCompletions(fault.Kinds(), cobra.ShellCompDirectiveNoFileComp),
		Example: `  blumfeld fault add redeliver --group billing
  blumfeld fault add error=NOT_ENOUGH_REPLICAS --topic orders --client shop --for 10s`,
	}
	cmd.Flags().SortFlags = false
	finish := fault.AddFlags(cmd.Flags())
	only := cmd.Flags().Int32("broker", 0, "add the rule only to broker `ID`")
	cmd.RunE = c.Run(func(ctx context.Context, args []string) error {
		rule, err := finish(args)
		if err != nil {
			return call.Errorf(call.Usage, "%w", err)
		}
		brokers, err := survey(ctx, c)
		if err != nil {
			return err
		}
		a := fault.Addition{Rule: rule}
		for _, b := range brokers {
			a.ID = max(a.ID, b.NextID)
		}
		if cmd.Flags().Changed("broker") {
			if brokers = slices.DeleteFunc(brokers, func(b *broker) bool { return b.Node != *only }); len(brokers) == 0 {
				return call.Errorf(call.NotFound, "no running broker has ID %d", *only)
			}
		}
		if err := add(ctx, c, brokers, a); err != nil {
			return err
		}
		t := sum(brokers, 0)[0]
		return c.Print(t, func() error {
			c.Printf("Added rule %d: %s\n", t.ID, t.Rule)
			if len(brokers) > 1 && rule.Limit() > 0 {
				c.Notef("Brokers %s each count requests independently.\n", terminal.List(t.Brokers))
			}
			return nil
		})
	})
	return cmd
}

// add adds a rule to all of the brokers or to none, so that a test does not depend on where the leaders are. On
// success, each broker's list contains only this rule. Concurrent commands visit the brokers in the same order, so the
// first broker normally resolves a conflict over an ID before the rule is active anywhere.
func add(ctx context.Context, c *call.Call, brokers []*broker, a fault.Addition) error {
	for _, b := range brokers {
		if b.err != nil {
			return call.Errorf(c.Explain(b.err).Code, "no rule was added: broker %d: %w", b.Node, b.err).Try("Use --broker ID to add the rule to a single broker.")
		}
	}
	for i, b := range brokers {
		b.Rules = make([]fault.Status, 1)
		err := ask(ctx, c, b.address, http.MethodPost, "/faults", a, &b.Rules[0])
		if err == nil {
			continue
		}
		unapplied := withdraw(ctx, c, brokers[:i], a.ID)
		if !unapplied {
			failure := fmt.Errorf("broker %d: %w", b.Node, err)
			return c.Explain(failure).Try("Another broker may already have applied the rule, so adding it again could apply the fault twice.")
		}
		if errors.As(err, new(*fault.ErrorResponse)) {
			b.read(ctx, c)
			if b.NextID > a.ID { // another command was faster
				a.ID = b.NextID
				return add(ctx, c, brokers, a)
			}
		}
		return fmt.Errorf("broker %d: %w", b.Node, err)
	}
	return nil
}

// withdraw removes a rule from the brokers, and reports whether it is certain that none of them applied it.
func withdraw(ctx context.Context, c *call.Call, brokers []*broker, id int) (unapplied bool) {
	unapplied = true
	for _, b := range brokers {
		var removed fault.List
		err := ask(context.WithoutCancel(ctx), c, b.address, http.MethodDelete, path(id), nil, &removed)
		switch {
		case err != nil:
			c.Notef("warning: cannot remove rule %d from broker %d: %v\n", id, b.Node, err)
			unapplied = false
		case slices.ContainsFunc(removed.Rules, func(r fault.Status) bool { return r.Applied > 0 }):
			c.Notef("warning: broker %d applied rule %d before it was removed\n", b.Node, id)
			unapplied = false
		}
	}
	return unapplied
}
