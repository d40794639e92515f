package selfcheck

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/bucket"
	"blumfeld/internal/status"
	"blumfeld/internal/tier/identity"
)

// tieredTopics reports whether a topic that the visitor sees has its tier switched on.
func (t Tier) tieredTopics(image *metadata.Image, sees Sees) bool {
	for topic := range image.Topics() {
		if image.Tiered(topic) && config.TopicRemoteStorageEnable.Of(t.Values, topic.Configs) && sees(topic.Name) {
			return true
		}
	}
	return false
}

// checkStore reports whether this broker has a store that can be the cluster's.
func (t Tier) checkStore(v *status.Verdict, image *metadata.Image, sees Sees) bool {
	const effect = "It uploads nothing, gets no new tiered replica, and leads one only if no other broker can. Its partitions keep all records on the disks. "
	switch lacks, err := image.LacksTier(t.Node), t.Prover.Err(); {
	case config.Tier.Of(t.Values) == "":
		list := &v.Notes // the user may be giving the store up, one broker after the other
		if t.tieredTopics(image, sees) {
			list = &v.Problems
		} else if !lacks {
			return false
		}
		list.Add("tier_missing", "the cluster has tiered storage, but there is no --tier on", t.me(), effect+"Restart it with the cluster's --tier.", status.Restart(t.Node))
		return false
	case lacks:
		sharing := image.Brokers()[slices.IndexFunc(image.Brokers(), func(b metadata.Broker) bool { return image.SharesTier(b.ID) })]
		v.Problems.Add("tier_differs", "the cluster's tiered storage is not read by", t.me(), fmt.Sprintf("The error is: %v. %s"+
			"Give it the store of broker %d, and not a copy: a folder must be the same shared folder on all machines.",
			cmp.Or(err, identity.ErrOtherStore), effect, sharing.ID), status.Restart(t.Node))
		return false
	case errors.Is(err, bucket.ErrNoStore): // unlike an outage, this does not pass by itself
		failures{t.me(), err, tierPatience}.report(v, "the store is missing on", storeUseless)
		return false
	}
	return true
}

// noteSetUp names what keeps a working store from being of use.
func (t Tier) noteSetUp(v *status.Verdict, image *metadata.Image, sees Sees) {
	if t.Values.DirWithTier() != "" {
		v.Notes.Add("tier_on_log_disk", "--tier is inside a log directory of", t.me(),
			"It frees no space, and is lost with that disk. Move the folder to another disk while the broker is stopped, and correct --tier.")
	}
	var plain, tiered bool
	unproved := make(map[int32]bool)
	for topic := range image.Topics() {
		if !sees(topic.Name) || topic.Internal || topic.Name == metadata.SchemasTopic {
			continue
		} else if !image.Tiered(topic) {
			plain = true
			continue
		}
		tiered = true
		for n, p := range topic.Partitions {
			if image.Tier(topic.ID, int32(n)).HasRecords() {
				for _, id := range image.TierUnproved(p.Replicas) {
					unproved[id] = true
				}
			}
		}
	}
	if plain && !tiered {
		v.Notes.Add("tier_unused", "there is a --tier, but no tiered topic in", []string{"this cluster"},
			"The store gets no records, so none would come back from it. Run: blumfeld topic alter TOPIC remote.storage.enable=true.")
	}
	var waiting []string
	for _, id := range slices.Sorted(maps.Keys(unproved)) {
		if !image.LacksTier(id) {
			waiting = append(waiting, fmt.Sprint("broker ", id))
		}
	}
	if !config.TierReadOnly.Of(t.Values) && !image.TierOwner().ReadOnly {
		v.Notes.Add("tier_unproved", "uploaded records stay on the disks until the store was read by", waiting,
			"A broker does that by itself when it runs this version and reaches the store.")
	}
}
