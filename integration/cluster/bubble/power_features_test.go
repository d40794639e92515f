//go:build synctests && long

package bubble

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/integration/internal/powerloss"
	"blumfeld/integration/wait"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/mirror"
	"blumfeld/logstore/vfs"
)

// These tests cut the power of all durable brokers at once, in combination with the features that
// TestPowerLossRandom does not use.

// firstChoice is a source with which IntN returns 0, so that CrashClone keeps no unsynced change. IntN would reject a
// constant 0 forever.
type firstChoice struct{}

func (firstChoice) Uint64() uint64 { return 1 << 32 }

// blackout cuts the power of all nodes at once, drops all unsynced changes, and restarts the nodes.
func (c *nodes) blackout() {
	c.T.Helper()
	for i := range c.node {
		c.end(i, func(disk *vfs.Mem) *vfs.Mem { return disk.CrashClone(rand.New(firstChoice{})) })
	}
	c.StartAll()
}

// A blackout that lost nothing would make the tests that use it pass without any flush.
func TestBlackoutDropsUnsyncedRecords(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startBooted(t, newSingleNode, 1)
		c.writeFourOfTen(0)
		c.blackout()
		if end := c.ends(topic)[0]; end != 4 {
			t.Errorf("the log ends at offset %d, want 4", end)
		}
	})
}

// onDurableClusters runs a test on one durable node and on three. Neither has started. replicas lists all brokers.
func onDurableClusters(t *testing.T, test func(c *nodes, replicas []int32)) {
	t.Parallel()
	for name, replicas := range map[string][]int32{"single": {1}, "cluster": {1, 2, 3}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				test(powerCluster(t, len(replicas), latency, durableProperty), replicas)
			})
		})
	}
}

func (c *nodes) startWithJournal(replicas ...int32) {
	c.T.Helper()
	c.StartAll()
	c.awaitJournalFormat()
	c.CreateTopicOn(c.Admin, topic, replicas)
}

// TestDurableReassignment moves all topics of the workload, including __consumer_offsets, while transactions write to
// them. It cuts the power at a later sync point each time, until the reassignments have completed before the cut.
func TestDurableReassignment(t *testing.T) {
	t.Parallel()
	seed := firstPowerSeed()
	t.Logf("repeat with -seed %d -power.stride %d", seed, *powerStride)
	for _, replicas := range []int{1, 2} {
		t.Run(fmt.Sprint("replicas=", replicas), func(t *testing.T) {
			t.Parallel()
			o := powerloss.Options{
				ReplicationFactor: replicas, SegmentBytes: 1200, TransactionTimeout: 5 * time.Second,
				Producers: []powerloss.Protocol{powerloss.TV1, powerloss.TV2, powerloss.Idempotent},
				Durable:   true, ShareGroup: true,
			}
			for point, inProgress := 0, true; inProgress && !t.Failed(); point += *powerStride {
				runBubble(t, func(t *testing.T) {
					inProgress = cutDuringReassignment(t, o, seed+uint64(point), point)
				})
				if point == 0 && !inProgress {
					t.Error("the reassignments have completed before the first cut")
				}
			}
		})
	}
}

// cutDuringReassignment reports whether a reassignment was still in progress when the power failed.
func cutDuringReassignment(t *testing.T, o powerloss.Options, seed uint64, point int) (inProgress bool) {
	c := powerCluster(t, 3, 2*time.Millisecond, durableProperty)
	s := newPowerSupply(c, o, seed)
	random := rand.New(rand.NewPCG(seed, 0))
	scripts := func() (all []powerloss.Script) {
		for range o.Producers {
			all = append(all, paced(powerloss.RandomScript(random, 10), 5))
		}
		return all
	}
	<-s.workload.Run(scripts()...)
	s.workload.Reassign()
	s.plan(&powerCut{nodes: []int{0, 1, 2}, after: point})
	done := s.workload.Run(scripts()...)
	s.awaitCut(done)
	for topic := range c.image().Topics() {
		inProgress = inProgress || slices.ContainsFunc(topic.Partitions, metadata.PartitionState.Reassigning)
	}
	for i := range c.node {
		s.start(i)
	}
	<-done
	s.awaitReady()
	s.finish()
	return inProgress
}

// The journal of broker 1 still has frames of the deleted log when a new log takes its name.
func TestDurableReassignmentAwayAndBack(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := &archive{nodes: powerCluster(t, 3, latency, durableProperty)}
		c.startWithJournal(1)
		for _, broker := range []int32{2, 1} {
			c.write(3)
			c.Reassign(topic, func() []int32 { return []int32{broker} })
		}
		c.write(3)
		c.blackout()
		c.wantFrom(0)
	})
}

func (c *nodes) enableDeadLetters(group, letters string, replicas []int32) {
	c.T.Helper()
	c.CreateTopicOn(c.Admin, letters, replicas)
	c.AlterConfig(c.Admin, kmsg.ConfigResourceTypeTopic, letters, "errors.deadletterqueue.group.enable", "true")
	c.Check(c.command("cluster config set --group " + group + " share.auto.offset.reset=earliest " +
		"errors.deadletterqueue.copy.record.enable=true errors.deadletterqueue.topic.name=" + letters))
}

// reject expects a new member to receive only one record, rejects it, and returns once the broker has confirmed that.
func (c *nodes) reject(group, value string) (member *kgo.Client) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Limit)
	defer cancel()
	var ackErr error
	member = c.Client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { ackErr = results.Error() }))
	records := member.PollFetches(ctx).Records()
	if len(records) != 1 || string(records[0].Value) != value {
		c.T.Fatalf("the member receives %d records, want only %q", len(records), value)
	}
	records[0].Ack(kgo.AckReject)
	c.Check(member.FlushAcks(ctx))
	c.Check(ackErr)
	return member
}

// A rejection is acknowledged before its dead-letter record is written, so the next leader may have to write it. Once
// the start offset of the group has passed the record, no leader writes it again.
func TestDurableDeadLetters(t *testing.T) {
	onDurableClusters(t, func(c *nodes, replicas []int32) {
		const group, letters = "rejecters", "dlq.rejecters"
		p := &mirrorPair{t: c.T}
		c.startWithJournal(replicas...)
		c.enableDeadLetters(group, letters, slices.Concat(replicas[1:], replicas[:1])) // with another leader
		values := []string{"pending", "archived", "archived-again"}
		for offset, value := range values {
			c.Produce(c.Admin, topic, value)
			member := c.reject(group, value)
			if value != "pending" {
				wait.True(c.T, func() bool { return p.shareStart(c, group, topic, 0) > int64(offset) })
			}
			c.blackout()
			member.Close()
		}
		c.Leader(letters) // waits for the election
		got := strings.Fields(p.valuesAt(c, letters, int(c.ends(letters)[0])))
		for _, value := range values { // duplicates are allowed
			if !slices.Contains(got, value) {
				c.T.Errorf("the dead-letter records are %q, without %q", got, value)
			}
		}
	})
}

// A coordinator flushes a deletion even without --durable, but its followers do not. In a cluster, a follower therefore
// takes over before the power fails, and its commit in a newer leader epoch makes its log the one to be elected.
func TestDurableOffsetDeletion(t *testing.T) {
	t.Parallel()
	const group = "deleted"
	for name, remove := range map[string]func(context.Context, *kadm.Client) error{
		"offsets": func(ctx context.Context, admin *kadm.Client) error {
			out, err := admin.DeleteOffsets(ctx, group, kadm.TopicsSet{topic: {0: {}}})
			return errors.Join(err, out[topic][0])
		},
		"group": func(ctx context.Context, admin *kadm.Client) error {
			_, err := admin.DeleteGroup(ctx, group)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			onDurableClusters(t, func(c *nodes, replicas []int32) {
				p := &mirrorPair{t: c.T, dst: c}
				c.startWithJournal(replicas...)
				kept := int64(7)
				p.commitAt(c, group, topic, 3)
				p.commitAt(c, "kept", topic, kept)
				for i := range c.node {
					c.writeBack(i, metadata.ConsumerOffsetsTopic)
				}
				coordinator := c.Coordinator(c.Admin, group)
				c.Check(remove(c.T.Context(), kadm.NewClient(c.Admin)))
				if len(replicas) > 1 {
					c.Kill(int(coordinator) - 1)
					kept++
					p.commitAt(c, "kept", topic, kept)
				}
				c.blackout()
				for group, want := range map[string]int64{group: -1, "kept": kept} {
					if got := p.offsetHere(group, topic); got != want {
						c.T.Errorf("group %s has the offset %d, want %d", group, got, want)
					}
				}
			})
		})
	}
}

// Local retention deletes segments that the journal still has frames of, and the last records are not uploaded.
func TestDurableTieredTopic(t *testing.T) {
	onDurableClusters(t, func(n *nodes, replicas []int32) {
		c := newArchive(n).start("local.retention.bytes=1", replicas...)
		c.awaitJournalFormat()
		c.write(20)
		c.awaitOffsets(0, 18, 19)
		c.store.Before(buckettest.Fail(errStoreDown))
		c.write(3)
		c.blackout()
		c.store.Before(nil)
		c.wantFrom(0)

		c.alter("local.retention.ms=1000")
		c.awaitRemote()
		c.blackout()
		c.write(3)
		c.blackout()
		c.wantFrom(0)
	})
}

// The source is unreachable after the power loss, so the destination cannot mirror anything again.
func TestDurableMirrorDestination(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"single": 1, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				p := newMirrorPair(t, 1, size)
				for i := range size {
					p.dst.setDurable(i, true)
				}
				p.start()
				p.dst.awaitJournalFormat()
				p.topic(topic, 1, 5)
				p.create(mirror.Spec{Topics: mirror.Patterns{topic}})
				p.awaitCaughtUp(topic)
				p.write(p.src, topic, 1, 5)
				p.commitAt(p.src, "app", topic, 7)
				p.awaitOffset("app", topic, 7)
				p.write(p.src, topic, 1, 5)
				seen := p.valuesAt(p.dst, topic, 15)
				heal := p.cut()
				p.dst.blackout()
				if got := p.valuesAt(p.dst, topic, 15); got != seen {
					t.Errorf("the mirrored records are %s, want %s", got, seen)
				}
				if got := p.offsetHere("app", topic); got != 7 {
					t.Errorf("the mirrored offset is %d, want 7", got)
				}

				heal()
				p.write(p.src, topic, 1, 5)
				p.promote(false)
				p.dst.Produce(p.dst.Client(), topic, "promoted")
				p.dst.blackout()
				want := p.valuesAt(p.src, topic, 20) + " promoted"
				if got := p.valuesAt(p.dst, topic, 21); got != want {
					t.Errorf("after the promotion, the records are %s, want %s", got, want)
				}
			})
		})
	}
}
