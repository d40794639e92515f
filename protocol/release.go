package protocol

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/kafka/wire"
)

// Kafka's protocol does not tell the version of a broker's program. Blumfeld adds it to DescribeCluster as a tagged field, if the request has the
// same tag. So other clients get Kafka's response. ApiVersions would also tell it to a client that has not logged in.

// AskRelease makes a request ask for the version of the broker that gets it.
func AskRelease(in *kmsg.DescribeClusterRequest) { in.UnknownTags.Set(wire.ReleaseTag, []byte{1}) }

// TellRelease adds the version to the response, if the request asks for it.
func TellRelease(in *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse, version string) {
	if _, asked := wire.Field(&in.UnknownTags, wire.ReleaseTag); asked {
		out.UnknownTags.Set(wire.ReleaseTag, []byte(version))
	}
}

// ReleaseIn returns the version in a response. It is empty for Apache Kafka and for an older Blumfeld.
func ReleaseIn(out *kmsg.DescribeClusterResponse) string {
	const longest = 64
	field, _ := wire.Field(&out.UnknownTags, wire.ReleaseTag)
	return string(field[:min(len(field), longest)])
}
