package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/internal/mirrors"
)

const (
	maxGroups    = 100_000
	maxBytes     = 128 << 20 // of all offsets of a source, roughly
	groupsAtOnce = 100
	maxNamed     = 200_000 // pairs of a group and a partition

	denied   = "the mirror's user lacks the right Describe on it at the source"
	isShares = "the progress of a share group is not copied: set its start here before its consumers move"
)

var errTooMany = errors.New("the source has too many groups or offsets: a mirror must choose some with --group when it is created")

// readSource reads all that it can, and returns the first error. With `final`, an offset in an open transaction is an error.
func (v *view) readSource(ctx context.Context, final bool) error {
	if slices.Contains(v.Spec.ExcludeGroups, "*") {
		return nil
	}
	names, failed := v.list(ctx, final)
	var topics []kmsg.OffsetFetchRequestGroupTopic
	if final && len(names)*len(v.Progress) <= maxNamed { // a request for all offsets hides a group's first transaction
		partitions := make(map[string][]int32)
		for at := range v.Progress {
			if v.has(at.Topic) {
				partitions[at.Topic] = append(partitions[at.Topic], at.Partition)
			}
		}
		for name, list := range partitions {
			topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: list})
		}
	}
	room := maxBytes
	for some := range slices.Chunk(names, groupsAtOnce) {
		in, open := &kmsg.OffsetFetchRequest{RequireStable: final}, make(map[string]bool)
		for _, name := range some {
			in.Groups, open[name] = append(in.Groups, kmsg.OffsetFetchRequestGroup{Group: name, MemberEpoch: -1, Topics: topics}), true
		}
		for _, shard := range v.Source.RequestSharded(ctx, in) {
			var answers []kmsg.OffsetFetchResponseGroup
			if out, ok := shard.Resp.(*kmsg.OffsetFetchResponse); ok {
				answers = out.Groups
			} else if asked, ok := shard.Req.(*kmsg.OffsetFetchRequest); ok && errors.Is(shard.Err, kerr.GroupAuthorizationFailed) { // by FindCoordinator
				for _, g := range asked.Groups {
					answers = append(answers, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: kerr.GroupAuthorizationFailed.Code})
				}
			} else {
				failed = cmp.Or(failed, shard.Err)
			}
			for _, g := range answers {
				if open[g.Group] {
					delete(open, g.Group)
					failed = cmp.Or(failed, v.take(g, &room))
				}
			}
		}
		if len(open) > 0 {
			failed = cmp.Or(failed, errors.New("its answer lacks a group"))
		}
		if room < 0 || ctx.Err() != nil {
			failed = cmp.Or(failed, ctx.Err())
			break
		}
	}
	if failed != nil {
		return fmt.Errorf("cannot read the offsets of the source's groups: %w", failed)
	}
	return nil
}

func (v *view) has(topic string) bool {
	_, ok := slices.BinarySearch(v.Topics, topic)
	return ok
}

// list returns the chosen groups that can have offsets.
func (v *view) list(ctx context.Context, final bool) (_ []string, failed error) {
	names := make(map[string]bool)
	for _, shard := range v.Source.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		out, ok := shard.Resp.(*kmsg.ListGroupsResponse)
		if failed = cmp.Or(failed, shard.Err); !ok {
			continue
		}
		failed = cmp.Or(failed, kerr.ErrorForCode(out.ErrorCode))
		for _, g := range out.Groups {
			if len(g.Group) > math.MaxInt16 || !chosen(v.Spec, g.Group) {
				continue
			}
			if v.listed = append(v.listed, g.Group); len(v.listed) > maxGroups {
				return nil, errTooMany
			} else if g.ProtocolType == "share" {
				v.skipped[g.Group] = isShares
			} else {
				names[g.Group] = true
			}
		}
	}
	slices.Sort(v.listed)
	if final { // the list silently lacks the groups whose coordinator is down or moving
		maps.Copy(names, v.copied)
	}
	return slices.Sorted(maps.Keys(names)), failed
}

// take notes the offsets of a group, and deducts their size from `room`.
func (v *view) take(g kmsg.OffsetFetchResponseGroup, room *int) (failed error) {
	switch err := kerr.ErrorForCode(g.ErrorCode); err {
	case nil, kerr.GroupIDNotFound:
	case kerr.GroupAuthorizationFailed:
		v.skipped[g.Group] = denied
	default:
		return fmt.Errorf("group %.100q: %w", g.Group, err)
	}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			k := key{g.Group, mirrors.Place{Topic: t.Topic, Partition: p.Partition}}
			at := position{p.Offset, p.LeaderEpoch, *cmp.Or(p.Metadata, new(""))}
			switch err := kerr.ErrorForCode(p.ErrorCode); {
			case !v.has(t.Topic) && t.Topic != "": // without a name, it can be any topic
			case err == kerr.UnstableOffsetCommit:
				failed = fmt.Errorf("the group %.100q has an offset of %s-%d in an open transaction", g.Group, t.Topic, p.Partition)
			case err != nil:
				failed = fmt.Errorf("group %.100q: %w", g.Group, err)
			case len(at.metadata) > math.MaxInt16:
				failed = fmt.Errorf("group %.100q: %w", g.Group, kerr.OffsetMetadataTooLarge)
			case p.Offset >= 0 && p.Partition >= 0 && t.Topic != "":
				if *room -= sizeOf(k, at); *room < 0 {
					return errTooMany
				}
				v.source[k] = at
			}
		}
	}
	return failed
}

func sizeOf(k key, p position) int { return 100 + len(k.group) + len(k.Topic) + len(p.metadata) }
