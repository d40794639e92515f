package sim

import (
	"cmp"
	"path/filepath"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// place is a partition of a topic.
type place struct {
	topic     [16]byte
	partition int32
}

// history holds the promises of the cluster about one partition.
type history struct {
	at    place
	start int64 // records below this offset can be deleted
	gone  int64 // the deletion of the records below this offset is acknowledged
	end   int64 // all records below this offset are committed
	// cleaned is an offset that no cleaning of any replica has passed.
	cleaned int64
	// cleanedEarly is the same for the cleanings that may have used a marker which was not committed yet.
	cleanedEarly int64
	// batches has the committed batches in order of their offsets.
	batches []known
	// offsets has the base offset of each committed batch, by producer id and sequence number.
	offsets map[[2]int64]int64
	leaders map[int32]int32 // by leader epoch
	// empty has the replicas that have lost their disks, until they join the ISR again. The value is the broker epoch before the loss.
	empty   map[int32]int64
	state   metadata.PartitionState
	unclean bool // a leader may have lacked committed records
	// passedOver has the complete replicas of an election whose winner had already ended. The next election must not lose their records.
	passedOver []int32

	// Only tiered runs use these.
	archive
	timeline
	aborter int64 // this producer aborts each transaction, so the outcome is known also if the marker is lost
}

// known is a committed batch.
type known struct {
	base, last int64
	bytes      string
}

// committed adds a batch to the history when a broker has this batch below its high watermark.
func (h *history) committed(c *cluster, b batch.Batch, broker int32) {
	k := known{b.BaseOffset(), b.LastOffset(), string(b)}
	i, found := slices.BinarySearchFunc(h.batches, k.base, func(k known, base int64) int { return cmp.Compare(k.base, base) })
	switch {
	case found && (h.batches[i] == k || c.compaction != nil && h.batches[i].compacts(b)):
		return
	case found || i < len(h.batches) || i > 0 && h.batches[i-1].last >= k.base:
		c.fail("broker %d shows the offsets %d to %d of %s in leader epoch %d as committed, but other records have been committed there", broker, k.base, k.last, c.name(h.at), b.LeaderEpoch())
		return
	}
	if k.base > h.end && h.end > h.start {
		c.fail("broker %d shows offset %d of %s as committed, but the records from offset %d on are missing", broker, k.base, c.name(h.at), h.end)
	}
	if k.base >= h.start && k.base < h.newest.End && !h.behind() && !contains(h.covered, k) {
		c.fail("broker %d shows offset %d of %s as committed, but the bucket has other records there", broker, k.base, c.name(h.at))
	}
	h.batches = append(h.batches, k)
	h.end = k.last + 1
	if b.HasProducerID() && !b.IsControl() {
		id := [2]int64{b.ProducerID(), int64(b.BaseSequence())}
		if at, twice := h.offsets[id]; twice && !h.mayRepeat(c, b, at) {
			c.fail("sequence %d of producer %d is at offset %d and at offset %d of %s", id[1], id[0], at, k.base, c.name(h.at))
		}
		h.offsets[id] = k.base
	}
}

// mayRepeat reports whether a leader need not know that a batch is at an offset, because total retention may have taken it. A transaction
// begins at sequence 0 whenever its leader has forgotten the producer.
func (h *history) mayRepeat(c *cluster, b batch.Batch, offset int64) bool {
	return c.tiering != nil && (offset < max(h.start, h.unsynced) || b.IsTransactional())
}

// acknowledged checks that the current batch of a producer is committed. The producer calls it when it gets the acknowledgement. The promise
// ends when the topic is deleted, see forget.
func (h *history) acknowledged(c *cluster, s *stream, base int64) {
	if _, exists := c.image().TopicByID(h.at.topic); !exists {
		return
	}
	if at, ok := h.offsets[[2]int64{s.id, int64(s.sequence)}]; !ok {
		c.fail("broker %d acknowledges sequence %d of producer %d at offset %d of %s, but it is not committed", s.view.leader, s.sequence, s.id, base, c.name(s.at))
	} else if at != base && !h.mayRepeat(c, s.batch, base) {
		c.fail("broker %d acknowledges sequence %d of producer %d at offset %d of %s, but it is at offset %d", s.view.leader, s.sequence, s.id, base, c.name(s.at), at)
	}
}

// seen has the offsets of one partition on a broker, from the latest check of this broker.
type seen struct {
	end, start, highWatermark int64
	checked                   int64 // the records below this offset are the same as in the history
}

// touched checks a process after each of its steps.
func (c *cluster) touched(p *process) {
	if !p.alive() || c.failed != nil {
		return
	}
	changed := false
	for _, partition := range p.hosted() {
		at := partition.place
		if !c.histories[at].admit(p, partition) {
			continue
		}
		s := p.seen[at]
		if s == nil {
			s = &seen{}
			p.seen[at] = s
		}
		now := partition.Log().Offsets()
		if now.LogEnd == s.end && now.HighWatermark == s.highWatermark && now.LogStart == s.start && s.checked >= now.HighWatermark {
			continue
		}
		changed = true
		complete := c.mustHave(p.node, at) || partition.CheckLeader(-1) == nil
		if complete && now.HighWatermark < s.highWatermark && now.LogStart == s.start {
			c.fail("broker %d: the high watermark of %s moves back from %d to %d", p.node.id, c.name(at), s.highWatermark, now.HighWatermark)
		}
		if now.LogStart != s.start || now.LogEnd < s.checked {
			s.checked = min(s.checked, now.LogEnd)
		}
		s.end, s.start, s.highWatermark = now.LogEnd, now.LogStart, now.HighWatermark
		s.checked = max(s.checked, s.start)
		if complete && s.checked < s.highWatermark {
			c.compare(p, partition, at, s.checked, s.highWatermark)
			s.checked = s.highWatermark
		}
		c.checkHolders(at)
	}
	if changed {
		p.changes++
	}
	if len(p.waiters) > 0 {
		p.wake()
	}
}

// mustHave reports whether a replica must have all committed records. After a power failure, a log can contain records that the broker
// had truncated before the failure. So mustHave returns false for the replicas on a node that has lost data, until the metadata shows
// that its broker has returned.
func (c *cluster) mustHave(n *node, at place) bool {
	h := c.histories[at]
	return h != nil && h.trusts(n) && !n.lossy && (slices.Contains(h.state.ISR, n.id) || slices.Contains(h.state.ELR, n.id))
}

// compare reads committed records and compares them with the history.
func (c *cluster) compare(p *process, partition hosted, at place, from, to int64) {
	h := c.histories[at]
	for from < to {
		slice, err := partition.Log().Read(from, to, 1<<20, true)
		if err != nil {
			c.fail("broker %d cannot read %s from offset %d to %d: %v", p.node.id, c.name(at), from, to, err)
			return
		}
		records, err := slice.AppendTo(nil)
		slice.Release()
		if err == nil && len(records) == 0 && to <= h.cleaned {
			return // compaction has left a gap
		}
		if err != nil || len(records) == 0 {
			c.fail("broker %d has no records of %s from offset %d to %d: %v", p.node.id, c.name(at), from, to, err)
			return
		}
		for len(records) > 0 {
			b, rest, err := batch.Next(records)
			if err != nil {
				c.fail("broker %d has a damaged batch in %s: %v", p.node.id, c.name(at), err)
				return
			}
			h.committed(c, b, p.node.id)
			from, records = b.LastOffset()+1, rest
		}
	}
}

// checkStrays checks that ordinary failovers leave no work for a user.
func (p *process) checkStrays() {
	strays, err := p.dir.Strays()
	p.c.must(err)
	for _, s := range strays {
		if h := p.c.histories[place{s.TopicID, s.Partition}]; s.Cut && h != nil && !h.unclean && h.rewinds == 0 && !p.isSpliced(s.Folder) {
			p.c.fail("broker %d keeps the stray %s, although all elections were clean", p.node.id, s.Folder)
		}
	}
}

// isSpliced reports whether a power failure can have brought back truncated records before those of a later epoch. A follower cannot tell
// such a log from one of another history.
func (p *process) isSpliced(stray string) bool {
	folder, epochs := filepath.Join(dataDir, stray), make(map[int32]bool)
	files, err := p.node.disk.ReadDir(folder)
	p.c.must(err)
	for _, f := range files {
		if filepath.Ext(f.Name) == ".log" {
			records, err := vfs.ReadFile(p.node.disk, filepath.Join(folder, f.Name), 1<<20)
			p.c.must(err)
			for _, k := range p.c.split(records) {
				epochs[batch.Batch(k.bytes).LeaderEpoch()] = true
			}
		}
	}
	return p.node.lostPower && len(epochs) > 1
}

// checkHolders checks that each replica that could become leader has all committed records.
func (c *cluster) checkHolders(at place) {
	h := c.histories[at]
	if h == nil || c.done {
		return
	}
	for _, list := range [][]int32{h.state.ISR, h.state.ELR} {
		for _, id := range list {
			c.checkGone(c.node(id), h)
			if b, _ := c.image().Broker(id); b.Unclean && c.compaction != nil {
				// This broker leaves both lists before it can lead. It compares its older leader epochs with the leader's, and gaps can
				// make them differ. Then it truncates committed records and copies them again.
				continue
			}
			if end, ok := c.node(id).end(at); ok && max(end, h.pointer.Next()) < h.end && c.mustHave(c.node(id), at) {
				c.fail("broker %d may become the leader of %s, but its log ends at offset %d, and the records below offset %d are committed", id, c.name(at), end, h.end)
			}
		}
	}
}

// end returns the log end of a replica. The result `ok` is false if the log end is unknown, because the broker has not opened the log yet.
func (n *node) end(at place) (end int64, ok bool) {
	if n.process != nil {
		if p := n.process.partition(at); p != nil {
			return p.Log().Offsets().LogEnd, true
		}
	}
	end, ok = n.ends[at]
	return end, ok
}

// committed handles a new revision of the metadata. It checks the states of all partitions that have changed, and sends the
// metadata to all brokers.
func (c *cluster) committed(rev int64) {
	before := c.image()
	if rev <= before.Revision() {
		return
	}
	events := c.store.Changes(metadata.Prefix, before.Revision()+1).Events
	if len(events) == 0 {
		return
	}
	image := c.replay.Apply(events)
	for _, b := range image.Brokers() {
		if n := c.node(b.ID); n.abrupt && !b.Fenced && n.process != nil && n.process.epoch == b.Epoch {
			n.abrupt, n.lossy = false, false
			c.note("broker %d has returned", b.ID)
		}
	}
	c.forget(before, image)
	for t := range image.Topics() {
		if old, _ := before.TopicByID(t.ID); old == t {
			continue
		}
		for i, state := range t.Partitions {
			at := place{t.ID, int32(i)}
			h := c.histories[at]
			if h == nil {
				h = &history{at: at, offsets: make(map[[2]int64]int64), leaders: make(map[int32]int32), empty: make(map[int32]int64)}
				c.histories[at] = h
				c.created(at)
			}
			if !state.Equal(h.state) {
				c.note("%s: leader %d in epoch %d, ISR %v, ELR %v, replicas %v, recovering %v, partition epoch %d",
					c.name(at), state.Leader, state.LeaderEpoch, state.ISR, state.ELR, state.Replicas, state.Recovering, state.PartitionEpoch)
				h.change(c, image, state)
				c.checkHolders(at)
			}
		}
	}
	if c.tiering != nil {
		for _, h := range c.living() {
			h.checkPointer(c)
		}
	}
	for _, n := range c.nodes {
		c.sendMetadata(n)
	}
}

// change checks the next state of a partition.
func (h *history) change(c *cluster, image *metadata.Image, next metadata.PartitionState) {
	last := h.state
	h.state, h.highest = next, max(h.highest, next.LeaderEpoch)
	h.unclean = h.unclean || next.Recovering || next.UncleanEpoch > 0
	if leader, ok := h.leaders[next.LeaderEpoch]; ok && leader != next.Leader {
		c.fail("%s has the leaders %d and %d in leader epoch %d", c.name(h.at), leader, next.Leader, next.LeaderEpoch)
	}
	h.leaders[next.LeaderEpoch] = next.Leader
	c.checkMove(h.at, last, next)
	switch {
	case last.Replicas != nil && next.PartitionEpoch <= last.PartitionEpoch || next.LeaderEpoch < last.LeaderEpoch:
		c.fail("%s: the epochs do not grow: %+v, then %+v", c.name(h.at), last, next)
	case next.Leader != metadata.NoLeader && !slices.Contains(next.ISR, next.Leader):
		c.fail("%s: the leader is not in sync: %+v", c.name(h.at), next)
	case slices.ContainsFunc(next.ISR, func(id int32) bool { return !slices.Contains(last.ISR, id) && !image.Active(id) }):
		c.fail("%s: a fenced broker joins the ISR: %+v", c.name(h.at), next)
	case !subset(next.ISR, next.Replicas) || !subset(next.ELR, next.Replicas):
		c.fail("%s: an in-sync replica does not exist: %+v", c.name(h.at), next)
	}
	for _, id := range next.BeganEmpty {
		if slices.Contains(last.Replicas, id) && !slices.Contains(last.BeganEmpty, id) && !c.node(id).lostLogs {
			c.fail("%s: broker %d reports a lost log, but it has lost only unflushed records: %+v", c.name(h.at), id, next)
		}
	}
	forgotten := func(p metadata.PartitionState) bool { return len(p.ISR) == 0 && len(p.ELR) == 0 }
	if c.forced && !slices.Contains(last.ELR, next.Leader) {
		h.rewind(c)
	} else if forgotten(next) || next.Recovering && !last.Recovering || last.Replicas != nil && forgotten(last) {
		h.lastResort(c, image, last, next)
	}
	for _, id := range next.ISR {
		if !slices.Contains(last.ISR, id) && h.returnedEmpty(image, id) {
			delete(h.empty, id)
		}
	}
}

// lastResort checks a change after which the metadata knows no replica that has all committed records. The controller may make the
// change only if all replicas that had these records have restarted without a clean shutdown. Then it elects the longest log. If no replica
// that it waits for still has all records, the cluster loses records. The run then ends without a failure, unless it is tiered.
//
// A replica that has lost its disk must not become the leader, because other replicas may have records. See also needsUser. There is one
// exception: until the new process of the broker has registered, the controller can still elect the broker because of its old
// registration. The new process ends this leadership before it opens any log, see Controller.ReportLogs.
func (h *history) lastResort(c *cluster, image *metadata.Image, last, next metadata.PartitionState) {
	for _, id := range slices.Concat(last.ISR, last.ELR) {
		// A user has elected a replica without a log, which has not begun to lead. It cannot tell that from a second loss.
		noLog := len(h.trusted) == 0 && !h.trusts(c.node(id)) && c.node(id).lostLogs && slices.Contains(next.Awaited, id)
		if !c.node(id).abrupt && !noLog {
			c.fail("%s: broker %d has all committed records, but the metadata forgets this: %+v", c.name(h.at), id, next)
		}
	}
	_, empty := h.empty[next.Leader]
	switch {
	case next.Leader == metadata.NoLeader:
		return
	case empty && !h.returnedEmpty(image, next.Leader):
		c.note("%s: broker %d has lost its disk, but the controller does not know this yet", c.name(h.at), next.Leader)
		return
	case empty:
		c.fail("%s: broker %d has lost its disk and becomes the leader, but other replicas may have records: %+v", c.name(h.at), next.Leader, next)
		return
	}
	passedOver := h.passedOver
	h.passedOver = nil
	// If the only complete replica is an old copy, even a log that is long enough can have other records.
	outsider := c.onlyVictim != nil && next.Leader != c.onlyVictim.id && slices.Equal(last.Crashed, []int32{c.onlyVictim.id})
	if !h.trusts(c.node(next.Leader)) || h.pointer.Start >= max(h.end, 1) { // if all records are deleted, any log may win
		h.rewind(c)
	} else if end, ok := c.node(next.Leader).end(h.at); !ok || end < h.end || c.node(next.Leader).lossy || outsider {
		crashed := slices.Concat(last.Crashed, passedOver)
		if c.onlyVictim != nil && slices.ContainsFunc(crashed, func(id int32) bool { return id != c.onlyVictim.id && c.node(id).ends[h.at] >= h.end }) {
			if b, _ := image.Broker(next.Leader); c.node(next.Leader).process == nil || c.node(next.Leader).process.epoch != b.Epoch {
				c.note("%s: broker %d wins with the offer of an earlier process, and will never lead in this epoch", c.name(h.at), next.Leader)
				h.passedOver = crashed
				return
			}
			c.fail("%s: broker %d becomes the leader without all committed records, although one of %v has them", c.name(h.at), next.Leader, crashed)
		}
		c.note("%s loses records: all replicas have restarted, and the last leader has lost its records", c.name(h.at))
		if c.done = c.tiering == nil; !c.done {
			h.rewind(c)
		}
	}
}

// returnedEmpty reports whether a replica that has lost its disk has registered since the loss.
func (h *history) returnedEmpty(image *metadata.Image, id int32) bool {
	before, empty := h.empty[id]
	b, _ := image.Broker(id)
	return empty && b.Epoch != before
}

// needsUser reports whether a partition waits for a user who elects a leader, because the last leader has lost its disk.
func (h *history) needsUser() bool {
	s := h.state
	return s.Leader == metadata.NoLeader && len(s.ISR) == 0 && len(s.ELR) == 0 &&
		(len(s.Awaited) > 0 || h.rewinds > 0 && subset(s.Replicas, s.BeganEmpty) || len(s.Crashed) == 0 && len(s.LastKnownELR) == 1 && slices.Contains(s.BeganEmpty, s.LastKnownELR[0]))
}

func subset(a, b []int32) bool {
	return !slices.ContainsFunc(a, func(id int32) bool { return !slices.Contains(b, id) })
}

// sendMetadata delivers the newest metadata to a node.
func (c *cluster) sendMetadata(n *node) {
	p, rev := n.process, c.image().Revision()
	if p == nil {
		return
	}
	c.deliver(quorum, n.id, func() { p.after(0, func() { p.images.advance(rev) }) })
}
