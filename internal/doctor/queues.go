package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"blumfeld/admin"
	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
)

// queues diagnoses the groups with queue settings. The coordinator reports the settings, and the leaders the status.
func (j *judge) queues() {
	hasQueues := false
	for _, g := range j.groups {
		if g.Queue == nil {
			continue
		}
		if g.Queue.Hidden() || g.Queue.HiddenTopics {
			j.lacks("the settings of some queues: requires DescribeConfigs permission on their groups and topics")
		}
		if strings.EqualFold(g.Type, admin.ShareGroup) {
			hasQueues = true
			j.delayBeyondRetention(g)
		} else if !g.Queue.Hidden() {
			j.ignoredQueueSettings(g)
		}
	}

	for _, r := range j.Reports {
		if hasQueues && r.LeaseExpired {
			j.lacks("some queues of broker %d: it has no contact with the active controller", r.Node)
		}
		if r.SkippedQueues > 0 {
			j.lacks("%s on broker %d: too many to report", count(r.SkippedQueues, "queue partition"), r.Node)
		}
		for _, a := range r.Queues {
			j.lostQueueRecords(a.Status)
			j.invalidDueTimes(a.Status)
			j.stuckKey(a.Status, a.Cause == queuestatus.StuckKey)
			j.fullWindow(a)
		}
	}
}

func (j *judge) ignoredQueueSettings(g group) {
	names := slices.Sorted(maps.Keys(g.Queue.Settings()))
	j.add(len(g.Members) > 0, Client{}, Finding{
		Kind: "ignored_queue_settings", Group: g.ID,
		Text: fmt.Sprintf("the queue settings of group %q have no effect, because it is not a share group", g.ID),
		Evidence: fmt.Sprintf("It is a %s group with %s.",
			strings.ToLower(g.Type), strings.Join(g.Queue.SettingList(), ", ")),
		Remedy: fmt.Sprintf("Use a share consumer, or run: blumfeld cluster config unset --group %s %s",
			operand(g.ID, "GROUP"), strings.Join(names, " ")),
	})
}

// delayBeyondRetention reports a delay as a problem, because it affects every record. A backoff affects only those that
// keep failing.
func (j *judge) delayBeyondRetention(g group) {
	delayMs := g.Queue.Rules.Delay.Milliseconds()
	var backoffMs int64
	for failures := 1; failures < g.Queue.MaxDeliveries; failures++ {
		backoffMs += g.Queue.Rules.BackoffAfter(failures).Milliseconds()
	}
	for _, topic := range slices.Sorted(maps.Keys(g.Queue.RetentionMs)) {
		retentionMs := g.Queue.RetentionMs[topic]
		if waitMs := delayMs + backoffMs; waitMs == 0 || waitMs < retentionMs {
			continue
		}
		affectsAll := delayMs > 0 && delayMs >= retentionMs
		wait := "share.delivery.delay.ms is " + queuestatus.Duration(delayMs)
		if !affectsAll {
			wait = fmt.Sprintf("A record that keeps failing waits %s in total before delivery %d",
				queuestatus.Duration(delayMs+backoffMs), g.Queue.MaxDeliveries)
		}
		j.add(affectsAll, Client{}, Finding{
			Kind: "delay_exceeds_retention", Group: g.ID, Topic: topic,
			Text:     fmt.Sprintf("retention can delete records of topic %q while group %q delays them", topic, g.ID),
			Evidence: fmt.Sprintf("%s, but the topic's retention.ms is %s.", wait, queuestatus.Duration(retentionMs)),
			Remedy: fmt.Sprintf("Shorten the delay or the backoff, or run: blumfeld topic alter %s retention.ms=TIME",
				operand(topic, "TOPIC")),
		})
	}
}

// stuckKey reports the oldest stuck record of a partition. It never shows the key, which requires Read permission.
func (j *judge) stuckKey(s queue.Status, fillsWindow bool) {
	stuck := slices.DeleteFunc(slices.Clone(s.Blockers), func(b queue.Blocker) bool { return !queuestatus.IsStuck(b) })
	if len(stuck) == 0 {
		return
	}
	b := slices.MaxFunc(stuck, func(a, b queue.Blocker) int { return cmp.Compare(a.AgeMs, b.AgeMs) })
	age := time.Duration(b.AgeMs) * time.Millisecond
	evidence := fmt.Sprintf("The record is still unfinished after %s. It is %s, has a delivery count of %d, "+
		"and blocks %s.",
		span(age), b.State, b.Deliveries, count(b.Blocked, "later record"))
	if len(stuck) > 1 {
		evidence += fmt.Sprintf(" At least %d keys of the partition are stuck.", len(stuck))
	}
	j.add(fillsWindow || age >= longestBatch, Client{}, Finding{
		Kind: "stuck_key", Group: s.Group, Topic: s.Topic,
		Text: fmt.Sprintf("a key of group %q is stuck at offset %d of %s-%d",
			s.Group, b.Offset, s.Topic, s.Partition),
		Evidence: evidence,
		Remedy: fmt.Sprintf("Fix the failure, or make the consumer reject the record, which frees its key. "+
			"To see the record, run: blumfeld consume %s --partition %d --from %d --count 1",
			operand(s.Topic, "TOPIC"), s.Partition, b.Offset),
	})
}

func (j *judge) fullWindow(s queuestatus.Assessment) {
	const widen = "A larger share.partition.max.record.locks only postpones this."
	var problem bool
	var remedy string
	switch s.Cause {
	case queuestatus.NotStarved:
		return
	case queuestatus.StuckKey:
		problem, remedy = true, "Fix the failure, or make the consumer reject the stuck record. "+widen
	case queuestatus.HotKey: // the backlog may have no other keys
		remedy = "The records of one key are processed one at a time. " +
			"Use a key with higher cardinality, or move this key to its own topic. " + widen
	case queuestatus.HeaderTimes: // the backlog may have no due records
		remedy = "Later records wait even if they are due. Send records with long delays to a separate topic, " +
			"add partitions, or raise the group's share.partition.max.record.locks."
	case queuestatus.Backoff:
		problem, remedy = true, "Find out why the consumers release records or let their locks expire."
	case queuestatus.Memory:
		problem, remedy = true, "Raise the broker's blumfeld.share.queue.memory.bytes, "+
			"or lower share.partition.max.record.locks in other queues."
	}
	j.add(problem, Client{}, Finding{
		Kind: "full_window", Group: s.Group, Topic: s.Topic,
		Text:     fmt.Sprintf("a full window keeps records of topic %q from group %q", s.Topic, s.Group),
		Evidence: s.Explain(),
		Remedy:   remedy,
	})
}

func (j *judge) lostQueueRecords(s queue.Status) {
	if s.Deleted == 0 || s.DeletedAgoMs > j.Since.Milliseconds() {
		return
	}
	j.add(true, Client{}, Finding{
		Kind: "deleted_queue_records", Group: s.Group, Topic: s.Topic,
		Text:     fmt.Sprintf("records in topic %q were deleted before group %q finished them", s.Topic, s.Group),
		Evidence: queuestatus.ExplainDeleted(s),
		Remedy:   keepLonger + " Retention must cover the delay, the backoff and the backlog.",
	})
}

func (j *judge) invalidDueTimes(s queue.Status) {
	if s.InvalidTimes == 0 || s.InvalidTimeAgoMs > j.Since.Milliseconds() {
		return
	}
	j.add(true, Client{}, Finding{
		Kind: "invalid_due_times", Group: s.Group, Topic: s.Topic,
		Text:     fmt.Sprintf("group %q receives records of topic %q without their intended delay", s.Group, s.Topic),
		Evidence: queuestatus.ExplainInvalidTimes(s),
		Remedy: fmt.Sprintf("Write the time header as decimal milliseconds since the Unix epoch, "+
			"at most %d days ahead. For a fixed delay, check the timestamps that the producer sets.",
			queue.MaxDelay/(24*time.Hour)),
	})
}
