package group

import (
	"context"
	"errors"
	"slices"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/internal/redrive"
	"blumfeld/cli/terminal"
)

// redrivePlan is what a redrive would do, and who would notice.
type redrivePlan struct {
	group         string
	letters       []*redrive.Letter // all selected ones
	send, skipped []*redrive.Letter
	readers       []reader
	delayMs       string // share.delivery.delay.ms, or ""
}

// reader is another group that will receive resent records.
type reader struct {
	Name   string   `json:"name"`
	Type   string   `json:"type"`
	State  string   `json:"state"`
	Topics []string `json:"topics"`
}

func planRedrive(
	ctx context.Context, g *letterGroup, letters []*redrive.Letter, accepted []redrive.Obstacle,
) (plan *redrivePlan, err error) {
	plan = &redrivePlan{group: g.Name, letters: letters, readers: []reader{}}
	var topics []string
	for _, l := range letters {
		if !l.Sendable(accepted) {
			plan.skipped = append(plan.skipped, l)
			continue
		}
		plan.send = append(plan.send, l)
		topics = append(topics, l.Source.Topic)
	}
	if len(plan.send) == 0 {
		return plan, nil
	}
	topics = slices.Compact(topics)
	if err := g.letters.CheckWritable(ctx, topics); err != nil {
		return nil, err
	}
	plan.delayMs, _ = g.property(ctx, "share.delivery.delay.ms") // the redrive does not depend on the note
	return plan, plan.findReaders(ctx, g.admin, topics)
}

// findReaders counts a group as a reader if it has an offset or an assignment in one of the topics.
func (p *redrivePlan) findReaders(ctx context.Context, a *call.Admin, topics []string) error {
	var groups []*admin.Group
	err := a.Read(ctx, func() (err error) {
		groups, err = a.AllGroups(ctx)
		a.AddMembers(ctx, groups)
		a.AddCommits(ctx, groups)
		return err
	})
	if err != nil {
		return err
	}
	for _, gap := range a.Gaps() {
		if !call.IsDenied(gap) { // the plan says that such groups are missing
			return a.Blame(errors.New("cannot determine which groups would receive the records; nothing was sent"))
		}
	}
	for _, g := range groups {
		g.AddAssigned()
		shared := slices.DeleteFunc(g.Topics(), func(topic string) bool { return !slices.Contains(topics, topic) })
		if g.Name != p.group && len(shared) > 0 {
			p.readers = append(p.readers, reader{g.Name, g.Type, g.State, shared})
		}
	}
	return nil
}

func (p *redrivePlan) print(out *terminal.Terminal) {
	if len(p.letters) == 0 {
		out.Printf("No dead letters found.\n")
		return
	}
	obstacles, counts := countObstacles(p.skipped)
	for _, o := range obstacles {
		out.Printf("Skipping %s (%s): %s.", terminal.Count(counts[o], "record"), o, explainObstacle(o))
		if slices.Contains(redrive.Acceptable(), o) {
			out.Printf(" Override with --include %s.", o)
		}
		out.Printf("\n")
	}
	if len(p.send) == 0 {
		out.Printf("Nothing to resend.\n")
		return
	}
	p.printPartitions(out)
	p.printConsequences(out)
}

func (p *redrivePlan) printPartitions(out *terminal.Terminal) {
	table := out.Table("topic", "partition", "records", "first", "last")
	for letters := range redrive.ByPartition(p.send) {
		first, last := letters[0].Source, letters[len(letters)-1].Source
		table.Row(first.Topic, first.Partition, len(letters), first.Offset, last.Offset)
	}
	table.Flush()
}

func (p *redrivePlan) printConsequences(out *terminal.Terminal) {
	obstacles, counts := countObstacles(p.send)
	for _, o := range obstacles {
		out.Printf("Including %s (%s): %s.\n", terminal.Count(counts[o], "record"), o, explainObstacle(o))
	}
	overtaken := 0
	for _, l := range p.send {
		if l.Overtaken {
			overtaken++
		}
	}
	if overtaken > 0 {
		out.Printf("%s will arrive after newer records with the same key.\n", terminal.Count(overtaken, "record"))
	}
	if p.delayMs != "" && p.delayMs != "0" {
		out.Printf("The records get new timestamps, so the group's delay of %s ms applies again.\n", p.delayMs)
	}

	if len(p.readers) == 0 {
		out.Printf("Found no other group that consumes these topics.\n")
	} else {
		out.Printf("These other groups will also receive the records again:\n")
	}
	for _, r := range p.readers {
		out.Printf("  %s (%s, %s): %s\n", r.Name, r.Type, r.State, terminal.List(r.Topics))
	}
	out.Printf("Consumers without a group, and groups that you may not describe, cannot be listed.\n")
}
