//go:build synctests && long

package commands

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// recordsTopic creates a topic that all brokers know. Each config is KEY=VALUE.
func (c *target) recordsTopic(prefix string, partitions int32, configs ...string) string {
	c.t.Helper()
	topic := admin.NewTopic{Name: c.name(prefix), Partitions: partitions, ReplicationFactor: 1, Configs: map[string]string{}}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		topic.Configs[key] = value
	}
	if _, err := admin.New(c.client()).CreateTopic(c.t.Context(), topic); err != nil {
		c.t.Fatal(err)
	}
	return topic.Name
}

// writer returns a client that writes each record to the partition that the record names.
func (c *target) writer(topic string, more ...kgo.Opt) *kgo.Client {
	return c.client(append(more, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))...)
}

func (c *target) writeWith(writer *kgo.Client, records ...*kgo.Record) {
	c.t.Helper()
	if err := writer.ProduceSync(c.t.Context(), records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
}

// valuesIn returns a record in this partition for each word.
func valuesIn(partition int32, words string) (records []*kgo.Record) {
	for word := range strings.FieldsSeq(words) {
		records = append(records, &kgo.Record{Partition: partition, Value: []byte(word)})
	}
	return records
}

// stored returns the first n records of a topic, sorted by partition.
func (c *target) stored(topic string, n int) (records []*kgo.Record) {
	c.t.Helper()
	reader := c.client(kgo.ConsumeTopics(topic))
	wait.Until(c.t, "the records have arrived", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), 100*time.Millisecond)
		defer cancel()
		records = append(records, reader.PollFetches(ctx).Records()...)
		return len(records) >= n
	})
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) })
	return records
}

// prints ends the test unless the command has succeeded with exactly this standard output.
func (r result) prints(want string) result {
	r.t.Helper()
	if r.want(0).out != want {
		r.t.Fatalf("%q prints %.500q, want %.500q\n%s", r.args, r.out, want, r.err)
	}
	return r
}

// shows waits until the standard output is exactly this text.
func (r *running) shows(want string) {
	r.t.Helper()
	wait.For(r.t, func() error {
		if got := r.out.String(); got != want {
			return fmt.Errorf("%q has printed %q, want %q\n%s", r.args, got, want, r.err.String())
		}
		return nil
	})
}

func (r *running) notes(want string) {
	r.t.Helper()
	wait.Until(r.t, "the command notes: "+want, func() bool { return strings.Contains(r.err.String(), want) })
}

func TestHelloOnANewTopic(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.name("demo")
		c.runAs(pipes("hello\n"), "produce", topic).prints("").want(0, `\ACreated topic demo.* with 1 partition\.\n\z`)
		consumer := c.start(types(""), "consume", topic)
		consumer.shows("hello\n")
		consumer.notes("Waiting for new records")
		c.runAs(types("\x1b[2J\xff\n"), "produce", topic).want(0, `Ctrl-D`, `^Wrote 1 record to `)
		consumer.shows("hello\n" + `\x1b[2J\xff` + "\n")
		consumer.interrupt()
		consumer.wait().want(0)
	})
}

func TestProduceKeepsEveryLine(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("lines", 1, "max.message.bytes=3000000")
		lines := "crlf\r\n\n\x00\xff\x1b\n" + strings.Repeat("x", 1_200_000) + "\nno line feed"
		c.runAs(pipes(lines), "produce", topic).want(0)
		c.run("consume", topic, "--exit").prints(lines + "\n")
	})
}

func TestProduceFlags(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("flags", 7)
		long := strings.Repeat("a:", 100)
		c.runAs(pipes("21:"+long+"\nfoobar:\n"), "produce", topic, "-K", ":", "-H", "h=1,2=3", "--tombstones", "-z", "gzip").want(0)
		c.runAs(pipes("\n"), "produce", topic, "-k", "", "-p", "6").want(0)
		var got []string
		for _, r := range c.stored(topic, 3) {
			got = append(got, fmt.Sprintf("%d %q/%t %q/%t %s", r.Partition, r.Key, r.Key == nil, r.Value, r.Value == nil, r.Headers))
			if len(r.Value) > 0 && r.Attrs.CompressionType() != uint8(kgo.CodecGzip) {
				t.Errorf("the codec is %d", r.Attrs.CompressionType())
			}
		}
		// Java's murmur2 gives -973932308 for "21", and -790332482 for "foobar".
		want := []string{
			fmt.Sprintf(`%d "21"/false %q/false [{h 1,2=3}]`, -973932308&0x7fffffff%7, long),
			fmt.Sprintf(`%d "foobar"/false ""/true [{h 1,2=3}]`, -790332482&0x7fffffff%7),
			`6 ""/false ""/false []`,
		}
		slices.Sort(want)
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		c.run("consume", topic, "-e", "-K", "=").want(0, `^foobar=$`, `^21=a:`)
	})
}

func TestPipeCopiesATopic(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		from, to := c.recordsTopic("original", 2, "retention.ms=-1"), c.recordsTopic("copy", 2, "retention.ms=-1")
		old := time.UnixMilli(1234567)
		c.writeWith(c.writer(from),
			&kgo.Record{Timestamp: old, Key: []byte{0xff, 0}, Value: []byte("two\nlines\u202e")},
			&kgo.Record{Timestamp: old.Add(-time.Second), Key: []byte{}},
			&kgo.Record{Partition: 1, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "a"}, {Key: "a", Value: []byte{}}, {Value: []byte{0x80}}}},
		)
		lines := c.run("consume", from, "--exit", "--json").
			want(0, `"partition":0,"offset":0,"timestamp":1234567,"key":\{"base64":"/wA="\},"value":"two\\nlines\\u202e","headers":\[\]\}$`).out
		c.runAs(pipes(lines), "produce", to, "--json").want(0)
		copies := c.stored(to, 3)
		for i, want := range c.stored(from, 3) {
			content := func(r *kgo.Record) []any { return []any{r.Partition, r.Timestamp, r.Key, r.Value, r.Headers} }
			if !reflect.DeepEqual(content(copies[i]), content(want)) {
				t.Errorf("the copy of %#v is %#v", content(want), content(copies[i]))
			}
		}
		small := c.recordsTopic("small", 1)
		c.runAs(pipes(lines), "produce", small, "--json").want(call.NotFound, `has no partition 1`, `--partition auto`)
		c.runAs(pipes(lines), "produce", small, "--json", "-p", "auto").want(0)
	})
}

func TestProduceNamesTheLineThatFails(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("failing", 1, "max.message.bytes=1000", "cleanup.policy=compact")
		many := strings.Repeat("k:small\n", 300) // more than fits into one batch of this topic
		c.runAs(pipes(many+"k:"+strings.Repeat("x", 1000)+"\nk:never\n"), "produce", topic, "-K:").
			want(call.Failed, `Wrote 300 records`, `line 301: the record is too large`, `max.message.bytes`)
		c.runAs(pipes("k:one\nplain\nk:never\n"), "produce", topic, "-K:").want(call.Failed, `line 2: the key separator ":" is missing`)
		c.runAs(pipes("no key\n"), "produce", topic).want(call.Failed, `line 1 .*INVALID_RECORD`, `needs a key`)
		c.runAs(pipes("text\n"), "produce", topic, "--json").want(call.Failed, `line 1: invalid JSON record`)
		c.run("consume", topic, "-e", "-K:").prints(many + "k:one\n")
		c.runAs(pipes("x\n"), "produce", "a b").want(call.Failed, `INVALID_TOPIC`)
		for _, flags := range []string{"-z zip", "-p -1", "-H h", "-k k -K :", "-K : --json"} {
			c.run(append([]string{"produce", topic}, strings.Fields(flags)...)...).want(call.Usage)
		}
	})
}

func TestProduceWithoutAutomaticTopics(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		began := time.Now()
		c.runAs(pipes("x\n"), "produce", "absent").want(call.NotFound, `blumfeld topic create absent`)
		if took := time.Since(began); took >= call.DefaultTimeout { // in fake time
			t.Errorf("the command has waited for %v", took)
		}
	}, "auto.create.topics.enable=false")
}

func TestRecordsCommandsSurviveAFailover(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		const topic = "replicated"
		c.nodes.CreateTopic(c.nodes.Admin, topic, 1)
		c.nodes.AwaitInSync(c.nodes.Admin, topic)
		in, w := io.Pipe()
		defer w.Close()
		producer, consumer := c.start(user{input: in}, "produce", topic), c.start(user{}, "consume", topic, "-n", "2")
		io.WriteString(w, "before\n")
		consumer.shows("before\n")
		c.nodes.Kill(c.nodes.Leader(topic))
		io.WriteString(w, "after\n")
		w.Close()
		producer.wait().want(0)
		consumer.wait().prints("before\nafter\n")
		c.run("consume", topic, "-e", "--last", "1").prints("after\n")
	})
}

func TestProduceEndsAlthoughItsInputIsOpen(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		topic := c.recordsTopic("open", 1)
		begin := func(n int) (*running, io.Writer) {
			in, w := io.Pipe()
			t.Cleanup(func() { w.Close() })
			producer := c.start(user{input: in}, "produce", topic)
			io.WriteString(w, "first\n")
			c.stored(topic, n)
			return producer, w
		}
		producer, _ := begin(1)
		producer.interrupt()
		producer.wait().want(call.Interrupted, `Wrote 1 record`)

		producer, w := begin(2)
		c.nodes.Kill(0)
		io.WriteString(w, "second\n")
		producer.wait().want(call.Unreachable, `line 2 .*no acknowledgment`)
		c.run("produce", topic).want(call.Unreachable, `cannot connect`)
		c.run("consume", topic).want(call.Unreachable, `cannot connect`)
	})
}
