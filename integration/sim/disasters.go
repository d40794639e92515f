package sim

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/tier"
	"blumfeld/logstore/vfs"
)

// This file has the faults after which only the bucket is sure to have records.

// strand lets a broker fall behind. Then all others die, and the user elects it.
func (c *cluster) strand(n *node, duration time.Duration) {
	c.note("broker %d is cut off for %v, and then the only one", n.id, duration)
	c.cut([]int32{n.id}, c.others(n.id), true)
	c.after(duration, func() {
		if c.reconnect(); c.now >= c.faultsUntil || c.anyLossy() || n.process == nil || !n.process.ready {
			return
		}
		for _, other := range c.nodes {
			if other != n && other.process != nil {
				c.note("broker %d: %s", other.id, Away)
				other.away = c.now + 2*time.Second
				other.process.kill()
			}
		}
		for i := range 8 {
			n.process.after(time.Duration(i)*400*ms, n.process.electUnclean)
		}
	})
}

func (p *process) electUnclean() {
	p.start(time.Second, func(ctx context.Context) {
		taskOf(ctx).forces = true
		p.controller.ElectLeaders(ctx, []controller.TopicPartition{{Topic: topic}, {Topic: topic, Partition: 1}}, controller.ElectUnclean)
	})
}

// backup is the whole cluster at one moment, without the bucket.
type backup struct {
	image *metadata.Image
	store *store.Mem // has all revisions up to that of the image
	disks []*vfs.Mem
}

// steady reports whether a backup would bring back nothing that the user has deleted or switched off. Else the user would have to repeat that.
func (c *cluster) steady() bool {
	t, ok := c.image().Topic(topic)
	pending, _, _ := c.store.Range(context.Background(), metadata.TierDeletionsPrefix)
	return ok && len(pending) == 0 && enabled(t) && c.tiering.on && !c.image().Undecided()
}

func (c *cluster) keepBackup() {
	if t := c.tiering; c.steady() && !c.anyLossy() && (t.backup == nil || c.rng.IntN(8) == 0) {
		c.note("a backup is made")
		t.backup = &backup{image: c.image(), store: c.store}
		for _, n := range c.nodes {
			t.backup.disks = append(t.backup.disks, n.disk.Clone())
		}
	}
}

// copyStore returns the store of a backup, with the same revisions.
func (c *cluster) copyStore(b *backup) *store.Mem {
	s, txns := store.NewMem(), make(map[int64][]store.Op)
	for _, e := range b.store.Changes("", 1).Events {
		op := store.Put(e.Key, e.Value)
		if e.Deleted {
			op = store.Delete(e.Key)
		}
		txns[e.ModRevision] = append(txns[e.ModRevision], op)
	}
	for _, rev := range slices.Sorted(maps.Keys(txns)) {
		if rev <= b.image.Revision() {
			c.write(s, txns[rev]...)
		}
	}
	return s
}

func (c *cluster) write(s *store.Mem, ops ...store.Op) {
	_, _, err := s.Txn(context.Background(), nil, ops)
	c.must(err)
}

// rollBack returns all machines to a snapshot. Only the bucket shows that.
func (c *cluster) rollBack() {
	b := c.tiering.backup
	if b == nil {
		return
	}
	for _, h := range c.living() {
		// Until a manifest is deleted, its successor looks like one that was never committed.
		old := b.image.Tier(h.at.topic, h.at.partition)
		if _, kept := c.tiering.bucket.Object(h.folder().Key(old.Stamp, tier.KindManifest)); kept && old.Stamp != h.newest.Stamp {
			return
		}
	}
	c.stopAll(RollBack)
	c.tiering.rollbacks++
	for i, n := range c.nodes {
		n.disk = b.disks[i].Clone()
		n.disk.SetCapacity(0)
	}
	c.replaceStore(c.copyStore(b))
}

// restore replaces the metadata by a backup, as package repair does. With AllDisks the logs are gone too.
func (c *cluster) restore(kind Fault) {
	ctx, b := context.Background(), c.tiering.backup
	if b == nil {
		return
	}
	takeOver := kind == AllDisks || c.rng.IntN(3) == 0
	if takeOver && slices.ContainsFunc(c.living(), func(h *history) bool { return h.newest.Off }) {
		return // see steady
	}
	c.stopAll(kind)
	c.restored = true
	var file bytes.Buffer
	s := store.NewMem()
	c.must(metadata.WriteBackup(ctx, c.copyStore(b), &file))
	_, err := metadata.ReadBackup(ctx, &file, s)
	c.must(err)
	var found map[place]tier.Pointer
	if takeOver {
		owner, err := c.tiering.catalog().TakeOver(ctx)
		c.must(err)
		c.write(s, metadata.SetTierOwner(owner))
		found, c.tiering.backup = c.findPointers(b.image), nil
	}
	t, _ := b.image.Topic(topic)
	for i, old := range t.Partitions {
		h := c.histories[place{t.ID, int32(i)}]
		h.highest += metadata.EpochGap // the real floor comes from the clock
		next := metadata.PartitionState{Leader: metadata.NoLeader, LeaderEpoch: h.highest, Replicas: old.Replicas, Crashed: old.Replicas}
		if kind == AllDisks {
			next.Crashed, next.LastKnownELR, next.BeganEmpty = nil, old.Replicas[:1], old.Replicas[1:]
		}
		c.write(s, store.Put(metadata.PartitionKey(t.ID, int32(i)), next.Encode()))
		if p := found[h.at]; p.Live() {
			_, op := b.image.SetTier(t.ID, int32(i), p)
			c.write(s, op)
			h.named, h.covered = h.inspect(c, "a recovery", p)
			h.newest = p
		}
	}
	for _, n := range c.nodes {
		if kind == AllDisks {
			c.replaceDisk(n)
		} else {
			c.write(s, store.Put(metadata.BrokerKey(n.id), metadata.AwaitedBroker(n.id).Encode()))
		}
	}
	c.replaceStore(s)
}

func (c *cluster) stopAll(why Fault) {
	c.note("all brokers: %s", why)
	for _, n := range c.nodes {
		if n.process != nil {
			n.process.kill()
		}
		n.abrupt, n.lostLogs, n.copy = true, true, nil
	}
}

// replaceStore gives other metadata to a cluster in which no broker runs.
func (c *cluster) replaceStore(s *store.Mem) {
	kvs, rev, err := s.Range(context.Background(), metadata.Prefix)
	c.must(err)
	c.store = s
	c.replay, err = metadata.Load(kvs, rev, func(_ string, err error) { c.must(err) })
	c.must(err)
	t, _ := c.image().Topic(topic)
	for i, h := range c.living() {
		h.state, h.pointer, h.floor = t.Partitions[i], c.image().Tier(t.ID, int32(i)), -1
		c.note("%s: back to pointer %v from %d to %d", c.name(h.at), h.pointer.Stamp, h.pointer.Start, h.pointer.End)
		clear(h.leaders)
		clear(h.empty)
		h.rewind(c)
	}
}

// claimLogs names the logs of a broker to restored metadata, like logdirs.Dirs.Claim.
func (p *process) claimLogs(ctx context.Context) error {
	image := p.images.Image()
	t, ok := image.Topic(topic)
	if me, _ := image.Broker(p.node.id); !ok || !me.Awaited() {
		return nil
	}
	claim := controller.Claim{TopicRef: controller.TopicRef{Name: t.Name, ID: t.ID}}
	for _, l := range p.dir.Logs() {
		if l.TopicID == t.ID {
			claim.Partitions = append(claim.Partitions, l.Partition)
		}
	}
	if slices.Sort(claim.Partitions); len(claim.Partitions) == 0 {
		return p.controller.ClaimLogs(ctx, nil)
	}
	return p.controller.ClaimLogs(ctx, []controller.Claim{claim})
}
