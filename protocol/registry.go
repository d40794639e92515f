package protocol

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/kafka/wire"
)

// SetRegistryMessage adds a message of a schema registry to the tagged fields of an ApiVersions request or response. Only
// rolling updates need this form.
func SetRegistryMessage(tags *kmsg.Tags, message []byte) { tags.Set(wire.RegistryTag, message) }

// RegistryMessage returns what SetRegistryMessage has added.
func RegistryMessage(tags *kmsg.Tags) (message []byte, ok bool) {
	return wire.Field(tags, wire.RegistryTag)
}
