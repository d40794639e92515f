//go:build synctests && long

package bubble

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/integration/wait"
	"blumfeld/internal/bucket/buckettest"
)

const rewound = "rewinding a share group"

// The log loses a stuck record and a finished one. New records get their offsets, but neither their keys nor results.
func TestQueueAfterUncleanElection(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newNodes(t, fewPartitions()...)
		c.StartAll()
		c.CreateTopicOn(c.Admin, topic, []int32{1, 2})
		c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeTopic, topic, "min.insync.replicas", "1")
		q := newWorkQueue(c, longBackoff)
		q.produce("z1")
		q.work()
		q.want("z1")
		c.Kill(1)
		c.AwaitOutOfSync(1, 1)
		q.getStuck()

		c.Kill(0)
		c.Start(1)
		c.electUnclean()
		q.produce("c1 a3 a4 b2")
		q.want("a3 a4 b2 c1")
		q.wantLogged(1, rewound)
	})
}

func TestQueueAfterPowerLoss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		q := newWorkQueue(startBooted(t, newSingleNode, 1), longBackoff)
		q.produce("z1")
		q.work()
		q.want("z1")
		q.writeBack(0, topic)
		q.getStuck()

		q.writeBack(0, metadata.ShareGroupStateTopic)
		q.loseUnflushed(0, topic)
		q.produce("c1 a3 a4 b2")
		q.want("a3 a4 b2 c1")
		q.wantLogged(0, rewound)
	})
}

// The group's progress is in a log, but its settings are metadata.
func TestQueueAfterMetadataLoss(t *testing.T) {
	withAndWithoutBackup(t, 1, func(c *ledger, backup func() string) {
		c.CreateTopicOn(c.Admin, topic, []int32{1})
		q := newWorkQueue(c.nodes, longBackoff)
		file := backup()
		q.configure("share.delivery.delay.ms=1")
		q.getStuck()
		q.stop()
		c.Stop(0)
		c.rebuild(file)

		if got := q.setting("share.delivery.delay.ms"); got != "" {
			c.T.Errorf("a setting that no backup has is %s", got)
		}
		q.produce("c1")
		q.work()
		if file == "" {
			q.want("a1 a2 c1") // a1 has no backoff any more
		} else {
			q.want("c1")
		}
	})
}

// The snapshot has a finished range that begins in the uploaded records and ends in lost ones.
func TestQueueAfterRecoveryFromTheBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		old := newHeir(newJoinable(t), new(buckettest.Mem))
		old.begin(1)
		old.CreateTopicWith(old.Admin, topic, 1, -1,
			kmsg.CreateTopicsRequestTopicConfig{Name: "remote.storage.enable", Value: new("true")})
		q := newWorkQueue(old.nodes, "share.retry.backoff.ms=60000")
		q.getStuck()
		old.settle()
		old.refuse("/topics/")
		q.produce("b2 b3")
		q.want("b2 b3")
		old.settle()
		old.refuse("")
		q.work()
		q.want("a1 a2") // after the last snapshot
		q.stop()
		old.die()

		h := old.next()
		h.recover("", true)
		h.begin(1)
		q = &workQueue{nodes: h.nodes}
		q.produce("a3 c1")
		q.work()
		q.want("c1")
		wait.Pass(time.Minute)
		q.want("a1 a2 a3")
	})
}
