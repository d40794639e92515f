package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Software describes a connection's client library, for diagnostics and client-specific workarounds.
type Software struct {
	name, version     string
	minInitialDelayMs int32 // minimum delay of a group's initial rebalance
	broker            bool  // the client claims to be a broker; callers must also check its permissions

	// Tools describe a group before they reset its offsets, whereas consumers only commit. So each described group
	// makes one later commit count as a reset.
	describedGroups int32
	resetsOffsets   bool // the latest OffsetCommit counts as a reset
}

// Learn records the client software from an ApiVersions request, and notes requests that only tools send.
//
// Deviation: the initial rebalance is always delayed for kafka-python 3. That client fetches topic metadata only 100 ms
// after bootstrapping (retry_backoff_ms). If it becomes group leader before then, it assigns nothing and rejoins, and
// if a poll times out during the rejoin, it never picks up its partitions. Kafka's default delay of 3 s masks the
// problem.
func (s *Software) Learn(request kmsg.Request) {
	switch in := request.(type) {
	case *kmsg.ApiVersionsRequest:
		s.learnName(in)
	case *kmsg.DescribeGroupsRequest:
		s.describedGroups = max(s.describedGroups, int32(len(in.Groups)))
	case *kmsg.ConsumerGroupDescribeRequest:
		s.describedGroups = max(s.describedGroups, int32(len(in.Groups)))
	case *kmsg.StreamsGroupDescribeRequest:
		s.describedGroups = max(s.describedGroups, int32(len(in.Groups)))
	case *kmsg.OffsetCommitRequest:
		s.resetsOffsets = s.describedGroups > 0
		s.describedGroups = max(s.describedGroups-1, 0)
	}
}

func (s *Software) learnName(in *kmsg.ApiVersionsRequest) {
	if in.ClientSoftwareName == "" {
		return
	}
	const maxBytes = 64
	s.name = strings.Clone(in.ClientSoftwareName[:min(len(in.ClientSoftwareName), maxBytes)])
	s.version = strings.Clone(in.ClientSoftwareVersion[:min(len(in.ClientSoftwareVersion), maxBytes)])
	s.broker = s.name == "blumfeld" && in.ClientSoftwareVersion == "unknown"
	if s.name == "kafka-python" && strings.HasPrefix(in.ClientSoftwareVersion, "3.") {
		s.minInitialDelayMs = 250
	}
}

func (s Software) isLibrdkafka() bool {
	return strings.Contains(s.name, "rdkafka") || strings.HasPrefix(s.name, "confluent-kafka")
}
