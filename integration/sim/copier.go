package sim

import (
	"context"
	"errors"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/tier/uploader"
)

// copier makes the uploads of a partition in one leader epoch, and checks what they wait for.
type copier struct {
	p         *process
	uploader  *uploader.Uploader
	partition *replica.Partition
	place     place
	epoch     int32

	worked   bool // a turn has moved the pointer, and only lists have failed since
	unlisted int  // the turns in a row that a refused list has ended
}

func (u *copier) copy(ctx context.Context) (err error) {
	taskOf(ctx).avoids = buckettest.Delete
	for more := true; more && u.p.mayStop == nil && u.partition.State().LeaderEpoch == u.epoch; {
		before := u.partition.Tier().Stamp
		more, err = u.uploader.Copy(ctx, u.partition)
		at := u.partition.Tier()
		if !errors.Is(err, refusal{bucket.KindList}) {
			u.worked, u.unlisted = err == nil && at.Live() && (u.worked || at.Stamp != before), 0
		} else if u.unlisted++; u.unlisted > 2 && u.worked && at.Live() && u.current() { // the search for orphans can cost a turn
			u.p.c.fail("the uploads of %s wait for a list: %v", u.p.c.name(u.place), err)
		}
	}
	return err
}

// current reports whether the metadata still has this leader epoch, and the pointer that the broker sees.
func (u *copier) current() bool {
	image := u.p.c.image()
	t, ok := image.TopicByID(u.place.topic)
	return ok && enabled(t) && t.Partitions[u.place.partition].LeaderEpoch == u.epoch && image.Tier(u.place.topic, u.place.partition) == u.partition.Tier()
}

// flush is the turn of a broker that stops.
func (u *copier) flush(ctx context.Context) error {
	taskOf(ctx).avoids = buckettest.Delete
	c, at := u.p.c, u.partition.Log().Offsets()
	owes := u.current() && u.partition.LedLast(u.epoch) && max(u.partition.Tier().Next(), at.LogStart) < at.LastStable
	if t, ok := u.p.set.Image().TopicByID(u.place.topic); !ok || !enabled(t) {
		owes = false
	}
	err := u.uploader.FlushOne(ctx, u.partition)
	if err == nil && owes && u.current() {
		c.note("broker %d has flushed %s up to offset %d, as the leader: %t", u.p.node.id, c.name(u.place), at.LastStable, u.partition.State().Leader == u.p.node.id)
		if found := c.findPointers(&metadata.Image{})[u.place]; max(found.Next(), u.partition.Tier().Start) < at.LastStable {
			c.fail("broker %d has stopped with %s stable up to offset %d, but a recovery finds %+v", u.p.node.id, c.name(u.place), at.LastStable, found)
		}
	}
	return err
}
