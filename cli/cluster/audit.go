package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/audit"
	"blumfeld/internal/audit/collect"
)

type auditFlags struct {
	query         audit.Query
	since, before string
	limit         int
}

func auditCommand(c *call.Call) *cobra.Command {
	var f auditFlags
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Show administrative changes, failed authentication and denied requests",
		Long: "Show the newest events in the audit logs of all nodes, oldest first. A filter that ends in * matches a prefix.\n" +
			"If a node's events are missing, the command prints the others, names the node, and fails.",
		Example: "  blumfeld cluster audit --changes --since 24h\n" +
			"  blumfeld cluster audit --type topic --action delete --resource 'orders*'\n" +
			"  blumfeld cluster audit --result denied --principal billing --json",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.RunE = run(c, func(ctx context.Context, a *admin.Client, _ []string) error {
		if err := f.parse(cmd); err != nil {
			return err
		}
		page, err := readAudit(ctx, a, f.query, f.limit)
		if err != nil {
			return err
		}
		return printAudit(c, page)
	})

	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "", "only events at or after this `TIME`, such as 15m, 7d, today or 2026-01-31 14:02")
	flags.StringVar(&f.before, "before", "", "only events before this `TIME`")
	flags.StringVar(&f.query.Principal, "principal", "", "only events of this `USER`")
	flags.StringVar(&f.query.Address, "address", "", "only events from this client `ADDRESS`")
	flags.StringVar(&f.query.Action, "action", "", "only this `ACTION`, such as create, delete or authenticate")
	flags.StringVar(&f.query.ResourceType, "type", "", "only this resource `TYPE`, such as topic, group, acl, user or subject")
	flags.StringVar(&f.query.Resource, "resource", "", "only the resource with this `NAME`")
	flags.StringVar((*string)(&f.query.Result), "result", "", "only this `RESULT`: "+terminal.List(audit.Results()))
	flags.BoolVar(&f.query.ChangesOnly, "changes", false, "leave out refused requests and routine changes")
	flags.IntVarP(&f.limit, "limit", "n", audit.DefaultLimit, "show at most `N` events; 0 shows all")
	return cmd
}

// parse validates the flags and completes the query.
func (f *auditFlags) parse(cmd *cobra.Command) (err error) {
	if f.limit < 0 {
		return call.Errorf(call.Usage, "--limit must not be negative")
	}
	if result := f.query.Result; result != "" && !slices.Contains(audit.Results(), result) {
		return call.Errorf(call.Usage, "unknown result %q", result).Try("Use one of %s.", terminal.List(audit.Results()))
	}
	if cmd.Flags().Changed("since") {
		if f.query.Since, err = auditTime("--since", f.since); err != nil {
			return err
		}
	}
	if cmd.Flags().Changed("before") {
		f.query.Before, err = auditTime("--before", f.before)
	}
	return err
}

func auditTime(flag, text string) (time.Time, error) {
	point, err := admin.ParsePoint(text, time.Now())
	if err != nil || point.Time.IsZero() {
		return time.Time{}, call.Errorf(call.Usage, "%s: %q is not a time", flag, text).
			Try("Use a duration such as 15m or 7d, or a time such as 14:02 or 2026-01-31 14:02.")
	}
	return point.Time, nil
}

// readAudit reads pages until it has limit events, or all of them if limit is 0.
func readAudit(ctx context.Context, a *admin.Client, q audit.Query, limit int) (all collect.Page, err error) {
	for {
		q.Limit = audit.MaxLimit
		if limit > 0 {
			q.Limit = limit - len(all.Events)
		}
		page, err := collect.Events(ctx, a, q)
		if err != nil {
			return all, err
		}
		all.Events = append(all.Events, page.Events...)
		all.More = page.More
		for _, m := range page.Missing {
			if !slices.ContainsFunc(all.Missing, func(known collect.Missing) bool { return known.Node == m.Node }) {
				all.Missing = append(all.Missing, m)
			}
		}

		enough := limit > 0 && len(all.Events) >= limit
		if enough || !page.More || len(page.Events) == 0 {
			return all, nil
		}
		q.Before = page.Events[len(page.Events)-1].Time
	}
}

func printAudit(c *call.Call, page collect.Page) error {
	slices.Reverse(page.Events)
	none := "No audit events found."
	if len(page.Missing) > 0 {
		none = "None of the events that could be read match."
	}
	if err := printList(c, page.Events, none, auditTable); err != nil {
		return err
	}
	if page.More {
		c.Notef("There are older events. Raise --limit, or use --limit 0 for all.\n")
	}
	if len(page.Missing) == 0 {
		return nil
	}
	for _, m := range page.Missing {
		c.Notef("warning: missing events from %v\n", m)
	}
	return &call.Error{Code: call.Failed, Err: errors.New("the result is incomplete"), Remedy: "See blumfeld cluster status."}
}

func auditTable(t *terminal.Terminal, events []audit.Event) error {
	table := t.Table("time", "node", "principal", "address", "action", "type", "resource", "result", "details")
	for _, e := range events {
		result := string(e.Result)
		if e.Count > 1 {
			result += fmt.Sprintf("(%d)", e.Count)
		}
		table.Row(e.Time.Local().Format(time.DateTime), e.Node, e.Principal, e.Address, e.Action, e.ResourceType,
			e.Resource, result, e.Details())
	}
	return table.Flush()
}
