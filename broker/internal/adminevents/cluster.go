package adminevents

import (
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// electLeaders follows the response, because a request without topics stands for all partitions.
func electLeaders(in *kmsg.ElectLeadersRequest, out *kmsg.ElectLeadersResponse, emit emit) {
	c := change{action: "elect-leaders", resourceType: "topic", values: values{"election": "preferred"}}
	if in.ElectionType != 0 {
		c.values["election"] = "unclean"
	}
	if len(out.Topics) == 0 && out.ErrorCode != 0 {
		emit(c, out.ErrorCode)
	}
	for _, t := range out.Topics {
		partitions := partitionList{}
		for _, p := range t.Partitions {
			partitions.add(p.ErrorCode, p.Partition, "")
		}
		c.resource = t.Topic
		partitions.emit(emit, c, "partitions")
	}
}

func reassign(in *kmsg.AlterPartitionAssignmentsRequest, out *kmsg.AlterPartitionAssignmentsResponse, emit emit) {
	codes := results[topicPartition]{whole: out.ErrorCode}
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{t.Topic, p.Partition}, p.ErrorCode)
		}
	}
	for _, t := range in.Topics {
		partitions := partitionList{}
		for _, p := range t.Partitions {
			replicas := "cancel"
			if p.Replicas != nil {
				replicas = fmt.Sprint(p.Replicas)
			}
			partitions.add(codes.of(topicPartition{t.Topic, p.Partition}), p.Partition, replicas)
		}
		partitions.emit(emit, change{action: "reassign", resourceType: "topic", resource: t.Topic}, "replicas")
	}
}

func moveLogs(in *kmsg.AlterReplicaLogDirsRequest, out *kmsg.AlterReplicaLogDirsResponse, emit emit) {
	var codes results[topicPartition]
	for _, t := range out.Topics {
		for _, p := range t.Partitions {
			codes.set(topicPartition{t.Topic, p.Partition}, p.ErrorCode)
		}
	}
	for _, dir := range in.Dirs {
		for _, t := range dir.Topics {
			partitions := partitionList{}
			for _, p := range t.Partitions {
				partitions.add(codes.of(topicPartition{t.Topic, p}), p, "")
			}
			c := change{action: "move-logs", resourceType: "topic", resource: t.Topic, values: values{"directory": dir.Dir}}
			partitions.emit(emit, c, "partitions")
		}
	}
}

// endTransactions describes the markers with which an operator ends hanging transactions.
func endTransactions(in *kmsg.WriteTxnMarkersRequest, out *kmsg.WriteTxnMarkersResponse, emit emit) {
	type marker struct {
		producerID int64
		topicPartition
	}
	var codes results[marker]
	for _, m := range out.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				codes.set(marker{m.ProducerID, topicPartition{t.Topic, p.Partition}}, p.ErrorCode)
			}
		}
	}

	for _, m := range in.Markers {
		c := change{action: "abort-transaction", resourceType: "topic"}
		if m.Committed {
			c.action = "commit-transaction"
		}
		c.values = values{"producer_id": fmt.Sprint(m.ProducerID), "producer_epoch": fmt.Sprint(m.ProducerEpoch)}
		for _, t := range m.Topics {
			partitions := partitionList{}
			for _, p := range t.Partitions {
				partitions.add(codes.of(marker{m.ProducerID, topicPartition{t.Topic, p}}), p, "")
			}
			c.resource = t.Topic
			partitions.emit(emit, c, "partitions")
		}
	}
}

// updateFeatures needs only the top-level error code, because the updates are atomic.
func updateFeatures(in *kmsg.UpdateFeaturesRequest, out *kmsg.UpdateFeaturesResponse, emit emit) {
	if in.ValidateOnly {
		return
	}
	for _, u := range in.FeatureUpdates {
		c := change{action: "alter", resourceType: "feature", resource: u.Feature}
		c.values = values{"level": fmt.Sprint(u.MaxVersionLevel)}
		emit(c, out.ErrorCode)
	}
}

func unregisterBroker(in *kmsg.UnregisterBrokerRequest, out *kmsg.UnregisterBrokerResponse, emit emit) {
	emit(change{action: "unregister", resourceType: "broker", resource: fmt.Sprint(in.BrokerID)}, out.ErrorCode)
}

func unregisterController(in *kmsg.UnregisterControllerRequest, out *kmsg.UnregisterControllerResponse, emit emit) {
	emit(change{action: "unregister", resourceType: "controller", resource: fmt.Sprint(in.ControllerID)}, out.ErrorCode)
}

func addVoter(in *kmsg.AddRaftVoterRequest, out *kmsg.AddRaftVoterResponse, emit emit) {
	c := change{action: "add-voter", resourceType: "controller", resource: fmt.Sprint(in.VoterID), values: values{}}
	for _, l := range in.Listeners {
		c.values[l.Name] = net.JoinHostPort(l.Host, fmt.Sprint(l.Port))
	}
	emit(c, out.ErrorCode)
}

func removeVoter(in *kmsg.RemoveRaftVoterRequest, out *kmsg.RemoveRaftVoterResponse, emit emit) {
	emit(change{action: "remove-voter", resourceType: "controller", resource: fmt.Sprint(in.VoterID)}, out.ErrorCode)
}
