//go:build synctests && long

package commands

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/cli"
	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// sortedWords returns the words of a text in order. A consumer mixes partitions in any way.
func sortedWords(text string) string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(text)), " ")
}

func (c *target) consumes(topic, flags, want string) result {
	c.t.Helper()
	r := c.run(append([]string{"consume", topic}, strings.Fields(flags)...)...).want(0)
	if sortedWords(r.out) != want {
		c.t.Fatalf("consume %s prints %q, want %q", flags, r.out, want)
	}
	return r
}

func TestConsumeStarts(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("starts", 3) // the last partition stays empty
		records := append(valuesIn(0, "a b c"), valuesIn(1, "x y")...)
		for i, hours := range []time.Duration{5, 4, 1, 5, 4} {
			records[i].Timestamp = time.Now().Add(-hours * time.Hour)
		}
		c.writeWith(c.writer(topic), records...)
		for flags, want := range map[string]string{
			"-e": "a b c x y", "-e --from latest": "", "-e --from 2": "c", "-e --from 99": "", "-e --from 2h": "c", "-e --from 1m": "",
			"-e --last 1": "c y", "-e --last 9": "a b c x y", "-e -p 1,2": "x y", "-e -p 2": "", "-p 0 -n 2": "a b", "-e -p 1 -n 9": "x y",
			"--until 1": "a x", "--until 0": "", "--until 99": "a b c x y", "--from 1 --until 2": "b y", "--until 2h": "a b x y", "--until 9h": "",
			"--from 270m --until 2h": "b y", "--from 2h --until 1": "", "--last 1 --until 2h": "b y", "--until 2200-01-01": "a b c x y",
		} {
			c.consumes(topic, flags, want)
		}
		c.run("consume", topic, "-p", "3").want(call.NotFound, `no partition 3`)
		c.run("consume", c.name("absent"), "-e").want(call.NotFound, `does not exist`)
		for _, flags := range []string{"--from soon", "-n 0", "--last 0", "--last 1 --from 1", "-g g -p 0",
			"--until soon", "--from 2 --until 1", "--from 1h --until 2h"} {
			c.run(append([]string{"consume", topic}, strings.Fields(flags)...)...).want(call.Usage)
		}
	})
}

func TestConsumeSeveralTopics(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		left, right, group := c.recordsTopic("left", 1), c.recordsTopic("right", 2), " -g "+c.name("both")
		c.writeWith(c.writer(left), valuesIn(0, "a b c")...)
		c.writeWith(c.writer(right), append(valuesIn(0, "x"), valuesIn(1, "y z")...)...)
		for flags, want := range map[string]string{"-e " + left: "a b c x y z", "-n 6": "a b c x y z", "-e --last 1": "c x z", "-e -p 0": "a b c x"} {
			c.consumes(left, right+" "+flags, want)
		}
		c.consumes(left, right+group+" --until 1", "a x y")
		c.consumes(left, right+group+" --until 1", "")
		c.consumes(left, right+group+" -e", "b c z")
		c.run("consume", left, c.name("missing")).want(call.NotFound, `"missing.*" does not exist`)
	})
}

func TestConsumeWaitsForTopicAndPartitions(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		consumer := c.start(user{}, "consume", "later", "--from", "latest", "-n", "2")
		consumer.notes("does not exist. Waiting")
		c.writeWith(c.writer(c.recordsTopic("later", 1)), valuesIn(0, "a")...)
		consumer.shows("a\n")
		if err := admin.New(c.client()).GrowTopic(t.Context(), "later", 2); err != nil {
			t.Fatal(err)
		}
		c.writeWith(c.writer("later"), valuesIn(1, "b")...)
		consumer.wait().prints("a\nb\n")
	})
}

func TestConsumeEndsAfterTransactions(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("transactions", 1)
		begin := func(word string) (end func(kgo.TransactionEndTry)) {
			writer := c.writer(topic, kgo.TransactionalID(c.name("consume-"+word)), kgo.TransactionTimeout(10*time.Minute))
			wait.For(t, writer.BeginTransaction)
			c.writeWith(writer, valuesIn(0, word)...)
			return func(try kgo.TransactionEndTry) {
				if err := writer.EndTransaction(t.Context(), try); err != nil {
					t.Fatal(err)
				}
			}
		}
		asker := kadm.NewClient(c.client())
		awaitStable := func(offset int64) {
			wait.Until(t, "the marker is written", func() bool {
				ends, _ := asker.ListCommittedOffsets(t.Context(), topic)
				return ends[topic][0].Offset == offset
			})
		}
		begin("committed")(kgo.TryCommit)
		awaitStable(2)
		c.consumes(topic, "-e", "committed")

		// The last stable offset then follows an aborted record, whose marker is beyond it.
		endFirst := begin("aborted")
		endSecond := begin("open")
		endFirst(kgo.TryAbort)
		awaitStable(3)
		c.consumes(topic, "-e", "committed").want(0, `open transaction blocks partition 0 at offset 3`)
		c.consumes(topic, "-e --uncommitted", "aborted committed open")

		endSecond(kgo.TryAbort)
		awaitStable(6)
		c.consumes(topic, "-e --last 1", "committed")
		c.consumes(topic, "-e --from 1", "")
		c.consumes(topic, "--until 3", "committed")
	})
}

// The marker of a transaction has the time of the broker, however old its records are.
func TestOnlyPrintableRecordsEndATimeRange(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("backfill", 1)
		writer := c.writer(topic, kgo.TransactionalID(c.name("backfill")))
		records := valuesIn(0, "a aborted b c")
		for i, hours := range []time.Duration{5, 1, 4, 1} {
			records[i].Timestamp = time.Now().Add(-hours * time.Hour)
			wait.For(t, writer.BeginTransaction)
			c.writeWith(writer, records[i])
			if err := writer.EndTransaction(t.Context(), i != 1); err != nil {
				t.Fatal(err)
			}
		}
		c.until([]string{"consume", topic, "-e"}, `\Aa\nb\nc\n\z`)
		for flags, want := range map[string]string{
			"--until 2h": "a b", "--until 30m": "a b c", "--until 2h --last 1": "b", "--until 2h --uncommitted": "a", "--from 3 --until 2h --uncommitted": "b",
		} {
			c.consumes(topic, flags, want)
		}
		group := " -g " + c.name("backfill")
		c.consumes(topic, "--until 2h"+group, "a b")
		c.consumes(topic, "-e"+group, "c")
	})
}

func TestLastRecordsAfterCompaction(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("compacted", 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0")
		c.runAs(pipes("a:1\nb:1\n"+strings.Repeat("c:old\n", 20)+"c:new\n"), "produce", topic, "-K:").want(0)
		wait.Pass(2 * time.Second)
		c.runAs(pipes("d:1\n"), "produce", topic, "-K:").want(0) // begins a segment, so that the first one is compacted
		wait.Pass(time.Minute)
		c.until([]string{"consume", topic, "-e", "-K:", "--last", "3"}, `\Ab:1\nc:new\nd:1\n\z`)
		c.consumes(topic, "-K: --until 10 -g gap", "a:1 b:1")
		c.consumes(topic, "-K: -e -g gap", "c:new d:1")
	})
}

// closingPipe takes some bytes, and then has no reader.
type closingPipe struct{ left int }

func (p *closingPipe) Write(b []byte) (int, error) {
	n := min(len(b), p.left)
	if p.left -= n; n < len(b) {
		return n, &os.PathError{Op: "write", Path: "stdout", Err: syscall.EPIPE}
	}
	return n, nil
}

func TestGroupCommitsWhatWasPrinted(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic, group := c.recordsTopic("grouped", 1), c.name("readers")
		writer := c.writer(topic)
		c.writeWith(writer, valuesIn(0, "a b c d e f")...)
		c.consumes(topic, "-n 2 -g "+group, "a b")
		c.runAs(user{program: func(ctx context.Context, c *call.Call, args []string) int {
			c.Out = &closingPipe{len("c\nd")}
			return cli.Execute(ctx, c, args)
		}}, "consume", topic, "-g", group).want(0, `\A\z`)
		consumer := c.start(user{}, "consume", topic, "-g", group, "--from", "latest")
		consumer.shows("d\ne\nf\n")
		consumer.interrupt()
		consumer.wait().want(0)
		c.consumes(topic, "-e -g "+group, "")

		late := c.name("late")
		c.consumes(topic, "-e --from latest -g "+late, "")
		c.writeWith(writer, valuesIn(0, "g")...)
		c.consumes(topic, "-e --from latest -g "+late, "g")
		c.consumes(topic, "-e -g "+group, "g")
	})
}

func TestMembersEndTogether(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic, group := c.recordsTopic("shared", 4), c.name("pair")
		var records []*kgo.Record
		for p := range int32(4) {
			records = append(records, valuesIn(p, fmt.Sprint(p))...)
		}
		c.writeWith(c.writer(topic), records...)
		first, second := c.start(user{}, "consume", topic, "-e", "-g", group), c.start(user{}, "consume", topic, "-e", "-g", group)
		if got := sortedWords(first.wait().want(0).out + second.wait().want(0).out); got != "0 1 2 3" {
			t.Errorf("the members have printed %q", got)
		}
	})
}

func TestConsumeNoticesAClosedPipeWithoutARecord(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		r.Close()
		c.runAs(user{program: func(ctx context.Context, c *call.Call, args []string) int {
			c.Out = w
			return cli.Execute(ctx, c, args)
		}}, "consume", c.recordsTopic("silent", 1)).want(0, `\A\z`)
	})
}
