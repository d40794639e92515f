package adminevents

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

type topicPartition struct {
	topic     string
	partition int32
}

// partitionList collects the partitions of one topic by error code, so that a topic with one outcome is one event.
type partitionList map[int16][]string

// maxListed bounds the memory of a partitionList. The audit log truncates an even shorter list.
const maxListed = 2000

// add adds a partition. Its new value, such as an offset, may be empty.
func (l partitionList) add(code int16, partition int32, value string) {
	if len(l[code]) == maxListed {
		return
	}
	text := fmt.Sprint(partition)
	if value != "" {
		text += ":" + value
	}
	l[code] = append(l[code], text)
}

// emit reports c once for each error code, with the partitions as the value of key.
func (l partitionList) emit(emit emit, c change, key string) {
	common := c.values
	for _, code := range slices.Sorted(maps.Keys(l)) {
		c.values = values{key: strings.Join(l[code], ",")}
		maps.Copy(c.values, common)
		emit(c, code)
	}
}
