package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/redrive"
	"blumfeld/cli/terminal"
)

type redriving struct {
	c *call.Call
	letterSelection
	all, dryRun bool
	include     []string
	accepted    []redrive.Obstacle // include, parsed
}

type redriveResult struct {
	Group       string           `json:"group"`
	DryRun      bool             `json:"dry_run"`
	OtherGroups []reader         `json:"other_groups"`
	Records     []redrivenRecord `json:"records"`
}

type redrivenRecord struct {
	redrive.Position
	Obstacles []redrive.Obstacle `json:"obstacles"`
	Result    string             `json:"result"` // planned, skipped, sent, failed or unconfirmed
	NewOffset terminal.Number    `json:"new_offset"`
	Error     string             `json:"error,omitempty"`
}

func redriveCommand(c *call.Call) *cobra.Command {
	o := &redriving{c: c}
	cmd := &cobra.Command{
		Use:   "redrive GROUP [TOPIC:PARTITION:OFFSET...]",
		Short: "Send a share group's dead letters back to their topics",
		Long: "Append the records of dead letters to their source partitions again, in their original order, with\n" +
			"their keys, values and headers and a new timestamp. Every consumer of the topic receives them, not only\n" +
			"this group. Records that were already resent are skipped, so the command can be repeated after a\n" +
			"failure. It exits with code 1 if it skips a record for another reason. The dead letters are not deleted.",
		Example: `  blumfeld group redrive packers orders:0:17 orders:2:40
  blumfeld group redrive packers --since 2h --dry-run
  blumfeld group redrive packers --key customer-7 --include copy-only
  blumfeld group redrive packers --all --yes`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: call.First(c.Groups),
		RunE:              c.RunAdmin(o.run),
	}
	o.addFlags(c, cmd)
	flags := cmd.Flags()
	flags.BoolVar(&o.all, "all", false, "select all dead letters, or all of those in --topic")
	flags.StringSliceVar(&o.include, "include", nil,
		"also send records with these `OBSTACLES`: "+terminal.List(redrive.Acceptable()))
	flags.BoolVar(&o.dryRun, "dry-run", false, "print the plan without applying it")
	return c.Asks(cmd)
}

func (o *redriving) parseArgs(positions []string) error {
	narrowed := len(positions) > 0 || slices.ContainsFunc([]string{"key", "since", "before"}, o.cmd.Flags().Changed)
	if narrowed == o.all {
		return call.Errorf(call.Usage, "specify either --all, or positions, --key, --since or --before").
			Try("See blumfeld group dead-letters.")
	}
	for _, name := range o.include {
		if !slices.Contains(redrive.Acceptable(), redrive.Obstacle(name)) {
			return call.Errorf(call.Usage, "cannot include %q", name).
				Try("Use any of %s.", terminal.List(redrive.Acceptable()))
		}
		o.accepted = append(o.accepted, redrive.Obstacle(name))
	}
	return o.parse(positions)
}

func (o *redriving) run(ctx context.Context, a *call.Admin, args []string) error {
	if err := o.parseArgs(args[1:]); err != nil {
		return err
	}
	g, err := openLetterGroup(ctx, o.c, a, args[0])
	if err != nil {
		return err
	}
	letters, err := o.scan(ctx, g)
	if err != nil {
		return err
	}
	if letters, err = g.letters.Inspect(ctx, letters, g, o.wantedKey()); err != nil {
		return fmt.Errorf("%w; nothing was sent", err)
	}
	plan, err := planRedrive(ctx, g, letters, o.accepted)
	if err != nil {
		return err
	}

	if o.dryRun || len(plan.send) == 0 {
		err := o.c.Print(o.result(plan, nil), func() error { plan.print(o.c.Terminal); return nil })
		if err != nil || o.dryRun {
			return err
		}
		return o.checkComplete(plan, nil)
	}
	if o.c.Yes { // the consequences are worth a line in a script's log
		plan.print(o.c.Notes())
	}
	question := fmt.Sprintf("Resend %s?", terminal.Count(len(plan.send), "record"))
	if err := o.c.Confirm(ctx, question, plan.print); err != nil {
		return err
	}
	return o.send(ctx, g, plan)
}

func (o *redriving) send(ctx context.Context, g *letterGroup, plan *redrivePlan) error {
	outcomes, sendErr := g.letters.Send(ctx, plan.send, o.accepted)
	result := o.result(plan, outcomes)
	err := o.c.Print(result, func() error {
		sent := 0
		for _, r := range result.Records {
			if r.Error != "" {
				o.c.Notef("Cannot resend %v: %s\n", r.Position, r.Error)
			}
			if r.NewOffset >= 0 {
				sent++
			}
		}
		o.c.Printf("Resent %d of %s.\n", sent, terminal.Count(len(plan.send), "record"))
		return nil
	})
	if sendErr != nil && slices.Contains(o.accepted, redrive.Resent) {
		return sendErr // a repetition would send everything again
	}
	if sendErr != nil {
		cause := o.c.Explain(sendErr)
		const resume = "To send the rest, repeat the command once all replicas are in sync. " +
			"It then skips the records that were resent, including unconfirmed ones."
		cause.Remedy = strings.TrimSpace(cause.Remedy + " " + resume)
		return cause
	}
	return errors.Join(err, o.checkComplete(plan, outcomes))
}

// checkComplete fails unless each selected record has been resent, now or earlier.
func (o *redriving) checkComplete(plan *redrivePlan, outcomes map[*redrive.Letter]redrive.Outcome) error {
	left := 0
	for _, l := range plan.letters {
		outcome, attempted := outcomes[l]
		if outcome.Err != nil || (!attempted && !l.Has(redrive.Resent)) {
			left++
		}
	}
	if left == 0 {
		return nil
	}
	return call.Errorf(call.Failed, "did not resend %s", terminal.Count(left, "selected record")).
		Try("See blumfeld group dead-letters.")
}

func (o *redriving) result(plan *redrivePlan, outcomes map[*redrive.Letter]redrive.Outcome) redriveResult {
	result := redriveResult{Group: plan.group, DryRun: o.dryRun, OtherGroups: plan.readers, Records: []redrivenRecord{}}
	for _, l := range plan.letters {
		r := redrivenRecord{Position: l.Source, Obstacles: append([]redrive.Obstacle{}, l.Obstacles...), NewOffset: -1}
		switch outcome, known := outcomes[l]; {
		case !l.Sendable(o.accepted):
			r.Result = "skipped"
		case o.dryRun:
			r.Result = "planned"
		case !known:
			r.Result = "unconfirmed"
		case outcome.Err != nil:
			r.Result, r.Error = "failed", outcome.Err.Error()
		default:
			r.Result, r.NewOffset = "sent", terminal.Number(outcome.Offset)
		}
		result.Records = append(result.Records, r)
	}
	return result
}
