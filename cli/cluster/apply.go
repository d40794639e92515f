package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
	"blumfeld/cli/terminal"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/clusterfile/reconcile"
)

type fileApplier struct {
	c        *call.Call
	options  plan.Options
	dryRun   bool
	registry string
}

type applyResult struct {
	Changes  []plan.Change `json:"changes"`
	Warnings []string      `json:"warnings"`
	Applied  bool          `json:"applied"` // false after a dry run or a failure
}

func applyCommand(c *call.Call) *cobra.Command {
	o := &fileApplier{c: c}
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Apply a file of topics, schemas, users, ACLs, quotas and group settings",
		Long: "Apply a YAML or JSON file of topics, schemas, users, ACLs, quotas and group settings. " +
			"FILE may be - for standard input.\n" +
			"Validates the whole file and prints the plan before the first change. " +
			"Prompts for confirmation if the plan deletes records or resources.",
		Example: `  blumfeld cluster apply cluster.yaml
  blumfeld cluster apply cluster.yaml --dry-run
  blumfeld cluster apply cluster.yaml --prune --yes`,
		Args: cobra.ExactArgs(1), RunE: c.Run(o.run),
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.dryRun, "dry-run", false, "only print the plan; exit with code 5 if it has changes")
	flags.BoolVar(&o.options.Prune, "prune", false, "delete what a nonempty section of the file does not declare")
	flags.BoolVar(&o.options.ResetPasswords, "reset-passwords", false,
		"also set the passwords that cannot be compared because the listener does not offer SCRAM")
	registryclient.AddFlag(cmd, &o.registry)
	return c.Asks(cmd)
}

func (o *fileApplier) run(ctx context.Context, args []string) error {
	file, err := o.load(args[0])
	if err != nil {
		return o.explain(err, "nothing was changed")
	}
	if file.Incomplete && o.options.Prune {
		return call.Errorf(call.Usage, "the file is an incomplete export, so --prune would delete what it lacks").
			Try("Complete the file, and remove the comment %s.", clusterfile.IncompleteMarker)
	}
	cluster, err := connectForFile(o.c, o.registry)
	if err != nil {
		return err
	}
	if o.options.Caller, err = callerOf(o.c); err != nil {
		return err
	}
	run, err := reconcile.Prepare(ctx, cluster, file, o.options)
	if err != nil {
		return o.explain(err, "nothing was changed")
	}

	printWarnings(o.c, run.Warnings)
	if !o.dryRun && len(run.Changes) > 0 {
		return o.apply(ctx, run)
	}
	err = o.c.Print(newApplyResult(run.Plan, !o.dryRun), func() error {
		printPlan(o.c.Terminal, run.Plan)
		return nil
	})
	if err == nil && len(run.Changes) > 0 {
		return call.Errorf(call.Unwell, "the cluster differs from the file").
			Try("Run without --dry-run to apply the plan.")
	}
	return err
}

func (o *fileApplier) load(path string) (*clusterfile.File, error) {
	if path == "-" {
		return clusterfile.Parse("stdin", o.c.In, clusterfile.System(o.c.Getenv))
	}
	return clusterfile.Load(path, o.c.Getenv)
}

func (o *fileApplier) apply(ctx context.Context, run *reconcile.Run) error {
	if run.NeedsConfirmation() && !o.c.Yes {
		show := func(out *terminal.Terminal) { printPlan(out, run.Plan) }
		if err := o.c.Confirm(ctx, "Apply this plan?", show); err != nil {
			return err
		}
	} else if !o.c.AsJSON {
		printPlan(o.c.Terminal, run.Plan)
	}

	known := len(run.Warnings)
	err := run.Apply(ctx)
	printWarnings(o.c, run.Warnings[known:])
	printErr := o.c.Print(newApplyResult(run.Plan, err == nil), func() error {
		if err == nil {
			o.c.Printf("Applied %s.\n", terminal.Count(len(run.Changes), "change"))
		}
		return nil
	})
	if err != nil {
		o.c.Notef("The plan may be partly applied. Run the command again to continue.\n")
		return o.explain(err, "the plan was not completed")
	}
	return printErr
}

// explain prints each problem of a file on its own line, in the form that editors recognize.
func (o *fileApplier) explain(err error, outcome string) error {
	problems, ok := errors.AsType[clusterfile.Problems](err)
	if !ok {
		return registryclient.Explain(err, o.registry != "")
	}
	for _, line := range problems.Lines() {
		o.c.Notef("%s\n", line)
	}
	summary := call.Errorf(call.Failed, "found %s; %s", terminal.Count(len(problems), "problem"), outcome)
	for _, p := range problems {
		if cause := o.c.Explain(registryclient.Explain(p.Err, o.registry != "")); cause.Code == call.Denied {
			summary.Code, summary.Remedy = cause.Code, cause.Remedy
		}
	}
	return summary
}

func newApplyResult(p *plan.Plan, applied bool) applyResult {
	return applyResult{append([]plan.Change{}, p.Changes...), append([]string{}, p.Warnings...), applied}
}

func printWarnings(c *call.Call, warnings []string) {
	for _, warning := range warnings {
		c.Notef("warning: %s\n", warning)
	}
}

func printPlan(out *terminal.Terminal, p *plan.Plan) {
	if len(p.Changes) == 0 {
		out.Printf("No changes.\n")
		return
	}
	signs := map[plan.Action]string{plan.Update: "~", plan.Delete: "-"}
	counts := make(map[plan.Action]int)
	for _, change := range p.Changes {
		out.Printf("%s %s\n", cmp.Or(signs[change.Action], "+"), change)
		counts[change.Action]++
	}
	var totals []string
	for _, action := range []plan.Action{plan.Create, plan.Update, plan.Seed, plan.Delete} {
		if counts[action] > 0 {
			totals = append(totals, fmt.Sprintf("%d to %s", counts[action], action))
		}
	}
	out.Printf("Plan: %s.\n", strings.Join(totals, ", "))
	if slices.ContainsFunc(p.Changes, func(c plan.Change) bool { return c.DeletesRecords }) {
		out.Printf("This plan deletes records, which cannot be undone.\n")
	}
}
