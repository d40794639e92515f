package sim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteRecords now and then asks a broker to delete old records of a partition, often all that it may.
func (c *cluster) deleteRecords(at place, view leaderView) {
	if c.quiet || c.deleted(at.topic) {
		return
	}
	view.refresh(c, at)
	c.after(time.Duration(c.rng.Int64N(int64(3*time.Second))), func() { c.deleteRecords(at, view) })
	h := c.histories[at]
	offset := h.end - c.rng.Int64N(2)*c.rng.Int64N(30)
	for _, s := range c.streams {
		// A replica that has never seen a batch cannot recognize its repetition.
		if base, ok := h.offsets[[2]int64{s.id, int64(s.sequence)}]; ok {
			offset = min(offset, base)
		}
	}
	if c.tiering != nil {
		offset -= c.rng.Int64N(2) * (offset - h.start) * 3 / 4 // leaves records in the bucket
		if c.rng.IntN(2) == 0 {
			offset = h.pointer.Start // the handler cannot wait for followers here, so only a repetition is acknowledged
		}
	}
	// The request has no topic id, so it arrives at once. Later it could meet another topic of this name.
	n := c.node(view.leader)
	if offset <= 0 || n == nil || n.process == nil || n.process.hung > c.now || n.process.partition(at) == nil {
		return
	}
	h.start = max(h.start, offset)
	c.note("broker %d deletes the records of %s below offset %d", n.id, c.name(at), offset)
	epoch := n.process.partition(at).State().LeaderEpoch
	req := &kmsg.DeleteRecordsRequest{TimeoutMillis: c.rng.Int32N(200), Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: at.partition, Offset: offset}}}}}
	n.process.serve(req, func(response kmsg.Response) {
		p := response.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
		c.note("broker %d answers the deletion in %s: error %d, low watermark %d", n.id, c.name(at), p.ErrorCode, p.LowWatermark)
		if p.ErrorCode == 0 && epoch >= h.floor {
			h.gone = max(h.gone, p.LowWatermark)
			c.checkHolders(at)
		}
	})
	c.touched(n.process)
}

// checkGone checks that a replica that may become the leader has no record whose deletion was acknowledged. If the metadata has the
// deletion, the replica need not repeat it before it leads.
func (c *cluster) checkGone(n *node, h *history) {
	if n.process == nil || !c.mustHave(n, h.at) {
		return
	}
	noted := h.pointer.Start >= h.gone || h.state.Deleted != nil && h.state.Deleted.Below >= h.gone
	if p := n.process.partition(h.at); p != nil && p.Log().Offsets().LogStart < h.gone && (!noted || p.CheckLeader(h.state.LeaderEpoch) == nil) {
		c.fail("broker %d may become the leader of %s, but its log starts at offset %d, and the records below offset %d are deleted",
			n.id, c.name(h.at), p.Log().Offsets().LogStart, h.gone)
	}
}
