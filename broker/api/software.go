package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Software has what the handlers must know about the client library of a connection.
type Software struct {
	name, version     string
	minInitialDelayMs int32
	broker            bool // the client says that it is a broker, which only its rights can prove
}

// Learn reads the name of the library, if the request has it.
//
// Deviation: the first rebalance of kafka-python 3 always has a delay. This client asks for its topics only 100 ms after its bootstrap
// (retry_backoff_ms). As the leader of a group it assigns nothing before that, and joins again. If a poll times out during this second join, it
// never takes its partitions. Kafka's default delay of 3 s hides this.
func (s *Software) Learn(request kmsg.Request) {
	in, ok := request.(*kmsg.ApiVersionsRequest)
	if !ok || in.ClientSoftwareName == "" {
		return
	}
	s.name = strings.Clone(in.ClientSoftwareName[:min(len(in.ClientSoftwareName), 64)])
	s.version = strings.Clone(in.ClientSoftwareVersion[:min(len(in.ClientSoftwareVersion), 64)])
	s.broker = s.name == "blumfeld" && in.ClientSoftwareVersion == "unknown"
	if s.name == "kafka-python" && strings.HasPrefix(in.ClientSoftwareVersion, "3.") {
		s.minInitialDelayMs = 250
	}
}

func (s Software) isLibrdkafka() bool {
	return strings.Contains(s.name, "rdkafka") || strings.HasPrefix(s.name, "confluent-kafka")
}
