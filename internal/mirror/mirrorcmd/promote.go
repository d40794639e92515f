package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
)

type promotion struct {
	force, dryRun bool
	fence         string
}

func promoteCommand(c *call.Call) *cobra.Command {
	var o promotion
	cmd := c.Asks(&cobra.Command{
		Use: "promote NAME [TOPIC...]", Short: "Finish mirroring some or all topics and make them writable", Args: cobra.MinimumNArgs(1),
		Long: "Wait until writes to the source stop and the mirror catches up (at most --timeout, if set). Then make the topics writable and\n" +
			"print the source and local end offsets and the group offsets. Stop the source's clients first. Retry the command after any failure.\n" +
			"Exit code 7 means that the topics are writable, but the source may have data that was not copied.",
		Example: "  blumfeld mirror promote old\n  blumfeld mirror promote old orders --fence admin.properties\n  blumfeld mirror promote old --force",
	})
	flags := cmd.Flags()
	flags.BoolVar(&o.force, "force", false, "promote without the source: abandon uncopied data and abort open transactions")
	flags.BoolVar(&o.dryRun, "dry-run", false, dryUsage)
	flags.Func("fence", "first lock clients out of the source, using the "+adminUsage, text(&o.fence))
	cmd.MarkFlagsMutuallyExclusive("fence", "force")
	return named(c, cmd, o.run)
}

func (o *promotion) run(ctx context.Context, m *client, topics []string) error {
	if o.force && !m.Yes || o.dryRun {
		s, err := m.choose(ctx, topics)
		if err != nil {
			return err
		}
		if o.dryRun {
			return m.Print(s, func() error { o.print(m.Terminal, s); return nil })
		}
		if err := m.Confirm(ctx, "Promote without the source?", func(t *terminal.Terminal) { o.print(t, s) }); err != nil {
			return err
		}
	}
	request := mirror.Promote{Name: m.name, Topics: topics, Force: o.force, AcceptQueues: m.Yes}
	promote := func() error { return m.promote(ctx, request) }
	if o.fence != "" {
		return m.promoteFenced(ctx, o.fence, topics, promote)
	}
	return promote()
}

func (o *promotion) print(t *terminal.Terminal, s mirror.Status) {
	printTopics(t, s.Topics)
	printExtras(t, s.Spec.Name, s.Extras)
	printNotes(t, "PROBLEM", s.Problems)
	t.Printf("These topics will become writable and will no longer be mirrored.\n")
	if o.fence != "" {
		t.Printf("First, ACLs will be added to the source to deny writes to these topics and access to their groups.\n")
	}
	if o.force {
		t.Printf("Records not yet copied will be missing, including any that the source received since the last contact (%s). Open transactions will be aborted.\n", ago(s.Contact))
	}
}

// choose returns the status with only these topics, or with all.
func (m *client) choose(ctx context.Context, topics []string) (mirror.Status, error) {
	s, err := m.status(ctx)
	if err != nil || len(topics) == 0 {
		return s, err
	}
	for _, name := range topics {
		if !slices.ContainsFunc(namesOf(s.Topics), mirror.Patterns{name}.Match) {
			return s, call.Errorf(call.NotFound, "mirror %s has no topic %q", m.name, name).Try("See blumfeld mirror status %s.", m.name)
		}
	}
	s.Topics = slices.DeleteFunc(s.Topics, func(t mirror.TopicStatus) bool { return !mirror.Patterns(topics).Match(t.Name) })
	return s, nil
}

func (m *client) promote(ctx context.Context, request mirror.Promote) error {
	var proof mirror.Proof
	news := news{t: m.Notes()}
	err := m.repeat(ctx, func() (bool, error) {
		proof = mirror.Proof{}
		err := m.do(ctx, rpc.PromoteMirror, request, nil, &proof)
		if !proof.Stuck && news.due(proof.Waiting) {
			news.print(proof.Waiting)
		}
		if seeds, _ := m.Seeds(); len(seeds) > 1 && slices.ContainsFunc(proof.Waiting, func(n mirror.Note) bool { return n.Kind == "metadata" }) {
			m.broker = nil // it can be cut off from the controllers
		}
		return proof.Done || proof.Stuck, err
	})
	switch {
	case errors.Is(err, context.Canceled):
		return call.Errorf(call.Interrupted, "interrupted; some partitions may already be writable").Try("Run the command again before migrating clients.")
	case err != nil:
		return err
	case proof.Done:
		err = m.Print(proof, func() error { printProof(m.Terminal, proof); return nil })
		if err == nil && !request.Force && (len(proof.Unknowns) > 0 || has(proof.Warnings, mirror.KindGrew) || has(proof.Warnings, mirror.KindLost)) {
			return call.Errorf(call.Incomplete, "the topics are writable, but the source may have data that was not copied").Try("Keep the source until you have verified that nothing is missing.")
		}
		return err
	case has(proof.Waiting, mirror.KindQueueSettings) && !request.AcceptQueues:
		warn := func(t *terminal.Terminal) { printNotes(t, "warning", proof.Waiting) }
		if err := m.Confirm(ctx, "Promote with other queue settings?", warn); err != nil {
			return err
		}
		request.AcceptQueues = true
		return m.promote(ctx, request)
	}
	m.Print(proof, func() error { return nil })
	printNotes(m.Notes(), "PROBLEM", proof.Waiting)
	return call.Errorf(call.Failed, "the promotion cannot continue").Try("Fix the reported problems and retry.")
}

// news shows what a command waits for, without a flood of lines in which only numbers change.
type news struct {
	t    *terminal.Terminal
	last []mirror.Note
	at   time.Time
}

func (n *news) due(notes []mirror.Note) bool {
	return len(notes) > 0 && !slices.Equal(notes, n.last) && time.Since(n.at) >= 5*time.Second
}

func (n *news) print(notes []mirror.Note) {
	const shown = 5
	n.last, n.at = notes, time.Now()
	if printNotes(n.t, "waiting", notes[:min(len(notes), shown)]); len(notes) > shown {
		n.t.Printf("%-8s and %d more\n", "", len(notes)-shown)
	}
}

func printProof(t *terminal.Terminal, p mirror.Proof) {
	var notes []mirror.Note
	var forced, unequal int
	section(t, p.Partitions, []string{"topic", "partition", "end", "source-end", "missing"}, func(c mirror.Cut) []any {
		place, missing := fmt.Sprint(c.Topic, "-", c.Partition), fmt.Sprint(c.Missing)
		if c.Forced {
			forced, missing = forced+1, fmt.Sprint(">=", max(c.Missing, 0))
		} else if c.End != c.SourceEnd {
			unequal++
		}
		if c.Stop != "" {
			notes = append(notes, mirror.Note{Topic: place, Text: "mirroring had stopped: " + c.Stop.Explain()})
		}
		for _, a := range c.Aborted {
			notes = append(notes, mirror.Note{Topic: place,
				Text: fmt.Sprintf("aborted the transaction of producer %d starting at offset %d; it may be committed in other partitions", a.ProducerID, a.FirstOffset)})
		}
		if more := int(c.Aborts) - len(c.Aborted); more > 0 {
			notes = append(notes, mirror.Note{Topic: place, Text: "aborted " + terminal.Count(more, "more transaction")})
		}
		return []any{c.Topic, c.Partition, terminal.Number(c.End), terminal.Number(c.SourceEnd), missing}
	})
	printOffsets(t, p.Groups)
	printExtras(t, p.Name, p.Extras)
	printNotes(t, "warning", notes)
	t.Printf("Promoted %s.", terminal.Count(len(p.Partitions), "partition"))
	if forced > 0 {
		t.Printf(" %d of them forced: records and commits since the last contact with the source (%s) may be missing.", forced, ago(p.Contact))
	}
	if unequal > 0 {
		t.Printf(" End offsets DIFFER from the source in %d of them.", unequal)
	} else if forced == 0 {
		t.Printf(" All end offsets match the source.")
	}
	t.Printf("\nMigrate the clients now, and restart transactional producers. blumfeld mirror status %s warns if the source receives more records.\n", p.Name)
}
