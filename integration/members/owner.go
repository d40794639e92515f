package members

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/groupcheck"
)

// fetchOffset returns the committed offset of a partition, or 0 if there is none. If `member` is "", the request names no member. Then `epoch` is -1.
func (c *coordinator) fetchOffset(ctx context.Context, of *topic, partition int32, member string, epoch int32) (int64, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = true
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = c.group
	if member != "" {
		g.MemberID, g.MemberEpoch = &member, epoch
	}
	t := kmsg.NewOffsetFetchRequestGroupTopic()
	t.Topic, t.TopicID, t.Partitions = of.name, of.id, []int32{partition}
	g.Topics = append(g.Topics, t)
	req.Groups = append(req.Groups, g)
	resp, err := c.send(ctx, req)
	if err != nil {
		return 0, err
	}
	answer := resp.(*kmsg.OffsetFetchResponse).Groups[0]
	if err := c.check(answer.ErrorCode); err != nil {
		return 0, err
	}
	p := answer.Topics[0].Partitions[0]
	return max(p.Offset, 0), c.check(p.ErrorCode)
}

// protocol is the part of a member that depends on the group protocol.
type protocol interface {
	// beat sends the next request of the member: a heartbeat, or requests to join the group. It updates the epoch and the partitions of the
	// owner. It returns the time until the next call.
	beat(ctx context.Context, o *owner) (time.Duration, error)
	leave(ctx context.Context, o *owner)
}

// owner is a member that commits offsets of its partitions. It works like a counter: each committed offset of a partition is one higher than the
// previous committed offset.
type owner struct {
	*group
	coordinator
	protocol protocol
	random   *rand.Rand
	name     string  // in the history
	instance *string // the instance id of a static member, nil for a dynamic member
	id       string  // member id
	epoch    int32   // member epoch or generation; 0: the member is not in the group
	classic  bool    // the member uses the classic protocol
	owned    map[int32]*ownedPartition
}

// ownedPartition is a partition of a member.
type ownedPartition struct {
	offset int64 // the committed offset; `unknown` until the member has fetched it
	hold   int   // index in the list Holds of the history
}

const unknown = -1

// runMember runs the member with the number n in its slot, until this member leaves or crashes, or until ctx ends.
func (g *group) runMember(ctx context.Context, slot, n int, random *rand.Rand) {
	name := fmt.Sprintf("%d.%d", slot, n)
	cl, err := kgo.NewClient(g.run.opts.client()...)
	if err != nil {
		g.run.opts.Errorf("group %s: %v", g.name, err)
		return
	}
	defer cl.Close()
	chosen := g.protocolOf(slot)
	o := &owner{group: g, coordinator: g.run.coordinator(cl, g.name, random), protocol: g.protocols[chosen](), random: random, name: name}
	o.id = fmt.Sprintf("member-%s-%s", name, g.run.unique)
	if slot%2 == 0 { // the members of this slot are static members with the same instance id. So each one takes the place of the previous one
		o.instance = kmsg.StringPtr(fmt.Sprint("instance-", slot))
	}
	defer g.setEpoch(name, 0)
	var beatAt time.Time
	for ctx.Err() == nil {
		if !time.Now().Before(beatAt) {
			beatAt = time.Now().Add(o.beat(ctx))
			continue
		}
		fate := g.run.fate(random)
		if fate == pauses {
			pause(ctx, random)
		}
		if g.protocolOf(slot) != chosen && random.IntN(20) == 0 && !g.run.calm.Load() {
			fate = leaves
		}
		err := o.work(ctx)
		switch {
		case fate == crashes || ctx.Err() != nil:
			return
		case fate == leaves || late(err):
			// After a timeout, the broker can still receive the commit, perhaps after commits with higher offsets. If the broker accepted the late commit,
			// the committed offset would decrease. So the member leaves: the broker refuses the commits of former members.
			o.protocol.leave(ctx, o)
			return
		case err != nil:
			beatAt = time.Time{} // send a heartbeat now: its response tells whether the member is still in the group
		}
		g.run.rest(ctx, time.Duration(10+random.IntN(80))*time.Millisecond)
	}
}

// beat sends the next heartbeat and returns the time until the following one.
func (o *owner) beat(ctx context.Context) time.Duration {
	wait, err := o.protocol.beat(ctx, o)
	for _, lost := range []error{kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.FencedInstanceID, kerr.IllegalGeneration, kerr.GroupIDNotFound} {
		if errors.Is(err, lost) {
			o.epoch = 0
			o.own(nil, 0)
		}
	}
	o.setEpoch(o.name, o.epoch)
	if err != nil {
		wait = 20 * time.Millisecond
	}
	return wait
}

// The epochs in the last heartbeat of a member with the consumer or the streams protocol.
const (
	leaving    = -1
	leftForNow = -2 // a static member leaves, but the group keeps its partitions for the next member with the same instance id
)

// lastEpoch returns the epoch for the last heartbeat.
func (o *owner) lastEpoch() int32 {
	if o.instance != nil && o.random.IntN(4) > 0 {
		return leftForNow
	}
	return leaving
}

// own replaces the partitions of the member with `list`, and reports whether they have changed. `since` is a time at which the member certainly owned
// the new partitions. If no such time is known, `since` is 0: perhaps the member got the partitions from an old response, and another member owns them now.
func (o *owner) own(list []int32, since int64) (changed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := o.owned
	o.owned = make(map[int32]*ownedPartition, len(list))
	for _, number := range list {
		p := before[number]
		if p == nil {
			p = &ownedPartition{unknown, len(o.history.Holds)}
			o.history.Holds = append(o.history.Holds, groupcheck.Hold{Member: o.name, Partition: number, From: since})
			changed = true
		}
		o.owned[number] = p
	}
	o.held[o.name] = list
	return changed || len(before) != len(list)
}

// confirm notes in the history that the member still owned the partition at the time `call`. At this time the member sent a request that only the owner
// can send successfully. The caller holds mu.
func (o *owner) confirm(p *ownedPartition, call int64) {
	h := &o.history.Holds[p.hold]
	if h.From == 0 {
		h.From = o.run.now()
	}
	h.To = call
}

// confirmAll calls confirm for all partitions of the member.
func (o *owner) confirmAll(call int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, p := range o.owned {
		o.confirm(p, call)
	}
}

// partitions returns the partitions of the member in ascending order.
func (o *owner) partitions() []int32 { return slices.Sorted(maps.Keys(o.owned)) }

// grant notes in the history that the member owns its partitions in its current epoch.
func (o *owner) grant() {
	owner := o.name
	if o.instance != nil { // the next member with this instance id gets the same partitions in the same epoch, so both count as one owner
		owner = *o.instance
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for p := range o.owned {
		g := groupcheck.Grant{Member: owner, Partition: p, Epoch: o.epoch}
		o.history.Grants = append(o.history.Grants, g)
	}
}

// work commits the next offset of a random partition. If the member does not know the committed offset of this partition yet, it fetches the offset first.
func (o *owner) work(ctx context.Context) error {
	list := o.partitions()
	if len(list) == 0 {
		return nil
	}
	number := list[o.random.IntN(len(list))]
	p := o.owned[number]
	if p.offset == unknown || o.random.IntN(10) == 0 { // fetch it again: perhaps a new coordinator has lost it
		member, epoch := o.id, o.epoch
		if o.classic { // the classic protocol has no member epochs
			member, epoch = "", -1
		}
		offset, err := o.fetchOffset(ctx, o.topic, number, member, epoch)
		if err != nil {
			return fmt.Errorf("fetch the offset: %v", err) // not wrapped, so `late` returns false: a late fetch changes nothing
		}
		p.offset = offset
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.InstanceID, req.Generation = o.group.name, o.id, o.instance, o.epoch
	t := kmsg.NewOffsetCommitRequestTopic()
	t.Topic, t.TopicID = o.topic.name, o.topic.id
	offset := kmsg.NewOffsetCommitRequestTopicPartition()
	offset.Partition, offset.Offset = number, p.offset+1
	t.Partitions = append(t.Partitions, offset)
	req.Topics = append(req.Topics, t)
	call := o.run.now()
	resp, err := o.send(ctx, req)
	if err != nil {
		o.run.unconfirmed.Add(1)
		return err
	}
	if err := o.check(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode); err != nil {
		o.run.refused.Add(1)
		return err
	}
	p.offset++
	o.mu.Lock()
	defer o.mu.Unlock()
	o.history.Commits = append(o.history.Commits, groupcheck.Commit{Member: o.name, Partition: number, Offset: p.offset, Call: call, Return: o.run.now()})
	o.last[number] = o.name
	o.confirm(p, call)
	return nil
}
