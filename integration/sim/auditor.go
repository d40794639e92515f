package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/protocol/batch"
)

// auditor is a consumer of a tiered partition that often jumps to another offset. After the faults it reads everything.
type auditor struct {
	c                  *cluster
	h                  *history
	view               leaderView
	isolation          int8
	offset             int64
	attempt            int
	lastPass, finished bool
}

func (c *cluster) newAuditor(at place, isolation int8) {
	a := &auditor{c: c, h: c.histories[at], view: unknownLeader(), isolation: isolation}
	c.tiering.auditors = append(c.tiering.auditors, a)
	a.fetchAfter(0)
}

// fetchAfter plans the next request, unless an answer comes first.
func (a *auditor) fetchAfter(d time.Duration) {
	a.attempt++
	attempt := a.attempt
	a.c.after(d, func() {
		if a.attempt == attempt && !a.finished && !a.c.deleted(a.h.at.topic) {
			a.fetch()
		}
	})
}

func (a *auditor) beginLastPass() {
	a.lastPass, a.offset = true, min(a.h.start, a.h.end)
	a.fetchAfter(0)
}

func (a *auditor) fetch() {
	c, h := a.c, a.h
	if a.view.refresh(c, h.at); a.view.leader < 0 || h.outdated(a.view) || !h.trusts(c.node(a.view.leader)) {
		a.fetchAfter(100 * ms)
		return
	}
	if first := min(max(h.pointer.Start-3, 0), h.end); a.offset > h.end || !a.lastPass && c.rng.IntN(8) == 0 {
		a.offset = first + c.rng.Int64N(h.end-first+1)
	}
	req := fetchRequest(h.at, a.offset, a.view.epoch)
	req.IsolationLevel, req.Topics[0].Partitions[0].PartitionMaxBytes = a.isolation, 1+c.rng.Int32N(4000)
	a.fetchAfter(500 * ms)
	attempt, gone := a.attempt, h.gone
	if a.view.epoch != h.state.LeaderEpoch {
		gone = 0
	}
	c.call(clients, a.view.leader, req, func(response kmsg.Response) {
		if a.attempt != attempt {
			return
		}
		if topics := response.(*kmsg.FetchResponse).Topics; len(topics) > 0 && !h.outdated(a.view) && !c.deleted(h.at.topic) {
			a.take(&topics[0].Partitions[0], gone)
		}
		if a.lastPass {
			a.fetchAfter(ms)
		} else {
			a.fetchAfter(time.Duration(c.rng.Int64N(int64(200 * ms))))
		}
	})
}

// take checks an answer. The records below `gone` were deleted before the request.
func (a *auditor) take(p *kmsg.FetchResponseTopicPartition, gone int64) {
	c, h, leader := a.c, a.h, a.view.leader
	if p.ErrorCode == kerr.OffsetOutOfRange.Code {
		if a.offset >= h.start && a.view.epoch == h.state.LeaderEpoch {
			c.fail("broker %d says that offset %d of %s is out of range, but it is neither deleted nor expired", leader, a.offset, c.name(h.at))
		}
		a.offset = min(h.start, h.end)
	}
	if p.ErrorCode != 0 {
		return
	}
	if a.offset < gone && len(p.RecordBatches) > 0 {
		c.fail("broker %d serves offset %d of %s, but the records below %d are deleted", leader, a.offset, c.name(h.at), gone)
	}
	aborted := slices.Clone(p.AbortedTransactions)
	for _, k := range c.split(p.RecordBatches) {
		// Old metadata can forget a deletion. Then the uploaded records are back, and the other deleted ones are a gap.
		forgotten := h.rewinds > 0 && k.base <= h.start
		if k.base > a.offset && !forgotten || k.last < a.offset || k.last >= h.start && !contains(h.batches, k) {
			c.fail("broker %d answers offset %d of %s with a wrong batch, from %d to %d", leader, a.offset, c.name(h.at), k.base, k.last)
		}
		b := batch.Batch(k.bytes)
		begun := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			return t.ProducerID == b.ProducerID() && t.FirstOffset <= k.last
		}
		if b.IsControl() && isAbort(b) {
			aborted = slices.DeleteFunc(aborted, begun)
		} else if a.isolation == 1 && b.IsTransactional() && !b.IsControl() {
			if want, sure := h.aborted(k); sure && want != slices.ContainsFunc(aborted, begun) {
				c.fail("offset %d of %s is aborted: %t, but broker %d lists %+v", k.base, c.name(h.at), want, leader, p.AbortedTransactions)
			}
		}
		a.offset = k.last + 1
	}
	a.finished = a.lastPass && (a.offset >= h.end || a.isolation == 1 && a.offset >= p.LastStableOffset)
}

// aborted returns the outcome of a transactional batch.
func (h *history) aborted(k known) (aborted, sure bool) {
	producer := batch.Batch(k.bytes).ProducerID()
	if producer == h.aborter {
		return true, true
	}
	for _, later := range since(h.batches, k.base) {
		if b := batch.Batch(later.bytes); b.IsControl() && b.ProducerID() == producer {
			return isAbort(b), k.base >= h.start && !slices.ContainsFunc(h.seams, func(at int64) bool { return k.base < at && at <= later.base })
		}
	}
	return false, false
}
