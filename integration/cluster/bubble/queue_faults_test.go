//go:build synctests && long

package bubble

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/broker"
	"blumfeld/integration/internal/queuecheck"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/lib/clocktest"
)

// loadQueue runs a producer and members of a group with all queue settings during `disturb`, and checks each delivery.
func (c *nodes) loadQueue(members int, disturb func()) {
	(&workQueue{nodes: c}).configure(queuecheck.Settings()...)
	var ledger queuecheck.Ledger
	for range members {
		member := c.Client(kgo.ShareGroup(queueGroup), kgo.ConsumeTopics(topic))
		defer background.Go(func(ctx context.Context) {
			if err := ledger.Work(ctx, member); err != nil {
				c.T.Error(err)
			}
		})()
	}
	c.awaitSharers(c.Admin, queueGroup, members)

	producer := c.Client()
	stopProducer := background.Go(func(ctx context.Context) {
		for backoff.Sleep(ctx, 50*time.Millisecond) {
			if err := producer.ProduceSync(c.T.Context(), ledger.Next(topic)).FirstErr(); err != nil {
				c.T.Error(err)
				return
			}
		}
	})
	func() {
		defer stopProducer()
		disturb()
	}()
	wait.For(c.T, ledger.Complete)
	summary, err := ledger.Summary()
	c.T.Log(summary)
	c.Check(err)
}

// Each broker leads a partition of the topic, and coordinates the group or some of its share partitions.
func TestQueueSurvivesFailovers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newNodes(t, fewPartitions("leader.imbalance.check.interval.seconds=1")...)
		c.StartAll()
		c.CreateTopic(c.Admin, topic, 3)
		c.AwaitInSync(c.Admin, topic)
		c.loadQueue(4, func() {
			for round := range 3 * *rounds {
				wait.Pass(4*time.Second + time.Duration(c.Random.IntN(1000))*time.Millisecond)
				c.Kill(round % 3)
				wait.Pass(5 * time.Second)
				c.Start(round % 3)
				c.ReplicatedTopics()
			}
		})
	})
}

func TestQueueUnderTheRedeliverRule(t *testing.T) {
	eachFaulty(t, nil, func(t *testing.T, c faulty) {
		q := newWorkQueue(c.nodes, longBackoff)
		q.produce("a1 a2 a3")
		c.fault("add redeliver --group "+queueGroup, 0)
		q.work()
		q.want("a1 a1 a2 a3")
	})
}

func TestQueueUnderChaos(t *testing.T) {
	eachFaulty(t, func(b *broker.Config) { b.Chaos = seed }, func(t *testing.T, c faulty) {
		c.loadQueue(2, func() { wait.Pass(30 * time.Second) })
		if !strings.Contains(c.out.String(), "redeliver") {
			t.Errorf("no record was redelivered:\n%s", c.out)
		}
	})
}

func TestQueueWhenTheClockJumps(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var jump atomic.Int64
		c := newSingleNode(t, fewPartitions()...)
		c.node[0].adjust = func(config *broker.Config) {
			config.Now = func() time.Time { return clocktest.Jumped(time.Now(), time.Duration(jump.Load())) }
		}
		c.StartAll()
		c.CreateTopicOn(c.Admin, topic, []int32{1})
		q := newWorkQueue(c, shortBackoff)
		q.getStuck()
		q.work()
		jump.Store(int64(time.Hour))
		q.produce("c1")
		q.want("c1") // the backoff is not shorter
		jump.Store(int64(-30 * time.Minute))
		q.want("a1 a2") // nor longer

		jump.Store(0)
		q.configure("share.delivery.delay.ms=10000")
		q.produce("d1")
		q.want("")
		jump.Store(int64(-time.Minute))
		wait.Pass(50 * time.Second)
		q.want("") // a due time follows the wall clock
		q.want("d1")

		q.configure("share.delivery.delay.ms=3600000")
		q.produce("e1")
		q.want("")
		jump.Store(int64(time.Hour))
		q.want("e1")
	})
}
