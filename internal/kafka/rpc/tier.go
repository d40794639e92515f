package rpc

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
