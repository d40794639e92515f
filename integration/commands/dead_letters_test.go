//go:build synctests && long

package commands

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// failingGroup is a share group with a source topic of two partitions and a dead letter topic.
type failingGroup struct {
	*target
	group, topic, letters string
	source, forger        *kgo.Client
}

// failingGroup creates the topics, and gives the group offsets at the start of its topic.
func (c *target) failingGroup(copies bool, topicConfigs ...string) *failingGroup {
	c.t.Helper()
	g := &failingGroup{
		target:  c,
		group:   c.name("packers"),
		topic:   c.recordsTopic("orders", 2, topicConfigs...),
		letters: c.recordsTopic("dlq.orders", 1, "errors.deadletterqueue.group.enable=true"),
	}
	g.source, g.forger = c.writer(g.topic), c.writer(g.letters)
	c.run("cluster", "config", "set", "--group", g.group, "share.auto.offset.reset=earliest",
		"errors.deadletterqueue.topic.name="+g.letters,
		fmt.Sprint("errors.deadletterqueue.copy.record.enable=", copies)).want(0)
	g.startAtZero()
	return g
}

func (g *failingGroup) startAtZero() {
	g.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(g.topic, 0, 0, -1)
	offsets.AddOffset(g.topic, 1, 0, -1)
	admin := kadm.NewClient(g.client())
	wait.For(g.t, func() error {
		if _, err := admin.AlterShareGroupOffsets(g.t.Context(), g.group, offsets); err != nil {
			return err
		}
		return g.run("group", "describe", g.group).check(0, `^`+g.topic+` +0 +0 `, `^`+g.topic+` +1 +0 `)
	})
}

// reject runs a consumer that rejects every record, until the dead letter topic has this many letters.
func (g *failingGroup) reject(total int64) {
	g.t.Helper()
	worker := g.client(kgo.ShareGroup(g.group), kgo.ConsumeTopics(g.topic))
	defer worker.Close()
	admin := kadm.NewClient(g.client())
	wait.Until(g.t, "the dead letters are written", func() bool {
		ctx, cancel := context.WithTimeout(g.t.Context(), 100*time.Millisecond)
		defer cancel()
		worker.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckReject) })
		ends, _ := admin.ListEndOffsets(g.t.Context(), g.letters)
		return ends[g.letters][0].Offset >= total
	})
}

// forge writes a dead letter as any user with Write on the topic can. position is TOPIC:PARTITION:OFFSET.
func (g *failingGroup) forge(group, position string, r kgo.Record) {
	g.t.Helper()
	fields := strings.Split(position, ":")
	for i, name := range []string{"topic", "partition", "offset"} {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(fields[i])})
	}
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors.group", Value: []byte(group)})
	g.writeWith(g.forger, &r)
}

func (g *failingGroup) list(args ...string) result {
	g.t.Helper()
	return g.run(append([]string{"group", "dead-letters", g.group}, args...)...)
}

func (g *failingGroup) redrive(args ...string) result {
	g.t.Helper()
	return g.run(append([]string{"group", "redrive", g.group}, args...)...)
}

// wantLog checks the records of a source partition from an offset to the end, each as KEY=VALUE.
func (g *failingGroup) wantLog(partition, from int, want string) {
	g.t.Helper()
	r := g.run("consume", g.topic, "-e", "--uncommitted", "--raw", "-p", fmt.Sprint(partition),
		"--from", fmt.Sprint(from), "-f", "%k=%s ")
	if got := strings.TrimSpace(r.want(0).out); got != want {
		g.t.Fatalf("partition %d has %q from offset %d, want %q", partition, got, from, want)
	}
}

// pairs returns a record in partition 0 for each word KEY=VALUE.
func pairs(words string) (records []*kgo.Record) {
	for word := range strings.FieldsSeq(words) {
		key, value, _ := strings.Cut(word, "=")
		records = append(records, &kgo.Record{Key: []byte(key), Value: []byte(value)})
	}
	return records
}

func TestRedrive(t *testing.T) {
	for _, copies := range []bool{false, true} {
		t.Run(fmt.Sprint("copies=", copies), func(t *testing.T) {
			each(t, func(t *testing.T, c *target) { testRedrive(t, c.failingGroup(copies)) })
		})
	}
}

func testRedrive(t *testing.T, g *failingGroup) {
	g.list().want(0, `\ANo dead letters found`)
	g.writeWith(g.source, pairs("a=1 b=\x1b[2J a=3")...)
	headers := []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}, {Key: "null"}, {Key: "empty", Value: []byte{}}}
	old := time.Now().Add(-time.Hour)
	g.writeWith(g.source,
		&kgo.Record{Partition: 1, Key: []byte{}, Headers: headers, Timestamp: old},
		&kgo.Record{Partition: 1, Value: []byte{}, Timestamp: old},
		&kgo.Record{Partition: 1, Timestamp: old})
	g.reject(6)
	billing, unrelated := g.name("billing"), g.name("unrelated")
	g.commitOffsets(billing, g.topic, 3)
	g.commitOffsets(unrelated, g.letters, 1)

	g.list().want(0, `^`+g.topic+`:0:0 +\S+ \S+ +1 +rejected +- +a +1$`, `:0:1 .* b +\\x1b\[2J$`, `:1:2 `)
	g.list("--key", "a").want(0, `\A.*\n.*:0:0 .*\n.*:0:2 .*\n\z`)
	g.list("--key", "").want(0, `\A.*\n.*:1:0 .*\n\z`)
	g.list("--topic", g.topic+":1", "-n", "2").want(0, `\A.*\n.*:1:1 .*\n.*:1:2 .*\nShowing the newest 2 of 3`)
	g.list("--before", "30m").want(0, `\ANo dead letters found`)
	g.list(g.topic+":0:2", "--json").want(0, `\A\{"topic":"`+g.topic+`","partition":0,"offset":2,"time":"[^"]+",`+
		`"deliveries":1,"reason":"Offset rejected by client.","obstacles":\[\],"dead_letter":\{"topic":"`+g.letters+
		`","partition":0,"offset":\d\},"record":\{.*"key":"a","value":"3","headers":\[\]\}\}\n\z`)

	others := `also receive the records again:\n  ` + billing + ` \(classic, Empty\): ` + g.topic +
		`\nConsumers without a group`
	g.redrive("--all").want(call.Usage, others, `^`+g.topic+` +1 +3 +0 +2$`, `--yes`)
	g.redrive("--all", "--dry-run").want(0, others, `^1 record will arrive after newer records with the same key`)
	g.redrive("--all", "--dry-run", "--json").want(0, `"other_groups":\[\{"name":"`+billing+`"`, `"result":"planned"`)
	g.runAs(types("n\n"), "group", "redrive", g.group, "--all").want(call.Failed, `Resend 6 records\?`)
	g.redrive(g.topic+":0:1", g.topic+":0:9", "-y").want(call.NotFound, `matches `+g.topic+`:0:9$`)
	g.wantLog(0, 3, "")

	g.redrive("--key", "a", "-y").want(0, `\AResent 2 of 2 records`, others)
	g.wantLog(0, 3, "a=1 a=3")
	g.redrive("--since", "30m", "-y", "--json").want(0,
		`"partition":0,"offset":0,"obstacles":\["resent"\],"result":"skipped","new_offset":null`,
		`"partition":0,"offset":1,"obstacles":\[\],"result":"sent","new_offset":5`)
	const marker = `\{"key":"blumfeld.redrive.offset","value":"%d"\}\]\}\n`
	g.run("consume", g.topic, "-e", "-p", "1", "--from", "30m", "--json").want(0, fmt.Sprintf(
		`\A.*"key":"","value":null,"headers":\[\{"key":"trace","value":"7"\},\{"key":"null","value":null\},`+
			`\{"key":"empty","value":""\},`+marker+`.*"key":null,"value":"","headers":\[`+marker+
			`.*"key":null,"value":null,"headers":\[`+marker+`\z`, 0, 1, 2))
	g.redrive("--all", "-y").want(0, `Skipping 6 records \(resent\)`, `Nothing to resend`)
	g.wantLog(0, 6, "")

	// A resent record that fails again has a dead letter of its own.
	g.reject(12)
	g.list("--key", "b").want(0, `:0:1 .* resent +b `, `:0:5 .* - +b `)
	g.redrive("--key", "b", "-y").want(0, `Resent 1 of 1 record`)
	g.run("consume", g.topic, "-e", "-p", "0", "--from", "6", "--json").
		want(0, fmt.Sprintf(`"headers":\[`+marker+`\z`, 5))
	g.redrive(g.topic+":0:0", "--include", "resent", "-y").want(0, `Including 1 record \(resent\)`)
	g.wantLog(0, 7, "a=1")
}

func TestRedriveUsage(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false)
		g.redrive("-y").want(call.Usage, `--all`)
		g.redrive("-y", "--topic", g.topic).want(call.Usage, `--all`)
		g.redrive("-y", "--all", "--key", "a").want(call.Usage, `either`)
		g.redrive("-y", "--since", "").want(call.Usage, `not a time`)
		g.redrive("-y", "--since", "12").want(call.Usage, `not a time`)
		g.redrive("-y", "orders:0").want(call.Usage, `invalid offset`)
		g.redrive("-y", "--all", "--include", "gone").want(call.Usage, `cannot include "gone"`)
		g.redrive("-y", "--all", "--json").want(0, `"other_groups":\[\],"records":\[\]`)
		g.list("--dead-letter-topic", c.name("missing")).want(call.NotFound, `does not exist`)
		c.run("group", "dead-letters", c.name("missing")).want(call.NotFound, `does not exist`)
		c.commitOffsets(c.name("billing"), g.topic, 0)
		c.run("group", "dead-letters", c.name("billing")).want(call.Failed, `only share groups`)
		c.run("cluster", "config", "set", "--group", g.group, "errors.deadletterqueue.topic.name=").want(0)
		wait.For(t, func() error { return g.list().check(call.NotFound, `has no dead-letter topic`) })
	})
}

func TestRedriveDistrustsLetters(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false)
		payments := c.recordsTopic("payments", 1)
		c.writeWith(c.writer(payments), pairs("pay=secret")...)
		g.writeWith(g.source, pairs("a=1 b=2 c=3")...)
		g.forge(g.group, g.topic+":0:1", kgo.Record{})
		g.forge(g.group, g.topic+":0:0", kgo.Record{})
		g.forge(g.group, g.topic+":0:0", kgo.Record{}) // after a failover
		g.forge(g.group, g.topic+":0:0", *pairs("a=1")[0])
		g.forge("another group", g.topic+":0:2", kgo.Record{})
		g.forge(g.group, payments+":0:0", kgo.Record{})
		g.forge(g.group, g.topic+":7:0", *pairs("x=forged")[0])
		g.forge(g.group, g.topic+":0:9223372036854775807", kgo.Record{})
		g.forge(g.group, g.topic+":0:-2", kgo.Record{})

		listed := g.list().want(0, `^`+payments+`:0:0 .* foreign +- +-$`, `:7:0 .* foreign `, `807 .* gone `,
			`malformed dead letters \(1\), such as `+g.letters+`:0:8: invalid offset`)
		if rows := strings.Count(listed.out, "\n") - 1; rows != 5 {
			t.Errorf("got %d letters, want 5:\n%s", rows, listed.out)
		}
		g.redrive("--all", "-y", "--include", "copy-only,unverified").want(call.Failed, `Resent 2 of 2`,
			`Skipping 2 records \(foreign\)`, `did not resend 3 selected records`)
		g.wantLog(0, 3, "a=1 b=2")
		c.consumes(payments, "-e", "secret")
	})
}

func TestRedriveWithoutTheOriginal(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false)
		g.writeWith(g.source, pairs("a=1 b=2 c=3")...)
		g.forge(g.group, g.topic+":0:0", kgo.Record{})
		g.forge(g.group, g.topic+":0:1", *pairs("b=2")[0])
		g.forge(g.group, g.topic+":0:2", *pairs("c=3")[0])
		c.run("topic", "trim", g.topic, "-p", "0", "--before", "2", "-y").want(0)
		g.list("--json").want(0, `"offset":0,.*"obstacles":\["gone"\].*"record":null`, `\["copy-only"\].*"value":"2"`)
		g.list("--key", "a").want(0, `key is unknown, such as `+g.topic+`:0:0`)
		g.redrive("--all", "-y").want(call.Failed, `--include copy-only`)
		g.wantLog(0, 3, "c=3")
		g.redrive("--all", "-y", "--include", "copy-only").want(call.Failed, `Skipping 1 record \(gone\)`)
		g.wantLog(0, 3, "c=3 b=2")

		wait.Pass(time.Second)
		c.run("topic", "delete", g.topic, "-y").want(0)
		c.recordsTopic("orders", 2)
		g.startAtZero()
		c.writeWith(c.writer(g.topic), pairs("x=new y=new")...)
		g.list().want(0, `:0:0 .* unverified +x +new$`, `:0:1 .* copy-only +b +2$`, `:0:2 .* copy-only +c +3$`)
		for range 2 {
			g.redrive("--all", "-y", "--include", "copy-only").want(call.Failed, `Skipping 1 record \(unverified\)`)
			g.wantLog(0, 2, "b=2 c=3")
		}
	})
}

func TestRedriveKeepsNewerValuesOfACompactedTopic(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false, "cleanup.policy=compact,delete")
		g.writeWith(g.source, pairs("deleted=0 a=1 b=2 a=3")...)
		g.forge(g.group, g.topic+":0:0", *pairs("deleted=0")[0])
		g.forge(g.group, g.topic+":0:1", kgo.Record{})
		g.forge(g.group, g.topic+":0:2", kgo.Record{})
		c.run("topic", "trim", g.topic, "-p", "0", "--before", "1", "-y").want(0)
		g.redrive("--all", "-y", "--include", "copy-only").want(call.Failed, `Skipping 2 records \(superseded\)`)
		g.wantLog(0, 4, "b=2")
		g.list().want(0, `:0:0 .* copy-only,superseded `, `:0:1 .* superseded `, `:0:2 .* - +resent +b`)
		g.redrive("--key", "a", "-y", "--include", "superseded").want(0)
		g.wantLog(0, 4, "b=2 a=1")
	})
}

func TestRedriveNoticesAValueWrittenAfterThePlan(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false, "cleanup.policy=compact")
		g.writeWith(g.source, pairs("a=1 b=2")...)
		g.reject(2)
		answer, answering := io.Pipe()
		asking := c.start(user{input: answer, terminal: true}, "group", "redrive", g.group, "--all")
		asking.notes("Resend 2 records?")
		g.writeWith(g.source, pairs("a=newer")...)
		io.WriteString(answering, "y\n")
		asking.wait().want(call.Failed, `Skipping `+g.topic+`:0:0.*superseded`, `Resent 1 of 2`)
		g.wantLog(0, 2, "a=newer b=2")
	})
}

func TestRedriveDistrustsALetterWithoutTheExpectedCopy(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(true)
		g.writeWith(g.source, pairs("pay=100")...)
		g.forge(g.group, g.topic+":0:0", kgo.Record{})
		g.redrive("--all", "-y").want(call.Failed, `Skipping 1 record \(unverified\)`)
		g.wantLog(0, 1, "")
	})
}

func TestRedriveAndTransactions(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		g := c.failingGroup(true)
		writer := c.writer(g.topic, kgo.TransactionalID(c.name("shop")), kgo.TransactionTimeout(10*time.Minute))
		for _, try := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
			wait.For(t, writer.BeginTransaction)
			c.writeWith(writer, pairs(fmt.Sprint("committed=", try))...)
			if err := writer.EndTransaction(t.Context(), try); err != nil {
				t.Fatal(err)
			}
		}
		wait.For(t, writer.BeginTransaction)
		c.writeWith(writer, pairs("open=true")...)
		g.reject(3)
		for range 2 { // the open transaction must not hide the resent record
			g.redrive("--all", "-y").want(call.Failed, `Skipping 2 records \(uncommitted\)`)
			g.wantLog(0, 5, "committed=true")
		}
	})
}

func TestRedriveContinuesAfterAnInvalidRecord(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		g := c.failingGroup(false)
		c.runAs(pipes(`"string"`), "schema", "register", g.topic+"-value", "-", "--format", "avro").want(0)
		for i, value := range []string{`"first"`, "", `"third"`} {
			if value == "" {
				g.writeWith(g.source, pairs("k=no-schema")...)
			} else {
				c.runAs(pipes(value), "produce", g.topic, "-p", "0").want(0)
			}
			g.forge(g.group, fmt.Sprint(g.topic, ":0:", i), kgo.Record{})
		}
		c.run("topic", "alter", g.topic, "confluent.value.schema.validation=true").want(0)
		g.list().want(0, `:0:0 .* "first"$`)
		g.redrive("--all", "-y").want(call.Failed, `Cannot resend `+g.topic+`:0:1: INVALID_RECORD`, `Resent 2 of 3`)
		c.run("consume", g.topic, "-e", "--from", "3").prints("\"first\"\n\"third\"\n")
	})
}

// The records need several chunks, and the redrive stops in the second partition, which has no leader by then.
func TestRedriveResumesAfterAFailure(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		const perPartition = 1100
		g := c.failingGroup(false)
		var words string
		for i := range perPartition {
			words += fmt.Sprint(i, " ")
		}
		g.writeWith(g.source, append(valuesIn(0, words), valuesIn(1, words)...)...)
		g.reject(2 * perPartition)
		var described struct{ Partitions []struct{ Leader int } }
		c.run("topic", "describe", g.topic, "--json").decode(&described)
		victim := described.Partitions[1].Leader - 1

		answer, answering := io.Pipe()
		asking := c.start(user{input: answer, terminal: true}, "group", "redrive", g.group, "--all")
		asking.notes("Resend 2200 records?")
		c.nodes.Kill(victim)
		io.WriteString(answering, "y\n")
		if r := asking.wait(); r.check(r.code, `Resent 1100 of 2200`, `repeat the command`) != nil || r.code == 0 {
			t.Fatalf("exit code %d\n%s%s", r.code, r.out, r.err)
		}
		c.nodes.Start(victim)
		c.until([]string{"group", "redrive", g.group, "--all", "--dry-run"}, `Skipping 1100 records \(resent\)`)
		g.redrive("--all", "-y").want(0, `Resent 1100 of 1100`)
		want := "=" + strings.ReplaceAll(strings.TrimSpace(words), " ", " =")
		g.wantLog(0, perPartition, want)
		g.wantLog(1, perPartition, want)
	})
}

func TestRedrivePermissions(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		g := c.failingGroup(false)
		g.writeWith(g.source, pairs("a=secret")...)
		g.reject(1)
		c.commitOffsets("billing", g.topic, 0)
		c.commitOffsets("hidden", g.topic, 0)
		c.runAs(pipes("apples-and-pears\n"), "user", "create", "alice").want(0)
		login := c.login("alice", "apples-and-pears")
		grant := func(acl string) { c.do("acl add alice " + acl).want(0) }

		grant("describe cluster")
		grant("describe group:packers group:billing topic:orders")
		g.list("--command-config", login).want(call.Denied, `configuration of group packers`)
		grant("describe-configs group:packers")
		g.list("--command-config", login).want(call.Denied, `dlq.orders`)
		grant("read topic:dlq.orders")
		g.list("--command-config", login).want(call.Denied, `:0:0 .* unknown +- +-$`,
			`incomplete: cannot read topic orders`)
		g.redrive("--all", "-y", "--command-config", login).want(call.Denied, `nothing was sent`)
		grant("read topic:orders")
		g.list("--command-config", login).want(0, ` a +secret$`, `assuming that topic orders is compacted`)
		g.redrive("--all", "-y", "--command-config", login).want(call.Denied, `Resent 0 of 1`)
		grant("write topic:orders")
		g.redrive("--all", "-y", "--command-config", login).want(0, `again:\n  billing .*\nConsumers without`)
		g.wantLog(0, 1, "a=secret")
	})
}
