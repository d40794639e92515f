package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// Feature is a cluster-wide feature (KIP-584) with the range of levels that this binary supports. Level 0 means
// disabled.
type Feature struct {
	Name     string
	Min, Max int16
}

// MetadataVersion is the feature that tells clients which metadata and operations the cluster supports.
const MetadataVersion = "metadata.version"

// TransactionVersion is the feature that selects the transaction protocol. From level 2 on, clients and the coordinator
// use the protocol of KIP-890.
const TransactionVersion = "transaction.version"

// GroupVersion is the feature for groups. At level 1, consumers can use the consumer protocol of KIP-848.
const GroupVersion = "group.version"

// ShareVersion is the feature for share groups (KIP-932). Level 2 adds dead-letter queues (KIP-1191).
const ShareVersion = "share.version"

// StreamsVersion is the feature for streams groups. At level 1, Kafka Streams applications can use the protocol of
// KIP-1071.
const StreamsVersion = "streams.version"

// KRaftVersion is the feature for dynamic quorums (KIP-853). Kafka rejects voter changes at level 0; here the first
// voter change upgrades the feature to level 1.
const KRaftVersion = "kraft.version"

// EligibleLeaderReplicasVersion is the feature for KIP-966. At level 0, responses omit the ELR and each broker can have
// its own min.insync.replicas. Elections use the ELR at either level, because doing so never loses committed records.
const EligibleLeaderReplicasVersion = "eligible.leader.replicas.version"

// Levels of metadata.version. 4.3-IV0 and 4.4-IV2 are the latest levels of Kafka 4.3 and 4.4, and 4.5-IV0 is unstable.
// They behave identically for clients.
const (
	metadataVersion43IV0 = 30
	metadataVersion44IV2 = 33
	metadataVersion45IV0 = 34
)

// SupportedFeatures returns the features that this binary supports.
func SupportedFeatures() []Feature { return featuresUpTo(metadataVersion44IV2) }

func featuresUpTo(metadataVersion int16) []Feature {
	return []Feature{
		{Name: MetadataVersion, Min: metadataVersion43IV0, Max: metadataVersion},
		{Name: TransactionVersion, Min: 0, Max: 2},
		{Name: GroupVersion, Min: 0, Max: 1},
		{Name: ShareVersion, Min: 0, Max: 2},
		{Name: StreamsVersion, Min: 0, Max: 1},
		{Name: KRaftVersion, Min: 0, Max: 1},
		{Name: EligibleLeaderReplicasVersion, Min: 0, Max: 1},
	}
}

// format3Features returns the features assumed for a node that is too old to announce which levels it supports (see
// format.go). Do not add new levels here.
func format3Features() []Feature {
	return []Feature{
		{Name: MetadataVersion, Min: metadataVersion43IV0, Max: metadataVersion44IV2},
		{Name: TransactionVersion, Min: 0, Max: 2},
		{Name: GroupVersion, Min: 0, Max: 1},
		{Name: ShareVersion, Min: 0, Max: 2},
		{Name: StreamsVersion, Min: 0, Max: 1},
		{Name: KRaftVersion, Min: 1, Max: 1},
		{Name: EligibleLeaderReplicasVersion, Min: 1, Max: 1},
	}
}

// UpgradeType mirrors Kafka's FeatureUpdate.UpgradeType, including its numeric values.
type UpgradeType int8

const (
	Upgrade         UpgradeType = 1
	SafeDowngrade   UpgradeType = 2
	UnsafeDowngrade UpgradeType = 3
)

// FeatureUpdate is a request to change the level of one feature.
type FeatureUpdate struct {
	Name  string
	Level int16
	Type  UpgradeType
}

// SupportedFeatures returns the features that this controller can change, sorted by name.
func (c *Controller) SupportedFeatures() []Feature { return c.features }

func sortedFeatures(features []Feature) []Feature {
	return slices.SortedFunc(slices.Values(features), func(a, b Feature) int { return cmp.Compare(a.Name, b.Name) })
}

func (c *Controller) supported(name string) (Feature, bool) {
	i, ok := slices.BinarySearchFunc(c.features, name, func(f Feature, name string) int {
		return cmp.Compare(f.Name, name)
	})
	if !ok {
		return Feature{}, false
	}
	return c.features[i], true
}

// finalizeFeatures writes the highest supported feature levels if the store has none. If several nodes race, the first
// write wins. It fails if the store has an unsupported level, because this binary could then misread the metadata.
func (c *Controller) finalizeFeatures(ctx context.Context, img *metadata.Image) (wrote bool, err error) {
	if img.FeaturesEpoch() != 0 {
		return false, c.checkLevels(img)
	}

	levels := make(map[string]int16)
	for _, f := range c.features {
		levels[f.Name] = f.Max
	}
	if c.opts.StaticVoters {
		delete(levels, KRaftVersion)
	}
	if c.opts.WithoutELR {
		delete(levels, EligibleLeaderReplicasVersion)
	}

	conds := []store.Cond{store.IfAbsent(metadata.FeaturesKey)}
	ops := []store.Op{store.Put(metadata.FeaturesKey, metadata.EncodeFeatures(levels))}
	if _, _, err := c.store.Txn(ctx, conds, ops); err != nil {
		return false, fmt.Errorf("cannot write feature levels: %w", err)
	}
	return true, nil
}

// checkLevels returns an error if the cluster uses a feature level that this binary does not support.
func (c *Controller) checkLevels(img *metadata.Image) error {
	for _, l := range img.Features() {
		if f, ok := c.supported(l.Name); !ok || l.Level < f.Min || l.Level > f.Max {
			return fmt.Errorf("controller: the cluster uses %s %d, but this binary supports only levels %d to %d",
				l.Name, l.Level, f.Min, f.Max)
		}
	}
	return nil
}

// UpdateFeatures atomically changes feature levels, which every node must support. If a feature is listed more than
// once, the last update wins. If validateOnly is set, nothing is written.
//
// Errors, as in Kafka's FeatureControlManager: InvalidUpdateVersion for the first invalid update; RequestTimedOut if
// ctx ended.
func (c *Controller) UpdateFeatures(
	ctx context.Context, updates []FeatureUpdate, validateOnly bool,
) (rev int64, err error) {
	last := make(map[string]FeatureUpdate, len(updates))
	for _, u := range updates {
		last[u.Name] = u
	}
	return c.update(ctx, func(img *metadata.Image) ([]store.Cond, []store.Op, error) {
		nodes, conds := c.allNodes(img)
		for _, u := range updates {
			u = last[u.Name]
			reason := c.checkFeature(u, img.FeatureLevel(u.Name))
			if reason == "" && u.Level != img.FeatureLevel(u.Name) {
				reason = c.checkOtherNodes(img, nodes, u)
			}
			if reason != "" {
				return nil, nil, reject(kerr.InvalidUpdateVersion,
					"Invalid update version %d for feature %s. %s", u.Level, u.Name, reason)
			}
		}
		ch := planLevels(img, updates...)
		if last[EligibleLeaderReplicasVersion].Level > 0 {
			if err := c.planClusterMinInsync(img, &ch); err != nil {
				return nil, nil, err
			}
		}
		if validateOnly || len(ch.ops) == 0 {
			return nil, nil, nil
		}
		return append(conds, ch.conds...), ch.ops, nil
	})
}

// planLevels returns the change that sets feature levels. The change is empty if they are already set.
func planLevels(img *metadata.Image, updates ...FeatureUpdate) change {
	before := make(map[string]int16)
	for _, l := range img.Features() {
		before[l.Name] = l.Level
	}
	levels := maps.Clone(before)
	for _, u := range updates {
		levels[u.Name] = u.Level
		if u.Level == 0 {
			delete(levels, u.Name)
		}
	}
	if maps.Equal(levels, before) {
		return change{}
	}
	return change{
		conds: []store.Cond{store.IfRevision(metadata.FeaturesKey, img.FeaturesEpoch())},
		ops:   []store.Op{store.Put(metadata.FeaturesKey, metadata.EncodeFeatures(levels))},
	}
}

// checkFeature returns Kafka's message for an invalid update, or "".
func (c *Controller) checkFeature(u FeatureUpdate, current int16) string {
	f, known := c.supported(u.Name)
	switch {
	case u.Type < Upgrade || u.Type > UnsafeDowngrade:
		return "The controller does not support the given upgrade type."
	case u.Level < 0:
		return "A feature version cannot be less than 0."
	case !known && u.Level > 0:
		return fmt.Sprintf("Local controller %d does not support this feature.", c.opts.NodeID)
	case known && (u.Level < f.Min || u.Level > f.Max):
		return fmt.Sprintf("Local controller %d only supports versions %d-%d", c.opts.NodeID, f.Min, f.Max)
	case u.Level < current && u.Type == Upgrade:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or " +
			"unsafe downgrade."
	case u.Level > current && u.Type != Upgrade:
		return "Can't downgrade to a newer version."
	case u.Level < current && u.Name == KRaftVersion:
		return "Can't downgrade the version of this feature."
	case !known:
		return fmt.Sprintf("Feature %s not found.", u.Name)
	}
	return ""
}
