package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/manager"
)

const (
	maxBytes     = 128 << 20 // of all offsets of a source, roughly
	groupsAtOnce = 100
	maxNamed     = 200_000 // pairs of a group and a partition
)

var errTooMany = errors.New("the source has too many groups or offsets: select a subset with --group")

type topicList = []kmsg.OffsetFetchRequestGroupTopic

// readSource reads all that it can, and returns the first error. With `final`, an offset in an open transaction is an error.
func (v *view) readSource(ctx context.Context, final bool) error {
	if v.excludesAll() {
		return nil
	}
	consumers, shares, failed := v.list(ctx)
	var topics topicList
	if final && len(consumers)*len(v.Progress) <= maxNamed { // a request for all offsets hides a group's first transaction
		var places []manager.Place
		for at := range v.Progress {
			if v.has(at.Topic) {
				places = append(places, at)
			}
		}
		topics = listOf(places)
	}
	consumersErr := v.fetch(ctx, consumers, final, func(string) topicList { return topics })
	sharesErr := v.fetchShares(ctx, shares)
	v.fetchQueues(ctx, shares)
	if err := cmp.Or(failed, consumersErr, sharesErr); err != nil {
		return fmt.Errorf("cannot read the source's group offsets: %w", err)
	}
	return nil
}

func listOf(places []manager.Place) (topics topicList) {
	partitions := make(map[string][]int32)
	for _, at := range places {
		partitions[at.Topic] = append(partitions[at.Topic], at.Partition)
	}
	for name, list := range partitions {
		topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: list})
	}
	return topics
}

func (v *view) has(topic string) bool {
	_, ok := slices.BinarySearch(v.Topics, topic)
	return ok
}

// reply is what the source says about one group.
type reply struct {
	group string
	err   error
	take  func() error // notes the offsets
}

// askGroups sends requests for some groups at a time. `read` gets each shard's request, and its response if there is one.
func (v *view) askGroups(ctx context.Context, names []string, share bool, request func([]string) kmsg.Request, read func(kmsg.Request, kmsg.Response) []reply) (failed error) {
	for some := range slices.Chunk(names, groupsAtOnce) {
		if v.room < 0 || ctx.Err() != nil {
			return cmp.Or(failed, ctx.Err())
		}
		open := make(map[string]bool)
		for _, name := range some {
			open[name] = true
		}
		for _, shard := range v.Source.RequestSharded(ctx, request(some)) {
			for _, r := range read(shard.Req, shard.Resp) {
				if shard.Resp == nil {
					r.err = shard.Err // also that of FindCoordinator
				}
				if open[r.group] {
					delete(open, r.group)
					groupErr := v.note(id{r.group, share}, shard.Meta.NodeID, r)
					failed = cmp.Or(failed, groupErr)
				}
			}
		}
		if len(open) > 0 {
			failed = cmp.Or(failed, errors.New("a group is missing from the response"))
		}
	}
	return failed
}

func (v *view) note(g id, coordinator int32, r reply) (err error) {
	delete(v.answered, g)
	switch {
	case errors.Is(r.err, kerr.GroupAuthorizationFailed):
		v.refused[g], v.skipped[g] = true, "the mirror's user does not have Describe on this group on the source"
		return nil
	case mirror.Refused(r.err):
		v.refused[g], v.skipped[g] = true, "cannot read the group's offsets: "+r.err.Error()
		return nil
	case r.err == kerr.GroupIDNotFound:
		v.missing[g] = true
	case r.err != nil || r.take == nil:
		return fmt.Errorf("group %.100q: %w", g.group, cmp.Or(r.err, errors.New("no response")))
	default:
		err = r.take()
	}
	if err == nil {
		v.answered[g] = coordinator
	}
	return err
}

// fetch reads the committed offsets of groups. Without a list of topics it asks for all.
func (v *view) fetch(ctx context.Context, names []string, stable bool, topics func(group string) topicList) error {
	return v.askGroups(ctx, names, false, func(some []string) kmsg.Request {
		in := &kmsg.OffsetFetchRequest{RequireStable: stable}
		for _, name := range some {
			in.Groups = append(in.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1, Topics: topics(name)})
		}
		return in
	}, func(asked kmsg.Request, answer kmsg.Response) (all []reply) {
		if out, ok := answer.(*kmsg.OffsetFetchResponse); ok {
			for _, g := range out.Groups {
				all = append(all, reply{g.Group, kerr.ErrorForCode(g.ErrorCode), func() error { return v.take(g) }})
			}
		} else if in, ok := asked.(*kmsg.OffsetFetchRequest); ok {
			for _, g := range in.Groups {
				all = append(all, reply{group: g.Group})
			}
			if len(in.Groups) == 0 { // the form before version 8
				all = append(all, reply{group: in.Group})
			}
		}
		return all
	})
}

func (v *view) take(g kmsg.OffsetFetchResponseGroup) (failed error) {
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			k := key{id{group: g.Group}, manager.Place{Topic: t.Topic, Partition: p.Partition}}
			at := position{p.Offset, p.LeaderEpoch, *cmp.Or(p.Metadata, new(""))}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case !v.has(t.Topic) && t.Topic != "": // without a name, it can be any topic
			case err == kerr.UnstableOffsetCommit:
				failed = fmt.Errorf("group %.100q has a pending offset for %s-%d in an open transaction; if the transaction is still open after its timeout, "+
					"abort it in the source's __consumer_offsets", g.Group, t.Topic, p.Partition)
			case err != nil:
				failed = fmt.Errorf("group %.100q: %w", g.Group, err)
			case len(at.metadata) > math.MaxInt16:
				failed = fmt.Errorf("group %.100q: %w", g.Group, kerr.OffsetMetadataTooLarge)
			case p.Offset == -1 && v.copied[k]:
				v.none[k] = true
			case p.Offset >= 0 && !v.keep(k, at):
				return errTooMany
			}
		}
	}
	return failed
}

// fetchShares reads the start offsets of share groups. The source does not tell which later records are acknowledged.
func (v *view) fetchShares(ctx context.Context, names []string) error {
	return v.askGroups(ctx, names, true, func(some []string) kmsg.Request {
		in := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, name := range some {
			in.Groups = append(in.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
		}
		return in
	}, func(asked kmsg.Request, answer kmsg.Response) (all []reply) {
		if out, ok := answer.(*kmsg.DescribeShareGroupOffsetsResponse); ok {
			for _, g := range out.Groups {
				all = append(all, reply{g.GroupID, kerr.ErrorForCode(g.ErrorCode), func() error { return v.takeShares(g) }})
			}
		} else if in, ok := asked.(*kmsg.DescribeShareGroupOffsetsRequest); ok {
			for _, g := range in.Groups {
				all = append(all, reply{group: g.GroupID})
			}
		}
		return all
	})
}

// takeShares keeps the offset -1 too: a share group reads from offset 0 in the partitions that it lacks of a topic.
func (v *view) takeShares(g kmsg.DescribeShareGroupOffsetsResponseGroup) (failed error) {
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			k := key{id{g.GroupID, true}, manager.Place{Topic: t.Topic, Partition: p.Partition}}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case !v.has(t.Topic):
			case err != nil:
				failed = fmt.Errorf("group %.100q: %w", g.GroupID, err)
			case !v.keep(k, position{offset: max(p.StartOffset, -1), epoch: -1}):
				return errTooMany
			}
		}
	}
	return failed
}

// keep notes an offset of the source. It returns false if there is no room.
func (v *view) keep(k key, at position) bool {
	if v.room -= sizeOf(k, at); v.room >= 0 && k.Partition >= 0 && k.Topic != "" {
		v.source[k] = at
	}
	return v.room >= 0
}

func sizeOf(k key, p position) int { return 100 + len(k.group) + len(k.Topic) + len(p.metadata) }
