package metrics

import (
	"cmp"

	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
)

// queues has the queues that this broker leads. Unlike the other series of a group, theirs come from the partition
// leaders, so a query sums them over the brokers.
type queues struct {
	byTopic []topicQueue
	omitted int // groups
}

// topicQueue is the sum of a group's queues in one topic.
type topicQueue struct {
	group, topic string
	queue.Counts
	retrying    int
	fullWindows map[queuestatus.Cause]int64

	oldest          *queue.Blocker // nil if no key is blocked
	oldestPartition int32
}

func (m Collector) readQueues() queues {
	rulesOf := func(group string) queue.Rules { return m.Shares.Config(group).Queue }
	return sumQueues(m.Shares.Queues(), rulesOf, m.MaxGroups)
}

// sumQueues sums the statuses of the first maxGroups groups. They must be sorted by group and topic.
func sumQueues(all []queue.Status, rulesOf func(group string) queue.Rules, maxGroups int) (q queues) {
	named, included := 0, false
	for i, s := range all {
		newGroup := i == 0 || s.Group != all[i-1].Group
		if newGroup {
			included = named < maxGroups && isLabel(s.Group)
			if included {
				named++
			} else {
				q.omitted++
			}
		}
		if !included {
			continue
		}
		if newGroup || s.Topic != all[i-1].Topic {
			sum := topicQueue{group: s.Group, topic: s.Topic, fullWindows: make(map[queuestatus.Cause]int64)}
			q.byTopic = append(q.byTopic, sum)
		}
		q.byTopic[len(q.byTopic)-1].add(s, rulesOf(s.Group))
	}
	return q
}

func (t *topicQueue) add(s queue.Status, rules queue.Rules) {
	t.Ready += s.Ready
	t.InFlight += s.InFlight
	t.Waiting += s.Waiting
	t.Blocked += s.Blocked
	t.retrying += s.Retrying
	if s.WindowFull {
		t.fullWindows[queuestatus.CauseOf(s, rules)]++
	}
	for _, b := range s.Blockers {
		if t.oldest == nil || b.AgeMs > t.oldest.AgeMs {
			t.oldest, t.oldestPartition = &b, s.Partition
		}
	}
}

func queueFamilies() []family {
	return []family{
		{isGauge, "queue_records",
			"Unfinished records in the windows of the queues that this broker leads: " +
				"ready, in-flight, waiting or blocked.",
			[]string{"group", "topic", "state"}, queueRecords},
		{isGauge, "queue_retrying_records",
			"Waiting records that are in retry backoff. The other waiting records are not due yet.",
			[]string{"group", "topic"}, retryingRecords},
		{isGauge, "queue_full_windows",
			"Partitions whose queue window is full, by the cause that starves the members: stuck_key, hot_key, " +
				"header_times, backoff or memory. The cause is none for an ordinary backlog or a fixed delay.",
			[]string{"group", "topic", "cause"}, fullWindows},
		{isGauge, "queue_oldest_blocker_age_seconds",
			"Time since the first delivery of the oldest record that blocks its key, or 0 if there is none.",
			[]string{"group", "topic"}, oldestBlockerAges},
		{isGauge, "queue_oldest_blocker_offset",
			"Offset of the oldest record that blocks its key. A broker has at most one series per group and topic.",
			[]string{"group", "topic", "partition"}, oldestBlockerOffsets},
		gauge("queue_groups_omitted", "Groups with queues on this broker that are omitted from the per-group series.",
			func(s *snapshot) int { return s.queues.omitted }),
		{isGauge, "queue_memory_bytes", "Memory used by the windows and the record cache of all queues.", nil,
			func(s *snapshot, out series) { out.add(s.Shares.QueueMemory()) }},
		{isGauge, "queue_memory_limit_bytes", "The limit on blumfeld_queue_memory_bytes.", nil,
			func(s *snapshot, out series) { out.add(int64(s.Shares.QueueMemoryBytes)) }},
		counter("queue_deleted_records_total",
			"Offsets that retention or DeleteRecords removed before a queue had finished them.",
			func(s *snapshot) int64 { return s.Shares.DeletedRecords.Load() }),
		counter("queue_invalid_due_times_total", "Records whose due time was ignored because it was invalid.",
			func(s *snapshot) int64 { return s.Shares.InvalidTimes.Load() }),
	}
}

func queueRecords(s *snapshot, out series) {
	for _, t := range s.queues.byTopic {
		out.add(int64(t.Ready), t.group, t.topic, string(queue.Ready))
		out.add(int64(t.InFlight), t.group, t.topic, string(queue.InFlight))
		out.add(int64(t.Waiting), t.group, t.topic, string(queue.Waiting))
		out.add(int64(t.Blocked), t.group, t.topic, string(queue.Blocked))
	}
}

func retryingRecords(s *snapshot, out series) {
	for _, t := range s.queues.byTopic {
		out.add(int64(t.retrying), t.group, t.topic)
	}
}

func fullWindows(s *snapshot, out series) {
	for _, t := range s.queues.byTopic {
		for cause, n := range t.fullWindows {
			out.add(n, t.group, t.topic, cmp.Or(string(cause), "none"))
		}
	}
}

func oldestBlockerAges(s *snapshot, out series) {
	for _, t := range s.queues.byTopic {
		var ageMs int64
		if t.oldest != nil {
			ageMs = t.oldest.AgeMs
		}
		out.addFloat(float64(ageMs)/1000, t.group, t.topic)
	}
}

func oldestBlockerOffsets(s *snapshot, out series) {
	for _, t := range s.queues.byTopic {
		if t.oldest != nil {
			out.add(t.oldest.Offset, t.group, t.topic, number(t.oldestPartition))
		}
	}
}
