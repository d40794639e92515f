//go:build history

package promises

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// withTier gives all nodes one folder as their tier.
func withTier(t *testing.T, options []process.Options) []process.Options {
	args := append(process.Overrides("blumfeld.tier.upload.ms=1000", "remote.log.manager.task.interval.ms=100",
		"log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"), "--tier", "file://"+t.TempDir())
	for i := range options {
		options[i].Args = slices.Concat(options[i].Args, args)
	}
	return options
}

// archive is what format 5 has added: a tiered topic, and a mirror with a topic and the offset of a group. The value of each record is its offset.
type archive struct {
	*nodes
	source *nodes
	rounds int // each has added a record to both topics
}

const tieredTopic, copiedTopic, copiedGroup = "archive", "copied", "reader"

// startArchive needs nodes withTier.
func startArchive(n *nodes) *archive {
	a := &archive{nodes: n, source: startNodes(n.t, singleNode(n.t, commits["released"].binary))}
	a.createTopic(a.client(), tieredTopic, 1, "remote.storage.enable", "true", "segment.ms", "1", "local.retention.ms", "1")
	a.source.run("", "topic create "+copiedTopic)
	a.run("", "mirror create main "+copiedTopic+" --yes --from "+a.source.addrs[0])
	a.grow()
	a.grow()
	return a
}

// grow adds a record to both topics. It returns when the mirror has copied its record, and the bucket has the earlier ones of the other topic.
// These must also have left the disk, except during an update: then a leader can wait for the old nodes.
func (a *archive) grow() {
	a.t.Helper()
	a.append(a.nodes, tieredTopic)
	a.append(a.source, copiedTopic)
	a.rounds++
	field := "local_start_offset"
	if slices.ContainsFunc(a.Options, func(o process.Options) bool { return o.Binary != a.Options[0].Binary }) {
		field = "remote_end_offset"
	}
	wait.For(a.t, func() error {
		out, err := a.command(limited(a.t), commits["released"].binary, 0, "", "topic describe "+tieredTopic)
		if offset, _ := strconv.Atoi(matches(`"(\w+)":(\d+)`, out)[field]); err == nil && offset < a.rounds-1 {
			err = fmt.Errorf("%s is below %d: %s", field, a.rounds-1, out)
		}
		return err
	})
	a.wantRecords(tieredTopic, a.rounds)
	a.wantRecords(copiedTopic, a.rounds)
}

func (a *archive) append(to *nodes, topic string) {
	cl := to.client()
	defer cl.Close()
	check(a.t, cl.ProduceSync(limited(a.t), &kgo.Record{Topic: topic, Value: fmt.Append(nil, a.rounds)}).FirstErr())
}

func (n *nodes) wantRecords(topic string, count int) {
	n.t.Helper()
	cl := n.client(kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	for ctx, next := limited(n.t), 0; next < count; {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			n.t.Fatalf("only %d of the %d records of the topic %s can be read", next, count, topic)
		}
		for _, r := range fetches.Records() {
			if r.Offset != int64(next) || string(r.Value) != strconv.Itoa(next) {
				n.t.Fatalf("the topic %s has the record %s at offset %d, in place of record %d", topic, r.Value, r.Offset, next)
			}
			next++
		}
	}
}

// promote ends the mirror with today's command. The group must have its offset, and the topic must take writes.
func (a *archive) promote() {
	a.source.run("", "group reset "+copiedGroup+" --create --to latest --yes --topic "+copiedTopic)
	must(a.command(limited(a.t), today.binary, 0, "", "mirror promote main --yes"))(a.t)
	offsets := must(kadm.NewClient(a.client()).FetchOffsets(limited(a.t), copiedGroup))(a.t)
	if got, _ := offsets.Lookup(copiedTopic, 0); got.At != int64(a.rounds) {
		a.t.Errorf("the copied group has the offset %d, want %d", got.At, a.rounds)
	}
	a.append(a.nodes, copiedTopic)
	a.wantRecords(copiedTopic, a.rounds+1)
}

// wantArchiveKept kills the old program. Today's must go on with the uploads and the copy, and so must the old one if it can come back.
func wantArchiveKept(t *testing.T, old version) {
	a := startArchive(startNodes(t, withTier(t, singleNode(t, old.binary))))
	a.crash()
	a.grow()
	if !old.raised() {
		check(t, a.Kill(0))
		a.Options[0].Binary = old.binary
		check(t, a.Start(t.Context(), 0))
		a.grow()
	}
	a.crash()
	a.grow()
	a.promote()
}

// wantBucketKept destroys the disk of the old program. Today's must bring the cluster back from the bucket.
func wantBucketKept(t *testing.T, old version) {
	a := startArchive(startNodes(t, withTier(t, singleNode(t, old.binary))))
	recoverInto := func(binary, dir string, more ...string) (string, error) {
		o := a.Options[0]
		o.Dir = dir
		out, err := exec.CommandContext(limited(t), binary, slices.Concat([]string{"recover"}, more, o.Flags())...).CombinedOutput()
		return string(out), err
	}
	wait.For(t, func() error { // without --take-over, it only reads
		out, err := recoverInto(old.binary, t.TempDir())
		if err != nil || !strings.Contains(out, tieredTopic) {
			return fmt.Errorf("the bucket lacks a snapshot: %v: %s", err, out)
		}
		return nil
	})
	check(t, a.Kill(0))
	check(t, os.RemoveAll(a.Options[0].Dir))
	if out, err := recoverInto(today.binary, a.Options[0].Dir, "--take-over"); err != nil {
		t.Fatalf("recover: %v\n%s", err, out)
	}
	a.Options[0].Binary = today.binary
	check(t, a.Start(t.Context(), 0))
	a.wantRecords(tieredTopic, a.rounds-1) // the upload of the last one may have been due
}
