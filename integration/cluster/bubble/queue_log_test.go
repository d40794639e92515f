//go:build synctests && long

package bubble

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker"
	"blumfeld/integration/wait"
	"blumfeld/internal/bucket/buckettest"
)

// These tests change the log or the group's position while a queue has unfinished records.

func TestQueueWithoutItsDeadLetterTopic(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t, "errors.deadletterqueue.topic.name=dlq.missing")
		q.produce("a1 a2")
		q.workWith(kgo.AckReject, "a1")
		q.want("a1 a2")
		q.awaitSum("share_lost_dead_letters_total", 1, 0)
	})
}

func TestQueueAndDeleteRecords(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t, longBackoff)
		q.getStuck()
		q.produce("a3")
		q.want("")
		q.trim(2) // also removes a2, which the broker has read
		q.want("a3")

		q.configure("share.delivery.delay.ms=30000")
		q.produce("c1 c2")
		q.want("")
		q.trim(5)
		q.want("c2")
	})
}

func TestQueueAndCompaction(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t, longBackoff)
		q.getStuck()
		q.produce("a3")
		for key, value := range map[string]string{
			"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0",
		} {
			q.AlterConfig(q.Admin, kmsg.ConfigResourceTypeTopic, topic, key, value)
		}
		wait.Pass(2 * time.Second)
		q.produce("c1") // rolls the segment
		q.want("a3 c1")
	})
}

func TestQueueAndTransactions(t *testing.T) {
	for level, want := range map[string][2]string{
		"read_committed":   {"a2 a3 b1 c1", "a4"},
		"read_uncommitted": {"a1 b1 c1", ""},
	} {
		t.Run(level, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				q := startWorkQueue(t, longBackoff, "share.isolation.level="+level)
				producer := q.Client(kgo.TransactionalID("producer"))
				begin := func(names string) {
					q.Check(producer.BeginTransaction())
					q.produceWith(producer, names)
				}
				begin("a1")
				q.Check(producer.EndTransaction(t.Context(), kgo.TryAbort))
				for _, names := range []string{"a2 b1", "a3", "c1"} { // all commit markers have the same key
					begin(names)
					q.Check(producer.EndTransaction(t.Context(), kgo.TryCommit))
				}
				begin("a4")
				q.work("a1")
				q.want(want[0])
				q.Check(producer.EndTransaction(t.Context(), kgo.TryCommit))
				q.want(want[1])
			})
		})
	}
}

// The new leader has a3 on its disk, but learns the keys of the earlier records only from the bucket.
func TestQueueWithUnfinishedRecordsInTheBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := withOldRecords(newNodes(t, fewPartitions("auto.leader.rebalance.enable=false")...), 1, 1, 2, 3)
		q := newWorkQueue(o.nodes, shortBackoff)
		q.getStuck()
		q.stop()
		o.end = 3
		o.age(0)
		q.produce("a3 c1")

		o.bucket.Before(buckettest.Fail(buckettest.ErrInternal, buckettest.Get, buckettest.ReadAt))
		q.Kill(0)
		q.work()
		wait.Pass(time.Minute)
		q.want("")
		o.delay(2 * time.Second)
		q.want("a1 a2 a3 c1")
	})
}

func TestQueueOfRecreatedTopic(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t, longBackoff)
		q.getStuck()
		_, err := kadm.NewClient(q.Admin).DeleteTopic(t.Context(), topic)
		q.Check(err)
		q.CreateTopicOn(q.Admin, topic, []int32{1})
		q.produce("c1 a3 a4")
		q.work() // franz-go does not follow a topic to its new ID
		q.want("a3 a4 c1")
	})
}

func TestQueueAfterGroupReset(t *testing.T) {
	for position, want := range map[string]string{"earliest": "a1 a2 a3 b1", "1": "a2 a3 b1", "latest": "a3"} {
		t.Run(position, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				q := startWorkQueue(t, longBackoff)
				q.getStuck()
				q.stop() // the pending backoff keeps the share partition loaded
				q.Check(q.command("group reset " + queueGroup + " --yes --to " + position))
				q.produce("a3")
				q.work()
				q.want(want)
			})
		})
	}
}

func TestQueueAfterBrokerReset(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newSingleNode(t, fewPartitions()...)
		c.node[0].adjust = func(config *broker.Config) { config.Faults = true }
		c.run(0)
		c.CreateTopicOn(c.Admin, topic, []int32{1})
		q := newWorkQueue(c, longBackoff)
		q.getStuck()
		q.stop()
		q.Check(q.command("reset"))
		c.Admin = c.Client()
		if got := q.setting("share.ordering"); got != "" {
			t.Errorf("share.ordering is %s after the reset", got)
		}

		c.CreateTopicOn(c.Admin, topic, []int32{1})
		q = newWorkQueue(c, longBackoff)
		q.produce("c1 a3 a4")
		q.work()
		q.want("a3 a4 c1")
	})
}

// Order holds within a partition, so a key that moves to a new one overtakes its older records once.
func TestQueueWithMorePartitions(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := startWorkQueue(t, longBackoff)
		q.getStuck()
		in := &kmsg.CreatePartitionsRequest{TimeoutMillis: 5000}
		in.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}
		_, err := in.RequestWith(t.Context(), q.Admin)
		q.Check(err)
		toLast := kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int {
			return func(_ *kgo.Record, partitions int) int { return partitions - 1 }
		})
		q.produceWith(q.Client(kgo.RecordPartitioner(toLast)), "a3 a4 a5")
		q.work("a4")
		q.want("a3 a4")
	})
}
