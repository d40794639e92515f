package metrics

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"blumfeld/broker/share"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
)

// Clients choose the ids of groups, so their series need limits.
const (
	maxGroupID       = 255    // bytes
	maxPartitionLags = 20_000 // series of a broker
)

func isLabel(groupID string) bool { return len(groupID) <= maxGroupID && utf8.ValidString(groupID) }

// groups has the groups that this broker coordinates.
type groups struct {
	inState map[[2]string]int64 // all groups, by type and state
	named   []group.Summary     // those with series of their own
	omitted int
	lags    []topicLag
}

func (m Collector) readGroups(ctx context.Context, image *metadata.Image) groups {
	all := m.Groups.Survey()
	g := groups{inState: make(map[[2]string]int64), omitted: len(all)}
	for _, one := range all {
		g.inState[[2]string{one.Type, one.State}]++
	}
	g.named = choose(all, m.MaxGroups)
	g.omitted -= len(g.named)
	m.Groups.AddOffsets(g.named)
	g.lags = m.lagsOf(ctx, image, g.named)
	return g
}

// choose returns the groups that get series of their own. Those with members come first: most others are left over from tools and tests.
func choose(all []group.Summary, most int) []group.Summary {
	all = slices.DeleteFunc(all, func(g group.Summary) bool { return !isLabel(g.Group) })
	slices.SortFunc(all, func(a, b group.Summary) int {
		return cmp.Or(cmp.Compare(min(b.Members, 1), min(a.Members, 1)), strings.Compare(a.Group, b.Group))
	})
	return all[:min(len(all), most)]
}

// groupFamilies are about what the coordinators own: groups, share groups and transactions.
func groupFamilies() []family {
	groupAndTopic := []string{"group", "topic"}
	return []family{
		{isGauge, "groups", "Groups that this broker coordinates.", []string{"type", "state"},
			func(s *snapshot, out series) {
				for key, n := range s.inState {
					out.add(n, key[0], key[1])
				}
			}},
		gauge("groups_omitted", "Groups coordinated by this broker that are omitted from the per-group series.",
			func(s *snapshot) int { return s.omitted }),
		{isGauge, "group_state", "Always 1. The labels give a group's type and current state.", []string{"group", "type", "state"},
			func(s *snapshot, out series) {
				for _, g := range s.named {
					out.add(1, g.Group, g.Type, g.State)
				}
			}},
		{isGauge, "group_members", "Members of a group.", []string{"group"},
			func(s *snapshot, out series) {
				for _, g := range s.named {
					out.add(int64(g.Members), g.Group)
				}
			}},
		{isGauge, "group_committed_offsets", "Sum of a group's committed offsets in a topic. For a share group, the number of offsets that it has finished processing.", groupAndTopic,
			func(s *snapshot, out series) {
				for _, l := range s.lags {
					out.addFloat(l.committed, l.group, l.topic)
				}
			}},
		{isGauge, "group_lag_records", "Records between a group's committed offsets and the topic's high watermarks. Absent while any of these is unknown.", groupAndTopic,
			func(s *snapshot, out series) {
				for _, l := range s.lags {
					if !l.incomplete {
						out.add(l.records, l.group, l.topic)
					}
				}
			}},
		{isGauge, "group_partition_lag_records", "A group's lag in one partition.", []string{"group", "topic", "partition"}, partitionLags},

		gauge("share_partitions", "Partitions that share groups read from this broker, counted once per group.",
			func(s *snapshot) int { return s.Shares.Partitions() }),
		{isCounter, "share_acknowledged_records_total", "Records acknowledged by share group members.", []string{"type"}, acknowledged},
		counter("share_dead_letters_total", "Share group records written to a dead letter topic.",
			func(s *snapshot) int64 { return s.Shares.Buried.Load() }),
		counter("share_lost_dead_letters_total", "Share group records archived without a dead letter because the write failed.",
			func(s *snapshot) int64 { return s.Shares.Lost.Load() }),

		gauge("open_transactions", "Transactions coordinated by this broker whose markers are not all written yet.",
			func(s *snapshot) int { return s.open.Count }),
		{isGauge, "oldest_transaction_age_seconds", "Age of the oldest open transaction coordinated by this broker, or 0 if there is none.", nil,
			func(s *snapshot, out series) { out.addFloat(float64(s.open.OldestMs) / 1000) }},
	}
}

func partitionLags(s *snapshot, out series) {
	left := maxPartitionLags
	for _, l := range s.lags {
		if left -= len(l.partitions); left < 0 {
			return
		}
		for _, p := range l.partitions {
			out.add(p.records, l.group, l.topic, number(p.partition))
		}
	}
}

// acknowledgementTypes returns the values of the label `type`.
func acknowledgementTypes() map[int8]string {
	return map[int8]string{share.Accept: "accept", share.Release: "release", share.Reject: "reject", share.Renew: "renew"}
}

func acknowledged(s *snapshot, out series) {
	for kind, name := range acknowledgementTypes() {
		out.add(s.Shares.Acknowledged[kind].Load(), name)
	}
}
