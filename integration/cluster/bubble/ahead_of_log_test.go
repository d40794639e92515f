//go:build synctests && long

package bubble

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/broker"
	"blumfeld/controller/metadata"
	"blumfeld/integration/cluster"
	"blumfeld/integration/wait"
	"blumfeld/internal/mirror"
	"blumfeld/internal/status"
	"blumfeld/internal/status/survey"
	"blumfeld/logstore/vfs"
)

// These tests cut the power while other state is ahead of an unflushed log.

// startBooted starts nodes that know their boot ids, and creates the topic with one partition.
func startBooted(t *testing.T, build func(*testing.T, ...string) *nodes, replicas ...int32) *nodes {
	c := build(t, "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1")
	for i := range c.node {
		c.newBootID(i)
	}
	c.StartAll()
	c.CreateTopicOn(c.Admin, topic, replicas)
	return c
}

func (c *nodes) newBootID(i int) {
	id := fmt.Sprint(c.Random.Uint64())
	c.node[i].adjust = func(config *broker.Config) { config.BootID = id }
}

// writeBack does what the kernel can do at any time: it writes the files of a topic's first partition to the disk.
func (c *nodes) writeBack(i int, topic string) { c.writeBackPartition(i, topic, 0) }

func (c *nodes) writeBackPartition(i int, topic string, partition int) {
	disk, dir := c.node[i].disk, path.Join(dataDir, fmt.Sprint(topic, "-", partition))
	entries, err := disk.ReadDir(dir)
	c.Check(err)
	for _, e := range entries {
		f, err := disk.Open(path.Join(dir, e.Name))
		c.Check(err)
		c.Check(f.Sync())
		c.Check(f.Close())
	}
	c.Check(disk.SyncDir(dir))
	c.Check(disk.SyncDir(dataDir))
}

// loseUnflushed cuts the power of a node and restarts it.
func (c *nodes) loseUnflushed(i int, topic string) {
	c.cutKeepingLeast(i, topic)
	c.newBootID(i)
	c.Start(i)
}

// cutKeepingLeast cuts the power of a node. Of many possible outcomes it takes the one with the least of a topic.
func (c *nodes) cutKeepingLeast(i int, topic string) {
	c.end(i, func(disk *vfs.Mem) *vfs.Mem {
		outcomes := make([]*vfs.Mem, 64)
		for n := range outcomes {
			outcomes[n] = disk.CrashClone(c.Random)
		}
		return slices.MinFunc(outcomes, func(a, b *vfs.Mem) int { return logBytes(a, topic) - logBytes(b, topic) })
	})
}

func logBytes(disk *vfs.Mem, topic string) (total int) {
	dirs, _ := disk.ReadDir(dataDir)
	for _, dir := range dirs {
		files, _ := disk.ReadDir(path.Join(dataDir, dir.Name))
		for _, file := range files {
			if strings.HasPrefix(dir.Name, topic+"-") && strings.HasSuffix(file.Name, ".log") {
				data, _ := vfs.ReadFile(disk, path.Join(dataDir, dir.Name, file.Name), 1<<20)
				total += len(data)
			}
		}
	}
	return total
}

// writeFourOfTen writes ten records, of which a node has the first four on its disk.
func (c *nodes) writeFourOfTen(i int) {
	c.writeEach(1, 4)
	c.writeBack(i, topic)
	c.writeEach(1, 6)
}

// wantPolled checks the next offsets of a consumer, and closes it.
func (c *nodes) wantPolled(cl *kgo.Client, from, to int64) {
	c.T.Helper()
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	for next := from; next < to; c.Check(ctx.Err()) {
		for _, r := range cl.PollFetches(ctx).Records() {
			if r.Offset != next {
				c.T.Fatalf("offset %d, want %d", r.Offset, next)
			}
			r.Ack(kgo.AckAccept)
			next++
		}
	}
}

func (c *nodes) commitWithoutEpoch(group string, offset int64) {
	c.Coordinator(c.Admin, group)
	wait.For(c.T, func() error { return cluster.CommitOffset(c.Broker(0), group, offset) })
}

func (c *nodes) wantStableOffset(group string, want int64) {
	c.T.Helper()
	var got int64
	wait.For(c.T, func() (err error) {
		got, err = cluster.FetchOffset(c.Broker(0), group)
		return err
	})
	if got != want {
		c.T.Errorf("group %s has the offset %d, want %d", group, got, want)
	}
}

func TestShareGroupAheadOfLog(t *testing.T) {
	for name, build := range map[string]func(*testing.T, ...string) *nodes{"alone": newSingleNode, "cluster": newNodes} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := startBooted(t, build, 1)
				member := func(group string) *kgo.Client { return c.Client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic)) }
				c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeGroupConfig, "read", "share.auto.offset.reset", "earliest")
				c.writeFourOfTen(0)
				c.wantPolled(member("read"), 0, 10)
				(&mirrorPair{t: t}).setShareStart(c, "reset", topic, 10)
				c.writeBack(0, metadata.ShareGroupStateTopic)
				c.loseUnflushed(0, topic) // in the cluster, another broker is the share coordinator now
				c.writeEach(1, 3)
				c.wantPolled(member("read"), 4, 7)
				c.Kill(0)
				c.Start(0)
				c.writeEach(1, 5)
				c.wantPolled(member("read"), 7, 12)
				c.wantPolled(member("reset"), 4, 12)
			})
		})
	}
}

func TestCommittedOffsetAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		c.writeFourOfTen(0)
		c.commitWithoutEpoch("behind", 3)
		c.commitWithoutEpoch("ahead", 10)
		c.writeBack(0, metadata.ConsumerOffsetsTopic)
		c.loseUnflushed(0, topic)
		c.writeEach(1, 8)
		c.writeBack(0, topic)
		c.loseUnflushed(0, metadata.ConsumerOffsetsTopic)
		c.wantStableOffset("behind", 3)
		c.wantStableOffset("ahead", 4)

		c.commitWithoutEpoch("ahead", 99)
		c.Kill(0)
		c.Start(0)
		c.wantStableOffset("ahead", 99)
	})
}

// startAheadOfLog restarts a single node after a power loss, on a faulty disk. Its groups are at 10, and its log at 4.
func startAheadOfLog(t *testing.T, fault func(*node, vfs.Op) error, groups ...string) *nodes {
	c := startBooted(t, newSingleNode, 1)
	c.writeFourOfTen(0)
	for _, group := range groups {
		c.commitWithoutEpoch(group, 10)
	}
	c.writeBack(0, metadata.ConsumerOffsetsTopic)
	c.cutKeepingLeast(0, topic)
	c.newBootID(0)
	n := c.node[0]
	n.inject = func(op vfs.Op) error {
		if n.ready.Load() {
			return nil
		}
		return fault(n, op)
	}
	c.launch(0)
	wait.Until(t, "the start is over", func() bool { return n.ready.Load() || n.hasEnded() })
	n.inject = nil
	return c
}

func writesOffsets(op vfs.Op) bool {
	inTopic := strings.Contains(op.Path, metadata.ConsumerOffsetsTopic)
	return op.Kind == vfs.OpWrite && inTopic && strings.HasSuffix(op.Path, ".log")
}

func TestFailedRewindIsRepeated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startAheadOfLog(t, func(_ *node, op vfs.Op) error {
			if writesOffsets(op) {
				return syscall.ENOSPC
			}
			return nil
		}, "idle", "active")
		c.wantStableOffset("idle", 10)
		c.commitWithoutEpoch("active", 10)
		c.writeEach(1, 8)
		c.Stop(0)
		c.Start(0)
		c.wantStableOffset("idle", 4)
		c.wantStableOffset("active", 10)
		c.Stop(0)
		c.Start(0)
		c.wantRestartNote()
	})
}

func TestInterruptedRewindOnFullDiskIsRepeated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startAheadOfLog(t, func(n *node, op vfs.Op) error {
			if writesOffsets(op) {
				n.cancel()
				return syscall.ENOSPC
			}
			if op.Kind == vfs.OpWrite && strings.Contains(op.Path, "broker.rewind") {
				return syscall.ENOSPC
			}
			return nil
		}, "g")
		c.Start(0)
		c.wantStableOffset("g", 4)
	})
}

func TestPendingOffsetAheadOfLog(t *testing.T) {
	for commit, want := range map[bool]int64{true: 4, false: 2} {
		t.Run(fmt.Sprint("commit=", commit), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := startBooted(t, newSingleNode, 1)
				c.writeFourOfTen(0)
				c.commitWithoutEpoch("g", 2)
				cl := c.Client(kgo.TransactionalID("x"))
				id, epoch, err := cl.ProducerID(t.Context())
				c.Check(err)
				t0, _ := c.image().Topic(topic)
				offsets := kmsg.NewPtrTxnOffsetCommitRequest()
				offsets.TransactionalID, offsets.Group, offsets.ProducerID, offsets.ProducerEpoch = "x", "g", id, epoch
				offsets.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
					Topic: topic, TopicID: t0.ID,
					Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 10, LeaderEpoch: -1}},
				}}
				_, err = offsets.RequestWith(t.Context(), cl)
				c.Check(err)
				c.writeBack(0, metadata.ConsumerOffsetsTopic)
				c.loseUnflushed(0, topic)
				end := &kmsg.EndTxnRequest{TransactionalID: "x", ProducerID: id, ProducerEpoch: epoch, Commit: commit}
				_, err = end.RequestWith(t.Context(), cl)
				c.Check(err)
				c.wantStableOffset("g", want)
			})
		})
	}
}

// In a cluster, the committed leader epoch lets the consumer find the loss (KIP-320).
func TestCommittedEpochAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newNodes, 1)
		c.writeFourOfTen(0)
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 10, 0)
		c.Check(kadm.NewClient(c.Admin).CommitAllOffsets(t.Context(), "g", offsets))
		c.loseUnflushed(0, topic)
		c.writeEach(1, 8)
		c.wantPolled(c.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic)), 4, 12)
	})
}

func TestDeletionAheadOfOffsetLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		c.writeEach(1, 4)
		c.commitWithoutEpoch("deleted", 4)
		c.commitWithoutEpoch("kept", 4)
		c.writeBack(0, metadata.ConsumerOffsetsTopic)
		_, err := kadm.NewClient(c.Admin).DeleteGroup(t.Context(), "deleted")
		c.Check(err)
		c.loseUnflushed(0, metadata.ConsumerOffsetsTopic)
		c.wantStableOffset("deleted", -1)

		_, err = kadm.NewClient(c.Client()).DeleteTopic(t.Context(), topic)
		c.Check(err)
		c.CreateTopicOn(c.Client(), topic, []int32{1})
		c.loseUnflushed(0, metadata.ConsumerOffsetsTopic)
		c.wantStableOffset("kept", -1)
	})
}

func TestIdempotentProducerAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		cl := c.Client()
		c.Produce(cl, topic, "kept")
		c.writeBack(0, topic)
		c.Produce(cl, topic, "lost")
		c.loseUnflushed(0, topic)
		c.Produce(cl, topic, "kept")
		c.Produce(c.Client(), topic, "kept") // with a reused producer id it would be fenced or a duplicate
		c.CheckValues("kept", 3)
	})
}

func TestSchemaIDAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		first := c.register(0, "a", 1)
		c.loseUnflushed(0, metadata.SchemasTopic)
		if next := c.register(0, "b", 2); next.ID <= first.ID {
			t.Errorf("the id %d follows %d", next.ID, first.ID)
		}
		var got schemaEntry
		if code := c.askRegistry(0, http.MethodGet, "/subjects/a/versions/1", nil, &got); got.ID != first.ID {
			t.Errorf("the first schema is %+v with the status %d, want the id %d", got, code, first.ID)
		}
	})
}

func TestLogStartAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		c.writeEach(1, 4)
		c.Check(c.deleteBefore(1, 1)) // only the first deletion flushes
		c.writeEach(1, 6)
		c.Check(c.deleteBefore(1, 7))
		c.loseUnflushed(0, topic)
		c.Produce(c.Client(), topic, "new")
		c.wantLogStart(7)
		c.CheckValues("new", 1)
	})
}

func TestTierAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := singleArchive(t, "")
		c.write(5)
		c.awaitOffsets(0, 0, 4)
		c.cutKeepingLeast(0, topic)
		if n := logBytes(c.node[0].disk, topic); n > 0 {
			t.Fatalf("the log has kept %d bytes, so the tier is not ahead", n)
		}
		c.Start(0)
		c.write(5)
		c.wantFrom(0)
	})
}

func TestMirrorAheadOfLog(t *testing.T) {
	for _, lost := range []string{topic, metadata.ConsumerOffsetsTopic} {
		t.Run(lost, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				p := startMirrorPair(t, 1, 1)
				p.topic(topic, 1, 10)
				p.commitAt(p.src, "g", topic, 7)
				p.create(mirror.Spec{})
				p.awaitCaughtUp(topic)
				p.dst.loseUnflushed(0, lost)
				p.awaitCaughtUp(topic)
				p.awaitOffset("g", topic, 7)
				p.promote(false)
				p.dst.loseUnflushed(0, lost)
				p.dst.wantStableOffset("g", 7)
				p.dst.wantPolled(p.dst.Client(kgo.ConsumeTopics(topic)), 0, 10)
			})
		})
	}
}

func TestForcedPromotionAheadOfLog(t *testing.T) {
	t.Run("source is unreachable", func(t *testing.T) {
		forcePromotionAheadOfLog(t, func(p *mirrorPair) { p.cut() })
	})
	t.Run("source has the group too", func(t *testing.T) {
		forcePromotionAheadOfLog(t, func(p *mirrorPair) {
			p.commitAt(p.src, "ahead", topic, 2)
			p.pause(true)
		})
	})
}

func forcePromotionAheadOfLog(t *testing.T, stopCopying func(*mirrorPair)) {
	inBubble(t, func(t *testing.T) {
		p := startMirrorPair(t, 1, 1)
		p.topic(topic, 1, 4)
		p.create(mirror.Spec{})
		p.awaitCaughtUp(topic)
		p.dst.writeBack(0, topic)
		p.write(p.src, topic, 1, 6)
		p.awaitCaughtUp(topic)
		p.dst.commitWithoutEpoch("ahead", 10)
		p.dst.commitWithoutEpoch("behind", 3)
		offsets, _ := p.dst.image().Topic(metadata.ConsumerOffsetsTopic)
		for partition := range offsets.Partitions {
			p.dst.writeBackPartition(0, offsets.Name, partition)
		}
		stopCopying(p)
		p.dst.loseUnflushed(0, topic)
		p.dst.wantStableOffset("ahead", 10)
		p.promote(true)
		p.dst.wantStableOffset("ahead", 4)
		p.dst.wantStableOffset("behind", 3)
	})
}

func TestForcedPromotionFlushesOffsets(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := startMirrorPair(t, 1, 1)
		p.topic(topic, 1, 10)
		p.commitAt(p.src, "g", topic, 7)
		p.create(mirror.Spec{})
		p.awaitOffset("g", topic, 7)
		p.promote(true)
		p.dst.loseUnflushed(0, metadata.ConsumerOffsetsTopic)
		p.dst.wantStableOffset("g", 7)
	})
}

func TestReassignmentAheadOfLog(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newNodes, 1)
		c.writeEach(1, 10)
		c.Reassign(topic, func() []int32 { return []int32{2} })
		c.loseUnflushed(1, topic)
		c.CheckValues("v", 10)
	})
}

// healthyVerdict waits until the cluster is healthy, and returns its status.
func (c *nodes) healthyVerdict() (v status.Verdict) {
	c.T.Helper()
	wait.Until(c.T, "the cluster is healthy", func() bool {
		a := admin.New(c.Admin)
		h, err := a.QuickHealth(c.T.Context())
		if err != nil {
			return false
		}
		v = status.Evaluate(survey.Complete(c.T.Context(), a, h, c.Dial), time.Now())
		return len(v.Problems) == 0
	})
	return v
}

// wantRestartNote waits until the cluster is healthy, and checks the subjects of the note.
func (c *nodes) wantRestartNote(want ...string) {
	c.T.Helper()
	var got []string
	for _, note := range c.healthyVerdict().Notes {
		if note.Kind == "unclean_machine_restart" {
			got = append(got, note.Subjects...)
			if advised := strings.Contains(note.Remedy, "group reset"); advised != (len(c.node) > 1) {
				c.T.Errorf("the note must advise a reset exactly if offsets are not rewound: %v", note)
			}
			durable := slices.Contains(c.node[0].properties, durableProperty)
			if advised := strings.Contains(note.Remedy, "--durable"); advised == durable {
				c.T.Errorf("the note must advise --durable exactly if the broker lacks it: %v", note)
			}
		}
	}
	if !slices.Equal(got, want) {
		c.T.Errorf("the note names %q, want %q", got, want)
	}
}

func TestStatusNotesUncleanMachineRestart(t *testing.T) {
	for name, build := range map[string]func(*testing.T, ...string) *nodes{"alone": newSingleNode, "cluster": newNodes} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := startBooted(t, build, 1)
				c.CreateTopicOn(c.Admin, "flushed", []int32{1})
				c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeTopic, "flushed", "flush.messages", "1")
				if len(c.node) > 1 {
					c.CreateTopicOn(c.Admin, "copied", []int32{1, 2, 3})
				}
				c.writeEach(1, 1)
				c.loseUnflushed(0, topic)
				c.wantRestartNote(topic + "-0 on broker 1")
				c.Kill(0)
				c.Start(0)
				c.wantRestartNote()
				c.Stop(0)
				c.newBootID(0)
				c.Start(0)
				c.wantRestartNote()
			})
		})
	}
}

func TestNoteOfMachineRestartExpires(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		c.cutKeepingLeast(0, topic)
		var passed atomic.Int64
		c.node[0].adjust = func(config *broker.Config) {
			config.BootID = "next"
			config.Now = func() time.Time { return time.Now().Add(time.Duration(passed.Load())) }
		}
		c.Start(0)
		passed.Store(int64(23 * time.Hour))
		c.wantRestartNote(topic + "-0 on broker 1")
		passed.Store(int64(24 * time.Hour))
		c.wantRestartNote()
	})
}
