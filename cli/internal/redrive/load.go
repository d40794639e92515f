package redrive

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Load visits each inspected letter with its record: the original, or else the letter's copy without headers. The
// record is nil if there is neither, or if it has been deleted since the inspection.
func (c *Client) Load(ctx context.Context, letters []*Letter, visit func(*Letter, *kgo.Record) error) error {
	originals, copies := cursor{client: c}, cursor{client: c}
	for _, l := range letters {
		var r *kgo.Record
		var err error
		if l.inLog {
			r, err = originals.read(ctx, l.Source, l.content)
		} else if l.hasRecord() {
			r, err = copies.read(ctx, l.At, l.content)
		}
		if err != nil {
			return err
		}
		if r != nil && !l.inLog {
			r = &kgo.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp}
			r.Topic, r.Partition, r.Offset = l.Source.Topic, l.Source.Partition, l.Source.Offset
		}
		if err := visit(l, r); err != nil {
			return err
		}
	}
	return nil
}

// cursor keeps only the last partition open, to bound memory.
type cursor struct {
	client *Client
	log    *log
}

// read returns the record at a position, or nil if there is none with this content.
func (c *cursor) read(ctx context.Context, at Position, want content) (r *kgo.Record, err error) {
	if c.log == nil || c.log.topic.Name != at.Topic || c.log.partition != at.Partition {
		if c.log, err = c.client.openLog(ctx, at.Topic, at.Partition, false); err != nil {
			return nil, err
		}
	}
	r, err = c.log.at(ctx, at.Offset)
	if r == nil || contentOf(r) != want {
		return nil, err
	}
	return r, nil
}
