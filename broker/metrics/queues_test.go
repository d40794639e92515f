package metrics

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"blumfeld/internal/queue"
)

func TestQueueSeriesAreBounded(t *testing.T) {
	status := func(group, topic string, partition int32, ageMs int64) queue.Status {
		return queue.Status{
			Group: group, Topic: topic, Partition: partition, Counts: queue.Counts{Blocked: 2},
			Blockers: []queue.Blocker{{AgeMs: ageMs}},
		}
	}
	all := []queue.Status{
		status("a", "t", 0, 5), status("a", "t", 1, 9), status("a", "t", 2, 7), status("a", "u", 0, 1),
		status(strings.Repeat("b", maxGroupID+1), "u", 0, 1), status("b\xff", "u", 0, 1),
		status("c", "u", 4, 1), status("d", "u", 0, 1), status("d", "u", 1, 1),
	}
	q := sumQueues(all, func(string) queue.Rules { return queue.Rules{Ordered: true} }, 2)
	var got []string
	for _, sum := range q.byTopic {
		line := fmt.Sprintf("%s %s blocked=%d oldest=%d", sum.group, sum.topic, sum.Blocked, sum.oldestPartition)
		got = append(got, line)
	}
	want := []string{"a t blocked=6 oldest=1", "a u blocked=2 oldest=0", "c u blocked=2 oldest=4"}
	if !slices.Equal(got, want) || q.omitted != 3 {
		t.Errorf("got %q with %d groups omitted, want %q with 3", got, q.omitted, want)
	}
}
