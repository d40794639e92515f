package redrive

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxLetters bounds the memory of a command. A letter takes about 1 KiB in all steps together.
const maxLetters = 250_000

// ErrTooMany means that the user must select fewer letters.
var ErrTooMany = fmt.Errorf("more than %d dead letters match", maxLetters)

// Scan returns the group's letters in a dead letter topic for which wanted is true, sorted by source position. Of the
// duplicates that a failover leaves, it returns the newest.
func (c *Client) Scan(ctx context.Context, topic, group string, wanted func(*Letter) bool) ([]*Letter, error) {
	t, err := c.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	s := scan{group: group, wanted: wanted, letters: make(map[identity]*Letter)}
	for _, partition := range slices.Sorted(maps.Keys(t.Leaders)) {
		// read_committed would hide all letters behind another producer's open transaction.
		log, err := c.openLog(ctx, topic, partition, false)
		if err != nil {
			return nil, err
		}
		if err := log.each(ctx, 0, s.add); err != nil {
			return nil, err
		}
		if len(s.letters) > maxLetters {
			return nil, ErrTooMany
		}
	}
	if s.malformed > 0 {
		c.notef("warning: ignoring malformed dead letters (%d), such as %v\n", s.malformed, s.example)
	}
	letters := slices.Collect(maps.Values(s.letters))
	slices.SortFunc(letters, bySource)
	return letters, nil
}

// identity includes the content, because a recreated topic has another record at the same position.
type identity struct {
	source  Position
	content content
}

type scan struct {
	group     string
	wanted    func(*Letter) bool
	letters   map[identity]*Letter
	malformed int
	example   error
}

// add reports whether there is room for more letters.
func (s *scan) add(r *kgo.Record) bool {
	if string(lastHeader(r, "__dlq.errors.group")) != s.group {
		return true
	}
	l, err := parseLetter(r)
	if err != nil {
		s.malformed++
		s.example = fmt.Errorf("%v: %w", Position{r.Topic, r.Partition, r.Offset}, err)
		return true
	}
	if !s.wanted(l) {
		return true
	}
	id := identity{l.Source, l.content}
	if known := s.letters[id]; known == nil || !l.Time.Before(known.Time) {
		s.letters[id] = l
	}
	return len(s.letters) <= maxLetters
}

func bySource(a, b *Letter) int {
	if order := a.Source.Compare(b.Source); order != 0 {
		return order
	}
	return a.At.Compare(b.At)
}

// Newest returns the n newest letters, sorted by source position. It reorders its argument.
func Newest(letters []*Letter, n int) []*Letter {
	if len(letters) <= n {
		return letters
	}
	slices.SortStableFunc(letters, func(a, b *Letter) int { return a.Time.Compare(b.Time) })
	letters = letters[len(letters)-n:]
	slices.SortFunc(letters, bySource)
	return letters
}
