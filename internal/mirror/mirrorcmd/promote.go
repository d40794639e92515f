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
		Use: "promote NAME [TOPIC...]", Short: "Finish the copy of these topics, or of all, and make them writable", Args: cobra.MinimumNArgs(1),
		Long: "Wait until the source stands still and the copy lacks nothing, or for --timeout if that is given. Then make the topics writable, and\n" +
			"print both ends of each partition and the offsets of each group. Stop the clients of the source before. After any failure, repeat the command.\n" +
			"The exit code 7 says that the topics are writable, but that the source can have more than was copied.",
		Example: "  blumfeld mirror promote old\n  blumfeld mirror promote old orders --fence admin.properties\n  blumfeld mirror promote old --force",
	})
	flags := cmd.Flags()
	flags.BoolVar(&o.force, "force", false, "without the source: give up what is not copied, and abort open transactions")
	flags.BoolVar(&o.dryRun, "dry-run", false, dryUsage)
	flags.Func("fence", "first lock the clients out of the source, with the "+adminUsage, text(&o.fence))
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
	promote := func() error { return m.promote(ctx, mirror.Promote{Name: m.name, Topics: topics, Force: o.force}) }
	if o.fence != "" {
		return m.promoteFenced(ctx, o.fence, topics, promote)
	}
	return promote()
}

func (o *promotion) print(t *terminal.Terminal, s mirror.Status) {
	printTopics(t, s.Topics)
	printExtras(t, s.Spec.Name, s.Extras)
	printNotes(t, "PROBLEM", s.Problems)
	t.Printf("These topics become writable, and are no longer copied.\n")
	if o.fence != "" {
		t.Printf("Before that, ACLs at the source deny all writes to them, and the use of their groups.\n")
	}
	if o.force {
		t.Printf("They will lack their lag, and all that the source has got since the last contact (%s). Open transactions are aborted.\n", ago(s.Contact))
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
			return s, call.Errorf(call.NotFound, "the mirror %s has no topic %q", m.name, name).Try("See blumfeld mirror status %s.", m.name)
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
		return call.Errorf(call.Interrupted, "interrupted; some partitions can be writable already").Try("Repeat the command before you move clients.")
	case err != nil:
		return err
	case proof.Done:
		err = m.Print(proof, func() error { printProof(m.Terminal, proof); return nil })
		if err == nil && !request.Force && (len(proof.Unknowns) > 0 || has(proof.Warnings, mirror.KindGrew) || has(proof.Warnings, mirror.KindLost)) {
			return call.Errorf(call.Incomplete, "the topics are writable, but the source can have more than was copied").Try("Keep the source until you have checked that.")
		}
		return err
	}
	m.Print(proof, func() error { return nil })
	printNotes(m.Notes(), "PROBLEM", proof.Waiting)
	return call.Errorf(call.Failed, "the promotion cannot go on").Try("Repeat the command when this is solved.")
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
			notes = append(notes, mirror.Note{Topic: place, Text: "it had stopped: " + c.Stop.Explain()})
		}
		for _, a := range c.Aborted {
			notes = append(notes, mirror.Note{Topic: place,
				Text: fmt.Sprintf("aborted the transaction of producer %d from offset %d; it may be committed in other partitions", a.ProducerID, a.FirstOffset)})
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
		t.Printf(" %d by force: records and commits since the last contact with the source (%s) can be missing.", forced, ago(p.Contact))
	}
	if unequal > 0 {
		t.Printf(" The ends of %d DIFFER from the source's.", unequal)
	} else if forced == 0 {
		t.Printf(" Each ends where the source does.")
	}
	t.Printf("\nMove the clients now, and restart transactional producers. blumfeld mirror status %s warns if the source grows.\n", p.Name)
}
