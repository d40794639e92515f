package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/units"
	"blumfeld/internal/mirror"
	"blumfeld/internal/status"
)

const (
	fromUsage         = "`HOST:PORT` of a broker of the source, or several with commas"
	configUsage       = "properties `FILE` of a Kafka client of the source, for TLS and the login; the brokers keep its values"
	rateUsage         = "the `BYTES` that the cluster copies in a second at most, for example 50MB; 0 is no limit"
	excludeUsage      = "leave out the topics that match this `PATTERN`; repeatable"
	excludeGroupUsage = "leave out the groups that match this `PATTERN`; repeatable"
	followUsage       = "topics that match this `PATTERN` lose the records that the source deletes; repeatable"
	dryUsage          = "print the plan, and change nothing"
)

type creation struct {
	spec            mirror.Spec
	file            string
	replace, dryRun bool
}

func createCommand(c *call.Call) *cobra.Command {
	o := creation{spec: mirror.Spec{Configs: map[string]string{}}}
	cmd := &cobra.Command{
		Use: "create NAME [TOPIC...]", Short: "Check a source, and begin to copy these topics, or all",
		Long: "Check a source, print a plan, and begin to copy. A TOPIC can have the wildcards of a shell; later topics that match are copied too.\n" +
			"The copies are read-only until blumfeld mirror promote. Nothing changes at the source.",
		Example: "  blumfeld mirror create old --from kafka:9092 --from-config client.properties\n" +
			"  blumfeld mirror create shop orders 'payments-*' --from kafka:9092 --rate 50MB --dry-run\n" +
			"  blumfeld mirror create back --from standby:9092 --replace",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: c.Run(func(ctx context.Context, args []string) error {
			o.spec.Name, o.spec.Topics = args[0], args[1:]
			return o.run(ctx, &client{Call: c, name: args[0]})
		}),
	}
	flags := cmd.Flags()
	flags.Func("from", fromUsage+"; the default is bootstrap.servers of --from-config", addresses(&o.spec.From))
	flags.Func("from-config", configUsage, text(&o.file))
	flags.Func("from-registry", "copy the schemas from the registry at this `URL`, instead of the topic _schemas", text(&o.spec.Registry))
	flags.Func("rate", rateUsage, rate(&o.spec.Rate))
	flags.Func("since", "a sample: only the records since this `TIME`, like 1h or 2026-01-31, without groups and ACLs", since(&o.spec.Since))
	flags.StringArrayVar((*[]string)(&o.spec.Exclude), "exclude", nil, excludeUsage)
	flags.StringArrayVar((*[]string)(&o.spec.Groups), "group", nil, "copy only the offsets of the groups that match this `PATTERN`; repeatable")
	flags.StringArrayVar((*[]string)(&o.spec.ExcludeGroups), "exclude-group", nil, excludeGroupUsage)
	flags.StringArrayVar((*[]string)(&o.spec.FollowStart), "follow-start", nil, followUsage)
	flags.Int16Var(&o.spec.ReplicationFactor, "replicas", 0, "`NUMBER` of replicas of each copy; the default is that of this cluster")
	flags.Func("config", "`KEY=VALUE` for each copied topic, instead of the source's value; repeatable", func(pair string) (err error) {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return errors.New("write KEY=VALUE; the file of a client belongs to --from-config")
		}
		o.spec.Configs[key], err = units.Resolve(key, value)
		return err
	})
	flags.BoolVar(&o.replace, "replace", false, "the way back: topics that exist here are copied anew, and their logs become stray folders")
	flags.BoolVar(&o.dryRun, "dry-run", false, dryUsage)
	return c.Asks(cmd)
}

func (o *creation) run(ctx context.Context, m *client) error {
	if strings.Contains(o.spec.Registry, "@") { // the status shows the URL
		return call.Errorf(call.Usage, "--from-registry takes no password").Try("Write it as basic.auth.user.info into the file of --from-config.")
	}
	login, seeds, err := m.login(o.file)
	if err != nil {
		return err
	}
	if o.spec.From == nil {
		o.spec.From = seeds
	}
	if o.spec.From == nil {
		return call.Errorf(call.Usage, "the mirror has no source").Try("Add --from HOST:PORT.")
	}
	op := rpc.CreateMirror // it checks first, and replaces only the topics that it is given
	if o.dryRun || o.replace {
		op = rpc.PlanMirror
	}
	var plan mirror.Plan
	if err := m.do(ctx, op, mirror.Create{Spec: o.spec}, login, &plan); err != nil {
		return err
	}
	shown := false
	if o.replace && !o.dryRun && len(plan.Problems) == 0 {
		confirmed := mirror.Create{Spec: o.spec, Replace: plan.Replace}
		question := fmt.Sprintf("Replace %s of this cluster?", terminal.Count(len(plan.Replace), "topic"))
		if shown = len(plan.Replace) > 0 && !m.Yes; shown {
			if err := m.Confirm(ctx, question, func(t *terminal.Terminal) { o.print(t, plan) }); err != nil {
				return err
			}
		}
		plan = mirror.Plan{}
		if err := m.do(ctx, rpc.CreateMirror, confirmed, login, &plan); err != nil {
			return err
		}
	}
	err = m.Print(plan, func() error {
		if !shown || !plan.Created {
			o.print(m.Terminal, plan)
		}
		if plan.Exists {
			m.Printf("The mirror %s exists already, and keeps its settings. See blumfeld mirror alter.\n", m.name)
		} else if plan.Created {
			m.Printf("Created the mirror %s. Follow it with blumfeld mirror status %[1]s.\n", m.name)
		}
		return nil
	})
	switch {
	case len(plan.Problems) > 0:
		return call.Errorf(call.Failed, "the plan has %s", terminal.Count(len(plan.Problems), "problem")).Try("Repeat the command when that is solved.")
	case plan.Created, o.dryRun && (o.replace || len(plan.Replace) == 0):
		return err
	}
	return call.Errorf(call.Failed, "nothing has changed, because these topics exist here: %s", status.Some(plan.Replace)).
		Try("Leave them out with --exclude, or copy them anew with --replace.")
}

func (o *creation) print(t *terminal.Terminal, p mirror.Plan) {
	if len(p.Brokers) > 0 {
		printSpec(t, p.Spec)
		section(t, p.Brokers, []string{"broker", "address", "unreachable-from"}, func(b mirror.SourceBroker) []any {
			return []any{b.ID, b.Address, b.UnreachableFrom}
		})
		section(t, p.Topics, []string{"topic", "partitions", "records", "size"}, func(topic mirror.PlannedTopic) []any {
			return []any{topic.Name, topic.Partitions, terminal.Number(topic.Records), size(topic.Bytes)}
		})
		if p.ACLs != nil {
			printWaiting(t, p.ACLs.Waiting)
		}
		t.Printf("Disks: %s needed with all replicas, %s free\n", size(p.Needed), size(p.Free))
	}
	printExtras(t, p.Spec.Name, p.Extras)
	printNotes(t, "PROBLEM", p.Problems)
	if len(p.Replace) > 0 {
		t.Printf("These topics exist here: %s\n", strings.Join(p.Replace, ", "))
	}
	if len(p.Replace) > 0 && o.replace {
		t.Printf("They become empty and read-only, and are copied anew. " + strayNote)
	}
}

func printSpec(t *terminal.Terminal, s mirror.Spec) {
	t.Printf("Mirror %s from %s, cluster %s", s.Name, terminal.List(s.From), s.ClusterID)
	if s.Since > 0 {
		t.Printf(", since %s", time.UnixMilli(s.Since).Format(time.DateTime))
	}
	if s.Rate > 0 {
		t.Printf(", at most %s/s", size(s.Rate))
	}
	t.Printf("\n\n")
}
