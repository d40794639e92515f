package api

import (
	"slices"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
)

// A consumer can read from the replica in its own rack (KIP-392). It sends its rack to the leader, and the leader answers with the
// preferred replica. The consumer then reads from the preferred replica until an error occurs or its metadata expires.

// selectsRack reports whether this broker sends a consumer to a replica in the consumer's rack.
func selectsRack(v config.Values) bool {
	return config.ReplicaSelectorClass.Of(v) == config.RackAwareReplicaSelector
}

// preferredReplica returns the replica that the leader recommends to the consumer, or -1 if the consumer stays with the leader. A
// replica qualifies if it is in sync, has the offset, and is in the consumer's rack.
func (o *fetchOp) preferredReplica(p *replica.Partition, offset int64) int32 {
	image := o.d.Partitions.Image()
	if own, _ := image.Broker(o.d.NodeID); o.rack == "" || own.Rack == o.rack || o.d.Partitions.Unsure() { // an unsure follower sends it back
		return -1
	}
	readable := p.Readable(offset)
	i := slices.IndexFunc(readable, func(id int32) bool {
		b, ok := image.Broker(id)
		if !ok || b.Fenced || b.Rack != o.rack {
			return false
		}
		_, reachable := endpoint(o.d, o.r, b)
		return reachable
	})
	if i < 0 {
		return -1
	}
	return readable[i]
}
