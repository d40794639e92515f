package topic

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"blumfeld/admin"
	"blumfeld/broker/config"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/lib/units"
	"blumfeld/internal/retention"
)

type alteration struct {
	c     *call.Call
	unset []string
}

type altered struct {
	Name string `json:"name"`
	Old  string `json:"old"`
	New  string `json:"new"`
}

func alterCommand(c *call.Call) *cobra.Command {
	o := &alteration{c: c}
	cmd := &cobra.Command{
		Use: "alter TOPIC [KEY=VALUE...]", Short: "Change a topic's configuration", Args: cobra.MinimumNArgs(1), ValidArgsFunction: call.First(c.Topics),
		Long: "Change a topic's configuration. Prompts for confirmation if the change could delete existing records sooner.",
		Example: `  blumfeld topic alter orders retention.ms=7d max.message.bytes=4MiB
  blumfeld topic alter orders --unset retention.ms`,
		RunE: c.RunAdmin(o.run),
	}
	cmd.Flags().StringSliceVar(&o.unset, "unset", nil, "revert this `KEY` to the broker default; repeatable")
	return c.Asks(cmd)
}

func (o *alteration) run(ctx context.Context, a *call.Admin, args []string) error {
	values, err := parseConfigs(args[1:])
	if err == nil {
		err = units.ResolveAll(values)
	}
	if err != nil {
		return err
	}
	name := args[0]
	if len(values)+len(o.unset) == 0 {
		return call.Errorf(call.Usage, "there is nothing to change").Try("Specify KEY=VALUE or --unset KEY. To list the keys, see blumfeld topic describe --all-configs.")
	}
	var topics []*admin.Topic
	if err := a.Read(ctx, func() (err error) { topics, err = a.Topics(ctx, name); return err }); err != nil {
		return err
	}
	before, err := a.Settings(ctx, name)
	if err != nil {
		return err
	}
	changes, err := o.changes(before, values)
	if err != nil {
		return err
	}
	if risky := retention.Shortening(before, changes); len(risky) > 0 && !o.c.Yes {
		if err := o.confirm(ctx, a, topics[0], changes, risky); err != nil {
			return suggest(err, values)
		}
	}
	if err := a.AlterTopic(ctx, name, changes...); err != nil {
		return suggest(err, values)
	}
	after, err := a.Settings(ctx, name)
	if err != nil {
		return err
	}
	done := rows(changes, after.Value)
	return o.c.Print(done, func() error { return printChanges(o.c.Terminal, done) })
}

func (o *alteration) changes(settings admin.Settings, values map[string]string) (changes []admin.Change, err error) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		old, _ := settings.Find(key) // the broker judges a key: it accepts some that it does not list
		old.Name = key
		changes = append(changes, admin.Change{Old: old, Value: new(values[key])})
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(o.unset))) {
		old, err := settings.Find(key)
		if err != nil {
			return nil, call.Errorf(call.Failed, "%w", config.TopicDefs().Suggest(err, key)).Try("See blumfeld topic describe --all-configs.")
		}
		if _, set := values[key]; set {
			return nil, call.Errorf(call.Usage, "%s cannot be both set and unset", key)
		}
		changes = append(changes, admin.Change{Old: old})
	}
	return changes, nil
}

func (o *alteration) confirm(ctx context.Context, a *call.Admin, t *admin.Topic, changes []admin.Change, risky []string) error {
	if err := a.CheckChanges(ctx, t.Name, changes...); err != nil {
		return err
	}
	if err := a.Read(ctx, func() error { a.AddOffsets(ctx, []*admin.Topic{t}); return nil }); err != nil {
		return err
	}
	records := describe(t, nil, nil).Records
	if records == 0 {
		return nil
	}
	return o.c.Confirm(ctx, "Change topic "+t.Name+"?", func(out *terminal.Terminal) {
		printChanges(out, rows(changes, func(string) string { return "broker default" }))
		what := "records"
		if records > 0 {
			what = terminal.Count(int64(records), "record")
		}
		out.Printf("The topic has %s. The new %s may delete records that are currently retained.\n", what, strings.Join(risky, " and "))
	})
}

// rows returns the changes for the output. `inherited` has the new value of a key that is unset.
func rows(changes []admin.Change, inherited func(key string) string) (list []altered) {
	for _, change := range changes {
		row := altered{change.Old.Name, change.Old.Value, inherited(change.Old.Name)}
		if change.Value != nil {
			row.New = *change.Value
		}
		list = append(list, row)
	}
	return list
}

func printChanges(out *terminal.Terminal, changes []altered) error {
	table := out.Table("config", "old", "new")
	for _, change := range changes {
		table.Row(change.Name, change.Old, change.New)
	}
	return table.Flush()
}
