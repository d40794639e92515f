package metadata

import (
	"slices"
	"strconv"
	"strings"
)

// Edition stands for the partitions of a topic that have one PartitionState.History. It has its own folder in the bucket.
type Edition struct {
	Topic   [16]byte
	History int64
}

func (e Edition) String() string {
	if e.History == 0 {
		return FormatID(e.Topic)
	}
	return FormatID(e.Topic) + "." + strconv.FormatInt(e.History, 10)
}

// ParseEdition accepts only what String returns.
func ParseEdition(text string) (e Edition, ok bool) {
	id, number, _ := strings.Cut(text, ".")
	history, _ := strconv.ParseUint(number, 10, 62)
	e.History = int64(history)
	e.Topic, ok = ParseID(id)
	return e, ok && e.String() == text
}

// Edition returns the present edition of a partition. If that does not exist, its history is 0.
func (i *Image) Edition(topic [16]byte, partition int32) Edition {
	if t, ok := i.TopicByID(topic); ok && int(partition) < len(t.Partitions) {
		return Edition{topic, t.Partitions[partition].History}
	}
	return Edition{Topic: topic}
}

// Histories returns those of the partitions, each once.
func (t *Topic) Histories() (all []int64) {
	for n := range t.Partitions {
		if h := t.Partitions[n].History; !slices.Contains(all, h) {
			all = append(all, h)
		}
	}
	return all
}
