package coordinators

import (
	"time"

	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
)

// retired reports whether a producer id must be replaced. A restore moves the counter too, but brings no other producers, and a coordinator
// of format 4 would refuse the repetition of the request that has replaced an id.
func retired(ids metadata.ProducerIDs, id int64) bool { return ids.Mirrored && ids.Ambiguous(id) }

// mirrors implements group.Mirrors.
type mirrors struct{ controller *controller.Controller }

func (m mirrors) Ever() bool { return m.controller.Image().ProducerIDs().Mirrored }

func (m mirrors) Copy(topic string, partition int32) group.Copy {
	switch c := m.copyOf(topic, partition); {
	case c == nil:
		return group.Copy{}
	case c.ReadOnly():
		return group.Copy{Began: c.Began}
	default:
		return group.Copy{Promoted: time.UnixMilli(c.PromotedAt)}
	}
}

func (m mirrors) copyOf(topic string, partition int32) *metadata.Copy {
	if t, ok := m.controller.Image().Topic(topic); ok && 0 <= partition && int(partition) < len(t.Partitions) {
		return t.Partitions[partition].Copy
	}
	return nil
}
