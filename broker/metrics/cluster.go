package metrics

import (
	"strings"

	"blumfeld/controller/metadata"
	"blumfeld/internal/version"
)

// clusterFamilies are about the metadata and the controllers.
func clusterFamilies() []family {
	voter := []string{"voter"}
	return []family{
		{isGauge, "node_info", "Always 1. The labels describe this node.", []string{"node_id", "cluster_id", "version"},
			func(s *snapshot, out series) {
				out.add(1, number(s.NodeID), strings.ToValidUTF8(s.image.ClusterID(), "?"), version.Number)
			}},
		{isGauge, "node_certificate_expiry_timestamp_seconds", "When this node's certificate in a joined cluster expires. It renews itself 60 days before.", nil,
			func(s *snapshot, out series) {
				if c := s.NodeCertificate(); c != nil {
					out.add(c.NotAfter.Unix())
				}
			}},
		gauge("cluster_topics", "Topics of the cluster.",
			func(s *snapshot) int { return s.image.TopicCount() }),
		gauge("cluster_partitions", "Partitions of the cluster.",
			func(s *snapshot) int { return s.image.PartitionCount() }),
		{isGauge, "cluster_problems", "Brokers, partitions and so on that have a problem of `blumfeld cluster status`, as far as this broker knows. No series: no problem.", []string{"kind"}, problems},
		whileCurrent(gauge("cluster_offline_partitions", "Partitions of the cluster without a leader.",
			partitionsWith(func(p metadata.PartitionState) bool { return p.Leader < 0 }))),
		gauge("cluster_moving_partitions", "Partitions of the cluster whose replicas are moving to other brokers.",
			partitionsWith(metadata.PartitionState.Reassigning)),
		gauge("cluster_brokers", "Registered brokers, with the fenced ones.",
			func(s *snapshot) int { return len(s.image.Brokers()) }),
		whileCurrent(family{isGauge, "cluster_broker_fenced", "1 if a registered broker is fenced, otherwise 0.", []string{"broker"},
			func(s *snapshot, out series) {
				for _, b := range s.image.Brokers() {
					out.add(oneIf(b.Fenced), number(b.ID))
				}
			}}),
		gauge("cluster_voters", "Controllers of the cluster.",
			func(s *snapshot) int { return len(s.Controller.Voters()) }),
		gauge("cluster_active_controller_id", "The node id of the active controller, or -1 if this node knows none.",
			func(s *snapshot) int { return int(s.active) }),
		gauge("controller_active", "1 if this node is the active controller, otherwise 0.",
			func(s *snapshot) int { return int(oneIf(s.active == s.NodeID)) }),
		counter("controller_elections_total", "How often this node has become the active controller of a cluster.",
			func(s *snapshot) int64 { return s.Controller.Terms() }),
		{isGauge, "voter_up", "1 if a voter answers, otherwise 0. Only the active controller has this metric.", voter,
			func(s *snapshot, out series) {
				for _, v := range s.quorum.Voters {
					out.add(oneIf(v.LogEnd >= 0), number(v.NodeID))
				}
			}},
		{isGauge, "voter_lag_entries", "Committed changes of the metadata that a voter lacks. Only the active controller has this metric.", voter,
			func(s *snapshot, out series) {
				for _, v := range s.quorum.Voters {
					if v.LogEnd >= 0 {
						out.add(s.quorum.HighWatermark-v.LogEnd, number(v.NodeID))
					}
				}
			}},
	}
}

func partitionsWith(property func(metadata.PartitionState) bool) func(*snapshot) int {
	return func(s *snapshot) (n int) {
		for topic := range s.image.Topics() {
			for _, p := range topic.Partitions {
				if property(p) {
					n++
				}
			}
		}
		return n
	}
}
