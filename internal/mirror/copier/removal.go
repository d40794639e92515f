package copier

import (
	"context"
	"time"

	"blumfeld/protocol/batch"
)

// A copy has the source's configuration, but late, and the source applies it when it likes. So retention and compaction here end where the
// source has shown that it has been: see metadata.Copy.Removable. For retention that is its log start. A cleaner works from the log start
// upwards, so a hole at the source shows that no record below it has a successor below it. That cleaning has also removed the
// tombstones whose time was over, and their time at the source begins earlier than here.

const (
	// A search for holes reads at most searchSteps times searchBytes. The pause between two doubles while they find nothing new.
	searchSteps, searchBytes      = 8, 64 << 10
	shortestSearch, longestSearch = 10 * time.Second, time.Hour
	// storeLimitsEvery bounds the writes to the metadata for one partition.
	storeLimitsEvery = 10 * time.Second
)

// wantsHoles reports whether a search is due, because compaction here waits for the source's.
func (c *cursor) wantsHoles(now time.Time) bool {
	log := c.p.Log()
	if !c.compared || !log.Config().Compact || now.Sub(c.searched) < c.searchPause {
		return false
	}
	c.searched = now
	return max(log.Removable().Compaction, c.known().cleaned.end, log.Offsets().LogStart) < log.ActiveBase()
}

// searchHoles bisects the source's log for its last hole. After an error, the copy only keeps more.
func (n *lane) searchHoles(ctx context.Context, c *cursor) {
	c.searchPause = min(2*c.searchPause, longestSearch)
	// With a shorter delete.retention.ms, which the next poll corrects, a cleaning would give tombstones too early an end.
	if p := n.policyOf(ctx, c); p.err != nil || !p.compacts || p.deleteRetentionMs > c.p.Log().Config().DeleteRetentionMs {
		return
	}
	k := c.known()
	low, high := max(k.cleaned.end, k.start), c.next
	for step := 0; step < searchSteps && low < high; step++ {
		from := low + (high-low)/2
		if step == searchSteps-1 {
			from = low // the source can have cleaned only a small part
		}
		records, err := n.peek(ctx, c, from, searchBytes)
		if err != nil {
			return
		}
		if hole := min(lastHole(records, from), c.next); hole > low {
			low, c.searchPause = hole, shortestSearch
			c.noteHole(hole)
		} else {
			high = from
		}
	}
}

func (c *cursor) noteHole(hole int64) {
	c.learn(func(k *knowledge) {
		if k.cleaned.end = hole; hole > c.uncleaned.end {
			k.cleaned.at, c.uncleaned = max(k.cleaned.at, c.uncleaned.at), moment{}
		}
	})
}

// lastHole returns an offset that a cleaning has reached, as far as the answer to a fetch at `from` shows it, or -1.
func lastHole(records []byte, from int64) int64 {
	hole := int64(-1)
	for expanded := 0; expanded < maxExpanded; {
		b, rest, err := batch.NextConverted(records)
		if err != nil || b.Validate() != nil {
			break
		}
		if b.BaseOffset() > from || !isWhole(b) {
			hole = b.BaseOffset()
		}
		records, from, expanded = rest, b.LastOffset()+1, expanded+len(b)
	}
	return hole
}

// hasExpired reports whether the source's retention explains that it has deleted all records of the copy.
func (n *lane) hasExpired(ctx context.Context, c *cursor) (bool, error) {
	delete(n.policies, c.p.Topic()) // the retention can have been lowered a moment ago
	p := n.policyOf(ctx, c)
	if p.err != nil || !p.deletes || p.retentionBytes >= 0 {
		return p.deletes, p.err
	}
	newest, _, err := c.p.Log().MaxTimestampOffset()
	if t := c.p.Tier(); t.HasRecords() {
		newest.Timestamp = max(newest.Timestamp, t.Time)
	}
	return p.retentionMs >= 0 && time.Now().Add(clockSkew).UnixMilli()-newest.Timestamp >= p.retentionMs, err
}

// clockSkew is how far the source's clock can be ahead.
const clockSkew = time.Minute
