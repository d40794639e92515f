package rpc

import "slices"

// DescribeTier asks any broker what the bucket has of a topic. The data of the call is the name, and the result is a TierOfTopic.
const DescribeTier Op = "tier.describe"

// TierOfTopic has an element for each partition, or none if the topic is not tiered.
type TierOfTopic struct{ Partitions []Uploaded }

// Uploaded is the part of a partition that is in the bucket.
type Uploaded struct {
	Bytes int64
	End   int64 // one past the last offset; -1 without records
}

// Bytes returns the sum of all partitions.
func (t TierOfTopic) Bytes() (sum int64) {
	for _, p := range t.Partitions {
		sum += p.Bytes
	}
	return sum
}

// TierPlacement asks any broker where replicas of tiered topics cannot go. The result is a TierExclusions.
const TierPlacement Op = "tier.placement"

// TierExclusions is empty if all brokers read the cluster's store.
type TierExclusions struct {
	Topics  []string // the tiered ones that the caller may describe, sorted
	Lacking []int32  // the controller refuses to assign these topics to these brokers
	Barred  []int32  // Lacking, and the brokers that have not tested their store: a balance or a drain avoids them
}

// Covers reports whether the exclusions apply to a topic.
func (e TierExclusions) Covers(topic string) bool {
	_, found := slices.BinarySearch(e.Topics, topic)
	return found
}
