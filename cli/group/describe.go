package group

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/internal/status/survey"
)

type description struct {
	summary
	Coordinator int32      `json:"coordinator"`
	Protocol    string     `json:"protocol"`
	Assignor    string     `json:"assignor"`
	Members     []member   `json:"members"`
	Partitions  []position `json:"partitions"`  // those with a commit or a member
	Uncommitted []position `json:"uncommitted"` // all without a commit; their lag is the number of their records

	History *grouphistory.History `json:"history"`         // nil: the broker keeps none
	Queue   *queuestatus.Queue    `json:"queue,omitempty"` // only for a share group with queue settings

	all         []position
	queueConfig queuestatus.Config
}

type member struct {
	ID         string     `json:"member_id"`
	ClientID   string     `json:"client_id"`
	InstanceID string     `json:"instance_id"`
	Host       string     `json:"host"`
	Assigned   assignment `json:"assigned"`
	Standby    assignment `json:"standby"`

	Pushed *clientmetrics.Client `json:"pushed,omitempty"`

	client string
}

type position struct {
	Topic     string          `json:"topic"`
	Partition int32           `json:"partition"`
	Offset    terminal.Number `json:"offset"`
	End       terminal.Number `json:"end_offset"`
	Lag       terminal.Number `json:"lag"`

	client string
}

type assignment []topicPartitions

type topicPartitions struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

func newAssignment(in admin.Assignment) assignment {
	out := assignment{}
	for _, t := range in {
		out = append(out, topicPartitions(t))
	}
	return out
}

// String has the format of `group reset --topic`.
func (a assignment) String() string {
	var words []string
	for _, t := range a {
		words = append(words, t.Topic+":"+terminal.List(t.Partitions))
	}
	return strings.Join(words, " ")
}

func describeCommand(c *call.Call) *cobra.Command {
	return &cobra.Command{
		Use: "describe GROUP", Short: "Show a group's members, per-partition lag, queue status and history", Args: cobra.ExactArgs(1), ValidArgsFunction: call.First(c.Groups),
		Example: `  blumfeld group describe billing
  blumfeld group describe billing --json | jq .total_lag`,
		RunE: c.RunAdmin(func(ctx context.Context, a *call.Admin, args []string) error {
			var g *admin.Group
			err := a.Read(ctx, func() (err error) {
				if g, err = a.Group(ctx, args[0]); err != nil {
					return err
				}
				return addLag(ctx, a, []*admin.Group{g})
			})
			if err != nil {
				return err
			}
			d, pushed := describe(g), clientmetrics.OfMembers(ctx, a.Client, g)
			for i, m := range d.Members {
				if client, ok := pushed[m.ID]; ok {
					d.Members[i].Pushed = &client
				}
			}
			if d.History, d.queueConfig, err = survey.GroupHistory(ctx, a.Client, g); err != nil {
				c.Notef("warning: %v\n", err) // the rest is complete, so the command succeeds
			}
			var gaps []error
			d.Queue, gaps = survey.Queue(ctx, a.Client, g, d.queueConfig)
			for _, gap := range gaps {
				c.Notef("warning: %v\n", gap) // the affected partitions are marked as unknown
			}
			return a.Print(d, func() error { return d.print(c.Terminal) })
		}),
	}
}

func describe(g *admin.Group) description {
	d := description{
		summary: summarize(g), Coordinator: g.Coordinator, Protocol: g.Protocol, Assignor: g.Assignor,
		Members: []member{}, Partitions: []position{}, Uncommitted: []position{},
	}
	for _, m := range g.Members {
		d.Members = append(d.Members, member{m.ID, m.ClientID, m.InstanceID, m.Host, newAssignment(m.Assigned), newAssignment(m.Standby), nil, m.Client()})
	}
	for _, c := range g.Commits {
		d.Partitions = append(d.Partitions, position{c.Topic, c.Partition, terminal.Number(c.Offset), terminal.Number(c.End), terminal.Number(c.Lag()), c.Client})
	}
	for _, p := range g.Positions() {
		row := position{p.Topic, p.Partition, terminal.Number(p.Offset), terminal.Number(p.End), terminal.Number(p.TotalLag), p.Client}
		if d.all = append(d.all, row); p.Offset < 0 && g.CommitsOffsets() {
			d.Uncommitted = append(d.Uncommitted, row)
		}
	}
	return d
}

func (d *description) print(out *terminal.Terminal) error {
	table := out.Table()
	table.Row("Group:", d.Name)
	table.Row("Type:", d.Type)
	if d.Type == admin.ClassicGroup && d.Protocol != "" && d.Protocol != "consumer" {
		table.Row("Protocol:", d.Protocol)
	}
	table.Row("State:", d.State)
	table.Row("Coordinator:", d.Coordinator)
	if d.Assignor != "" {
		table.Row("Assignor:", d.Assignor)
	}
	table.Row("Members:", d.MemberCount)
	table.Row("Lag:", d.TotalLag)
	if records := d.TotalLag - max(d.Lag, 0); records > 0 {
		table.Row("No commit:", terminal.Count(len(d.Uncommitted), "partition")+" with "+terminal.Count(int64(records), "record")+", included in the lag")
	}
	if d.queueConfig.Enabled {
		table.Row("Settings:", d.queueSettings())
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := d.printPartitions(out); err != nil {
		return err
	}
	if err := d.printQueue(out); err != nil {
		return err
	}
	if err := d.printMembers(out); err != nil {
		return err
	}
	return d.printHistory(out)
}

func (d *description) printPartitions(out *terminal.Terminal) error {
	if len(d.Partitions) == 0 {
		return nil
	}
	headers := []string{"topic", "partition", "committed", "end", "lag", "client"}
	if d.Type == admin.ShareGroup { // it commits nothing, and several members read a partition
		headers = []string{"topic", "partition", "start", "end", "lag"}
	}
	out.Printf("\n")
	table := out.Table(headers...)
	for _, p := range d.all {
		table.Row([]any{p.Topic, p.Partition, p.Offset, p.End, p.Lag, p.client}[:len(headers)]...)
	}
	return table.Flush()
}

func (d *description) printHistory(out *terminal.Terminal) error {
	h := d.History
	if h == nil {
		return nil
	}
	at := func(t time.Time) string { return t.Local().Format(time.DateTime) }
	if !h.Rebalancing.IsZero() {
		out.Printf("\nA rebalance has been running since %s.\n", at(h.Rebalancing))
	}
	if len(h.Events) == 0 {
		out.Printf("\nNo events since %s (%s).\n", at(h.Since), h.Limit())
		return nil
	}
	out.Printf("\nHistory since %s (%s):\n", at(h.Since), h.Limit())
	table := out.Table("time", "client", "host", "event")
	for _, e := range h.Events {
		table.Row(at(e.Time), e.Who(), e.Host, e.Text())
	}
	return table.Flush()
}

func (d *description) printMembers(out *terminal.Terminal) error {
	if len(d.Members) == 0 {
		return nil
	}
	headers := []string{"client", "host", "member", "partitions"}
	if d.Type == admin.StreamsGroup {
		headers = append(headers, "standby")
	}
	columns := len(headers)
	if slices.ContainsFunc(d.Members, func(m member) bool { return m.Pushed != nil }) {
		headers = append(headers, "metrics")
	}
	out.Printf("\n")
	table := out.Table(headers...)
	for _, m := range d.Members {
		measures := ""
		if m.Pushed != nil {
			measures = m.Pushed.Summary()
		}
		table.Row(append([]any{m.client, m.Host, m.ID, m.Assigned, m.Standby}[:columns], measures)[:len(headers)]...)
	}
	return table.Flush()
}
