package redrive

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// longRead is the number of offsets above which the user is told why the command takes time.
const longRead = 1_000_000

// Sources describes the partitions that letters can refer to.
type Sources interface {
	// Consumes reports whether the group consumes a partition.
	Consumes(topic string, partition int32) bool
	// Compacted reports whether a topic may be compacted.
	Compacted(ctx context.Context, topic string) bool
	// Copies reports whether the group's dead letters include a copy of the record.
	Copies(ctx context.Context) bool
}

// Inspect finds the record and the obstacles of each letter from Scan. It drops further duplicates and, unless key is
// nil, the letters with another key. If a partition cannot be read, its letters are Unknown, and Inspect returns the
// first such error along with all letters.
func (c *Client) Inspect(ctx context.Context, letters []*Letter, sources Sources, key []byte) ([]*Letter, error) {
	var kept []*Letter
	var firstErr error
	copies := sources.Copies(ctx)
	for letters := range ByPartition(letters) {
		at := letters[0].Source
		if !sources.Consumes(at.Topic, at.Partition) {
			kept = append(kept, mark(c.withKey(letters, key), Foreign)...)
			continue
		}
		letters, err := c.inspectPartition(ctx, letters, sources.Compacted(ctx, at.Topic), copies, key)
		if err != nil {
			mark(letters, Unknown)
			firstErr = cmp.Or(firstErr, err)
		}
		kept = append(kept, letters...)
	}
	return kept, firstErr
}

// inspectPartition also returns the remaining letters if it fails.
func (c *Client) inspectPartition(
	ctx context.Context, letters []*Letter, compacted, copies bool, key []byte,
) ([]*Letter, error) {
	at := letters[0].Source
	// read_committed would hide the resent records behind an open transaction.
	log, err := c.openLog(ctx, at.Topic, at.Partition, false)
	if err != nil {
		return letters, err
	}
	if err := c.findOriginals(ctx, log, letters, copies); err != nil {
		return letters, err
	}
	letters = c.withKey(withoutDuplicates(letters), key)

	h := newHistory(letters, compacted)
	if n := log.end - max(h.from, log.start); n > longRead {
		c.notef("Reading %d offsets of %s:%d to find resent and newer records.\n", n, at.Topic, at.Partition)
	}
	c.histories[Position{Topic: at.Topic, Partition: at.Partition}] = h
	return letters, h.catchUp(ctx, log)
}

func (c *Client) findOriginals(ctx context.Context, all *log, letters []*Letter, copies bool) error {
	committed, err := c.openLog(ctx, all.topic.Name, all.partition, true)
	if err != nil {
		return err
	}
	for _, l := range letters {
		r, err := all.at(ctx, l.Source.Offset)
		if err != nil {
			return err
		}
		l.compareWith(r, copies)
		if !l.inLog || !r.Attrs.IsTransactional() {
			continue
		}
		// By default, a share group also gets aborted records. Resending one would in effect commit it.
		if r, err = committed.at(ctx, l.Source.Offset); err != nil {
			return err
		}
		if r == nil {
			l.add(Uncommitted)
		}
	}
	return nil
}

// compareWith decides whether r, the record at the letter's source position or nil, is the one that failed. After a
// topic was recreated or truncated, it can be another one. A letter has no topic ID or leader epoch, so the only
// evidence is its copy, or else its time. If the group copies records, a letter without a copy may be the work of someone
// who can write dead letters but cannot read the original.
func (l *Letter) compareWith(r *kgo.Record, copies bool) {
	hasCopy := l.hasRecord()
	switch {
	case hasCopy && r != nil && contentOf(r) == l.content:
		l.inLog = true
	case hasCopy:
		l.add(CopyOnly)
	case r == nil:
		l.add(Gone)
	default:
		l.inLog, l.content = true, contentOf(r)
		lacksCopy := copies && l.content != content{}
		if lacksCopy || r.Timestamp.After(l.Time) {
			l.add(Unverified)
		}
	}
}

// withoutDuplicates keeps one letter for each original, preferably a verified one. Scan cannot recognize duplicates of
// which only one has a copy.
func withoutDuplicates(letters []*Letter) (kept []*Letter) {
	last := -1 // the index in kept of the last letter with an original
	for _, l := range letters {
		switch {
		case !l.inLog:
			kept = append(kept, l)
		case last < 0 || kept[last].Source != l.Source:
			last = len(kept)
			kept = append(kept, l)
		case kept[last].Has(Unverified):
			kept[last] = l
		}
	}
	return kept
}

// withKey selects among the letters of one partition.
func (c *Client) withKey(letters []*Letter, key []byte) []*Letter {
	if key == nil {
		return letters
	}
	if i := slices.IndexFunc(letters, func(l *Letter) bool { return !l.hasRecord() }); i >= 0 {
		c.notef("warning: --key omits dead letters whose key is unknown, such as %v\n", letters[i].Source)
	}
	wanted := hashOf(key)
	return slices.DeleteFunc(slices.Clone(letters), func(l *Letter) bool { return l.content.key != wanted })
}

func mark(letters []*Letter, o Obstacle) []*Letter {
	for _, l := range letters {
		l.add(o)
	}
	return letters
}

// ByPartition splits letters that are sorted by source position.
func ByPartition(letters []*Letter) iter.Seq[[]*Letter] {
	return func(yield func([]*Letter) bool) {
		for rest := letters; len(rest) > 0; {
			first := rest[0].Source
			n := slices.IndexFunc(rest, func(l *Letter) bool {
				return l.Source.Topic != first.Topic || l.Source.Partition != first.Partition
			})
			if n < 0 {
				n = len(rest)
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}
