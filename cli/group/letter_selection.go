package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/redrive"
	"blumfeld/cli/internal/topicread"
	"blumfeld/cli/terminal"
)

const deadLetterTopicKey = "errors.deadletterqueue.topic.name"

// letterSelection has the operands and flags that select dead letters. A letter must match all of them.
type letterSelection struct {
	cmd                                 *cobra.Command
	deadLetterTopic, key, since, before string
	topics                              []string

	// Set by parse.
	positions  map[redrive.Position]bool
	partitions map[string][]int32
	from, to   time.Time
}

func (s *letterSelection) addFlags(c *call.Call, cmd *cobra.Command) {
	s.cmd = cmd
	flags := cmd.Flags()
	flags.StringVarP(&s.key, "key", "k", "", "only records with this `KEY`")
	flags.StringVar(&s.since, "since", "",
		"only dead letters written at or after this `TIME`, such as 15m, 7d or 14:02")
	flags.StringVar(&s.before, "before", "", "only dead letters written before this `TIME`")
	flags.StringArrayVarP(&s.topics, "topic", "t", nil,
		"only records of this `TOPIC`, optionally with partitions, such as orders:0,1; repeatable")
	flags.StringVar(&s.deadLetterTopic, "dead-letter-topic", "",
		"read this `TOPIC` instead of the group's "+deadLetterTopicKey)
	cmd.RegisterFlagCompletionFunc("topic", c.Topics)
	cmd.RegisterFlagCompletionFunc("dead-letter-topic", c.Topics)
}

func (s *letterSelection) parse(positions []string) (err error) {
	s.positions = make(map[redrive.Position]bool)
	for _, text := range positions {
		at, err := redrive.ParsePosition(text)
		if err != nil {
			return call.Errorf(call.Usage, "%q is not a position: %w", text, err).
				Try("Use TOPIC:PARTITION:OFFSET, as shown by blumfeld group dead-letters.")
		}
		s.positions[at] = true
	}
	if s.partitions, err = parseTopics(s.topics); err != nil {
		return err
	}
	if s.from, err = s.parseTime("since", s.since); err != nil {
		return err
	}
	s.to, err = s.parseTime("before", s.before)
	return err
}

func (s *letterSelection) parseTime(flag, text string) (time.Time, error) {
	if !s.cmd.Flags().Changed(flag) {
		return time.Time{}, nil
	}
	point, err := call.ParsePoint("--"+flag, text)
	if err != nil || point.Time.IsZero() {
		return time.Time{}, call.Errorf(call.Usage, "--%s: %q is not a time", flag, text).
			Try("Use a duration such as 15m or 7d, or a time such as 14:02 or 2026-01-31 14:02.")
	}
	return point.Time, nil
}

// matches ignores the key, which may be only in the source log.
func (s *letterSelection) matches(l *redrive.Letter) bool {
	partitions, named := s.partitions[l.Source.Topic]
	switch {
	case len(s.positions) > 0 && !s.positions[l.Source]:
		return false
	case len(s.partitions) > 0 && !named:
		return false
	case len(partitions) > 0 && !slices.Contains(partitions, l.Source.Partition):
		return false
	case !s.to.IsZero() && !l.Time.Before(s.to):
		return false
	}
	return !l.Time.Before(s.from)
}

// wantedKey returns nil without --key.
func (s *letterSelection) wantedKey() []byte {
	if !s.cmd.Flags().Changed("key") {
		return nil
	}
	return append([]byte{}, s.key...)
}

// scan returns the selected letters of a group, which still need to be inspected.
func (s *letterSelection) scan(ctx context.Context, g *letterGroup) ([]*redrive.Letter, error) {
	topic := s.deadLetterTopic
	if topic == "" {
		var err error
		if topic, err = g.property(ctx, deadLetterTopicKey); err != nil {
			return nil, fmt.Errorf("cannot read the configuration of group %s: %w", g.Name, err)
		}
	}
	if topic == "" {
		return nil, call.Errorf(call.NotFound, "group %s has no dead-letter topic", g.Name).
			Try("Set %s with blumfeld cluster config set --group.", deadLetterTopicKey)
	}
	letters, err := g.letters.Scan(ctx, topic, g.Name, s.matches)
	switch {
	case errors.Is(err, topicread.ErrNoTopic):
		return nil, call.Errorf(call.NotFound, "dead-letter %w", err).
			Try("Create it with the property errors.deadletterqueue.group.enable=true.")
	case errors.Is(err, redrive.ErrTooMany):
		return nil, call.Errorf(call.Failed, "%w", err).Try("Select fewer with --since, --before or --topic.")
	case err != nil:
		return nil, err
	}

	missing := maps.Clone(s.positions)
	for _, l := range letters {
		delete(missing, l.Source)
	}
	if len(missing) > 0 {
		list := terminal.List(slices.SortedFunc(maps.Keys(missing), redrive.Position.Compare))
		return nil, call.Errorf(call.NotFound, "no dead letter of group %s matches %s", g.Name, list).
			Try("See blumfeld group dead-letters.")
	}
	return letters, nil
}
