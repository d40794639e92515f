package redrive

import (
	"context"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// history learns from the later records of a partition which letters were resent or overtaken.
type history struct {
	from      int64 // the first offset to observe
	compacted bool
	letters   map[identity]*Letter
	// ahead has the letters whose offsets the reader has not passed, in order. Then they move to byKey, until a record
	// overtakes them.
	ahead []*Letter
	byKey map[hash][]*Letter
}

func newHistory(letters []*Letter, compacted bool) *history {
	h := &history{
		from:      math.MaxInt64,
		compacted: compacted,
		letters:   make(map[identity]*Letter),
		byKey:     make(map[hash][]*Letter),
	}
	for _, l := range letters {
		if !l.hasRecord() {
			continue
		}
		h.letters[identity{l.Source, l.content}] = l
		h.ahead = append(h.ahead, l)
		if l.inLog {
			h.from = min(h.from, l.Source.Offset)
			continue
		}
		h.from = 0 // in a recreated topic, the resent copy can have a lower offset than the original had
		if compacted {
			l.add(Superseded) // the newer record may have been a tombstone that is gone too
		}
	}
	return h
}

// catchUp observes the records that a log has gained since the last call.
func (h *history) catchUp(ctx context.Context, l *log) error {
	if err := l.each(ctx, h.from, h.observe); err != nil {
		return err
	}
	h.from = max(h.from, l.end)
	return nil
}

// observe takes the records in order. It always returns true.
func (h *history) observe(r *kgo.Record) bool {
	for len(h.ahead) > 0 && h.ahead[0].Source.Offset < r.Offset {
		l := h.ahead[0]
		h.byKey[l.content.key] = append(h.byKey[l.content.key], l)
		h.ahead = h.ahead[1:]
	}

	resent := h.letterOf(r)
	if resent != nil {
		resent.add(Resent)
	}
	if r.Key == nil {
		return true
	}
	key := hashOf(r.Key)
	if earlier := h.byKey[key]; len(earlier) > 0 {
		h.byKey[key] = slices.DeleteFunc(earlier, func(l *Letter) bool {
			if l == resent {
				return false
			}
			l.Overtaken = true
			if h.compacted {
				l.add(Superseded)
			}
			return true
		})
	}
	return true
}

// letterOf returns the letter of which r is the resent record, or nil. The redrive can have been for another group,
// because every group of the topic receives the record.
func (h *history) letterOf(r *kgo.Record) *Letter {
	value := lastHeader(r, Header)
	if value == nil {
		return nil
	}
	offset, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return nil
	}
	return h.letters[identity{Position{r.Topic, r.Partition, offset}, contentOf(r)}]
}
