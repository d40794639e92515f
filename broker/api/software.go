package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Software has what the handlers must know about the client library of a connection.
type Software struct{ minInitialDelayMs int32 }

// Learn reads the name of the library, if the request has it.
//
// Deviation: the first rebalance of kafka-python 3 always has a delay. This client asks for its topics only 100 ms after its bootstrap
// (retry_backoff_ms). As the leader of a group it assigns nothing before that, and joins again. If a poll times out during this second join, it
// never takes its partitions. Kafka's default delay of 3 s hides this.
func (s *Software) Learn(request kmsg.Request) {
	if in, ok := request.(*kmsg.ApiVersionsRequest); ok && in.ClientSoftwareName == "kafka-python" && strings.HasPrefix(in.ClientSoftwareVersion, "3.") {
		s.minInitialDelayMs = 250
	}
}
