package console

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// pastTime is how far the charts of topics and groups go back.
	pastTime = time.Hour
	// pastStep is the time between two points of such a chart.
	pastStep = 3 * time.Minute
	// maxLookups limits how many searches in the logs a page needs for its charts. If there are many partitions, the time between two points is
	// longer than pastStep. If it had to be longer than longestStep, the page has no charts.
	maxLookups  = 2000
	longestStep = 5 * pastStep
	// After lookupTime a page gives up its charts, because each search can wait for tiered storage. The next visit continues.
	lookupTime = pageTimeout * 3 / 10
	// maxPastEnds is how many ends pastEnds remembers. They need about 1 MiB.
	maxPastEnds = 10_000
)

// past has the ends that partitions had at several times of the last hour. The brokers find these offsets by the timestamps of the records. So
// the console needs no samples of its own: the charts are complete as soon as a page opens, and have the data of all brokers.
type past struct {
	times []time.Time       // the oldest first; the last one is the present
	ends  map[place][]int64 // the offset after the last record, at each time
}

// past returns the past ends of all partitions of these topics. It returns nil if too many partitions have got records in the last hour. Call
// AddOffsets before.
func (v *visit) past(ctx context.Context, topics []*topic) *past {
	// In a large cluster, most partitions have no record of the last hour. Their end has not changed during this hour, so it needs no search.
	// `active` has only the other partitions.
	var active []*topic
	partitions, began := 0, time.Now()
	begins := v.endsAt(ctx, topics, v.now.Truncate(longestStep).Add(-pastTime))
	for _, t := range topics {
		some := *t
		some.Partitions = slices.DeleteFunc(slices.Clone(t.Partitions), func(p *partition) bool {
			begin, ok := begins[p.Place()]
			return !ok || begin >= p.End
		})
		active = append(active, &some)
		partitions += len(some.Partitions)
	}
	step := pastStep
	for partitions*int(pastTime/step) > maxLookups {
		if step += pastStep; step > longestStep {
			return nil
		}
	}
	h := &past{ends: make(map[place][]int64)}
	// The last point before the present is at least one step old. So the last value of a rate is the average of at least one step, and not only
	// of a few seconds.
	for back := pastTime / step; back > 0; back-- {
		h.times = append(h.times, v.now.Truncate(step).Add(-back*step))
	}
	h.times = append(h.times, v.now)
	for _, t := range topics {
		for _, p := range t.Partitions {
			if p.End >= 0 {
				h.ends[p.Place()] = slices.Repeat([]int64{p.End}, len(h.times))
			}
		}
	}
	for i, at := range h.times[:len(h.times)-1] {
		if time.Since(began) >= lookupTime {
			return nil
		}
		for of, end := range v.endsAt(ctx, active, at) {
			if ends := h.ends[of]; ends != nil { // a broker could send partitions that nobody asked for
				ends[i] = min(end, ends[i])
			}
		}
	}
	return h
}

// pastEnds remembers the ends that partitions had at past times. These offsets never change, so the console searches for each of them only once.
// A search can be expensive, because the broker has to decompress a batch to find a record. All visitors share the offsets: a page looks
// only for topics that its visitor may describe, and the search needs the same right.
type pastEnds struct {
	mu   sync.Mutex
	ends map[pastEnd]int64
}

func newPastEnds() *pastEnds { return &pastEnds{ends: make(map[pastEnd]int64)} }

// pastEnd identifies the end that a partition had at a past time.
type pastEnd struct {
	topic     [16]byte // the id, not the name: a new topic can have the name of a deleted one
	partition int32
	at        int64 // in ms since 1970
}

// endsAt returns the ends that partitions had at a past time. Call AddOffsets before.
func (v *visit) endsAt(ctx context.Context, topics []*topic, at time.Time) map[place]int64 {
	found, missing := v.console.pastEnds.get(topics, at)
	if len(missing) == 0 {
		return found
	}
	searched := v.admin.ListOffsets(ctx, missing, at.UnixMilli())
	for _, t := range missing {
		for _, p := range t.Partitions {
			// The search returns the offset of the first record since `at`. This is where the log ended at that time. -1 means that all records
			// are older, so the log ended where it ends now.
			if end, ok := searched[p.Place()]; ok && end < 0 {
				searched[p.Place()] = p.End
			}
		}
	}
	v.console.pastEnds.put(missing, at, searched)
	maps.Copy(found, searched)
	return found
}

// get returns the ends that pastEnds knows. `missing` has the partitions whose ends it does not know.
func (e *pastEnds) get(topics []*topic, at time.Time) (found map[place]int64, missing []*topic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	found = make(map[place]int64)
	for _, t := range topics {
		some := *t
		some.Partitions = nil
		for _, p := range t.Partitions {
			if end, ok := e.ends[pastEnd{t.ID, p.ID, at.UnixMilli()}]; ok {
				found[p.Place()] = end
			} else if p.End >= 0 {
				some.Partitions = append(some.Partitions, p)
			}
		}
		if some.Partitions != nil {
			missing = append(missing, &some)
		}
	}
	return found, missing
}

func (e *pastEnds) put(topics []*topic, at time.Time, ends map[place]int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.ends)+len(ends) > maxPastEnds {
		clear(e.ends)
	}
	if len(ends) > maxPastEnds {
		return
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if end, ok := ends[p.Place()]; ok {
				e.ends[pastEnd{t.ID, p.ID, at.UnixMilli()}] = end
			}
		}
	}
}

// written returns a chart of the records that were written to a topic. Without a past or the offsets, there is no chart.
func (h *past) written(t *topic) *chart {
	if h == nil || !counted(t.Partitions) {
		return nil
	}
	values, sum := make([]value, len(h.times)), int64(0)
	for i := 1; i < len(values); i++ {
		n := int64(0)
		for _, p := range t.Partitions {
			if ends := h.ends[p.Place()]; ends != nil {
				n += max(ends[i]-ends[i-1], 0)
			}
		}
		sum += n
		// The last step can be longer than the other steps. So the chart shows records per hour, not records per step.
		values[i] = value{h.times[i], int64(float64(n) * float64(pastTime) / float64(h.times[i].Sub(h.times[i-1])))}
	}
	values[0] = value{h.times[0], values[1].n} // so the line begins at the left end of the chart
	c := newChart("Last hour: "+plural(sum, "record"), h.times[0], h.times[len(values)-1], values)
	c.Unit = "records per hour"
	return c
}
