//go:build synctests && long

package bubble

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/internal/mirror"
)

func wantQueueWarnings(t *testing.T, where string, e mirror.Extras, want ...string) {
	t.Helper()
	var got []string
	for _, n := range e.Warnings {
		if strings.HasPrefix(n.Kind, "queue_") {
			got = append(got, n.Kind)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the %s warns of %v, want %v", where, got, want)
	}
}

// mirrorStuckQueue mirrors a topic whose group is stuck at the source.
func mirrorStuckQueue(t *testing.T, prepare func(source *workQueue), properties ...string) (*mirrorPair, mirror.Plan) {
	p := startMirrorPair(t, 1, 1, append(properties, "share.coordinator.state.topic.num.partitions=1")...)
	p.topic(topic, 1, 0)
	p.topic("other", 1, 0)
	source := newWorkQueue(p.src, longBackoff)
	source.getStuck()
	source.stop()
	prepare(source)
	plan := p.create(mirror.Spec{Topics: mirror.Patterns{"*"}})
	p.awaitCaughtUp(topic)
	p.awaitStatus(func(s mirror.Status) bool { return len(s.Groups) > 0 })
	return p, plan
}

func TestMirrorWarnsOfQueues(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p, plan := mirrorStuckQueue(t, func(*workQueue) {})
		wantQueueWarnings(t, "plan", plan.Extras, "queue_settings", "queue_repeats")
		wantQueueWarnings(t, "status", p.status().Extras, "queue_settings", "queue_repeats")
		p.shell("mirror promote old", call.Usage, `share.ordering="key"`, "delivered again", "nothing was changed")
		if out := p.shell("mirror promote old other", 0); strings.Contains(out, "share group") {
			t.Errorf("a warning about a topic that the group does not read:\n%s", out)
		}

		target := newWorkQueue(p.dst, longBackoff)
		wantQueueWarnings(t, "status with equal settings", p.status().Extras, "queue_repeats")
		p.shell("mirror promote old", 0, "delivered again")
		target.work()
		target.want("a1 a2 b1")
	})
}

func TestForcedPromotionWarnsOfQueues(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p, _ := mirrorStuckQueue(t, func(*workQueue) {})
		p.src.Kill(0)
		wantQueueWarnings(t, "proof", p.promote(true).Extras, "queue_settings", "queue_repeats")
	})
}

func TestPromotionOfQueuesCanBeConfirmed(t *testing.T) {
	for _, confirmation := range []string{"--yes", "< y"} {
		t.Run(confirmation, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				p, _ := mirrorStuckQueue(t, func(*workQueue) {})
				p.shell("mirror promote old "+confirmation, 0, "other queue settings", "Promoted 2 partitions")
			})
		})
	}
}

func TestMirrorOfPlainShareGroupHasNoQueueWarning(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p, plan := mirrorStuckQueue(t, func(q *workQueue) {
			q.Check(q.command("cluster config unset share.ordering share.retry.backoff.ms --group " + queueGroup))
		})
		wantQueueWarnings(t, "plan", plan.Extras)
		wantQueueWarnings(t, "proof", p.promote(false).Extras)
	})
}

func TestMirrorWarnsOfUnreadableQueueSettings(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p, _ := mirrorStuckQueue(t, func(q *workQueue) {
			rule := kadm.NewACLs().Groups(queueGroup).ResourcePatternType(kadm.ACLPatternLiteral).
				Allow("User:ANONYMOUS").Operations(kadm.OpDescribe)
			_, err := kadm.NewClient(q.Admin).CreateACLs(t.Context(), rule)
			q.Check(err)
		}, authorizer, "allow.everyone.if.no.acl.found=true")
		wantQueueWarnings(t, "status", p.status().Extras, "queue_unknown")

		p.faults.answer(func(out kmsg.Response) { // like Apache Kafka, which has no queue settings to hide
			if cluster, ok := out.(*kmsg.DescribeClusterResponse); ok {
				cluster.UnknownTags = kmsg.Tags{}
			}
		})
		wantQueueWarnings(t, "proof", p.promote(false).Extras)
	})
}
