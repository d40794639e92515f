//go:build synctests && long

package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
	"blumfeld/internal/doctor"
	"blumfeld/internal/doctor/examine"
)

// diagnoses checks all findings, sorted, like "!problem advice".
func (c *target) diagnoses(want string, flags ...string) result {
	c.t.Helper()
	r := c.run(append([]string{"doctor", "--json"}, flags...)...)
	var d struct{ Problems, Advice []struct{ Kind string } }
	if err := json.Unmarshal([]byte(r.out), &d); err != nil {
		c.t.Fatal(err, r)
	}
	var kinds []string
	var code call.Code
	for _, f := range d.Problems {
		kinds, code = append(kinds, "!"+f.Kind), call.Unwell
	}
	for _, f := range d.Advice {
		kinds = append(kinds, f.Kind)
	}
	if slices.Sort(kinds); strings.Join(kinds, " ") != want {
		c.t.Fatalf("found %v, want %s:\n%s", kinds, want, r.out)
	}
	return r.want(code)
}

// polling returns a consumer that polls until it is closed.
func (c *target) polling(id, topic string, more ...kgo.Opt) *kgo.Client {
	client := c.client(append(more, kgo.ClientID(id), kgo.ConsumeTopics(topic), kgo.MetadataMinAge(time.Second))...)
	go func() {
		for !client.PollFetches(context.Background()).IsClientClosed() {
		}
	}()
	return client
}

func TestDoctorOnConsumers(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		for _, topic := range []string{"orders", "invoices", "old"} {
			c.writeWith(c.writer(c.recordsTopic(topic, 1)), valuesIn(0, "a b c d")...)
		}
		c.recordsTopic("invoice", 1)
		c.commitOffsets("archive", "old", 0)
		var trim kadm.Offsets
		trim.AddOffset("old", 0, 3, -1)
		_, err := kadm.NewClient(c.client()).DeleteRecords(t.Context(), trim)
		c.nodes.Check(err)
		c.polling("healthy", "orders", kgo.ConsumerGroup("shipping"))
		stuck := c.polling("forgetful", "orders", kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit())
		wrong := []*kgo.Client{
			c.polling("spare", "orders", kgo.ConsumerGroup("shipping")),
			c.polling("<b>\x1b[2J", "ordres", kgo.ConsumerGroup("typo")),
			c.polling("singular", "invoice"),
			c.polling("late", "orders", kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())),
		}
		wait.Pass(3 * time.Second)
		c.diagnoses("overtaken_offsets")
		wait.Pass(27 * time.Second)
		c.diagnoses("!missing_topic !unwritten_topic idle_consumer overtaken_offsets started_at_end stuck_consumer")
		c.run("doctor").want(call.Unwell, `Did you mean "orders"`, `<b>\\x1b`, "kgo.ConsumeResetOffset")
		c.do("cluster status").want(0)
		c.page(c.brokers[0], "/readyz")
		if page := c.page(c.brokers[0], "/console/"); !strings.Contains(page, `&lt;b&gt;\x1b`) || !strings.Contains(page, "shows 1 more") {
			t.Errorf("the card is wrong:\n%s", page)
		}

		for _, client := range wrong {
			client.Close()
		}
		c.nodes.Check(stuck.CommitUncommittedOffsets(t.Context()))
		c.do("group reset archive --topic old --to earliest --yes").want(0)
		wait.Pass(time.Second)
		c.diagnoses("")
		c.run("doctor").prints("No problems found.\n")
		c.do("doctor --since 0s").want(call.Usage)

		c.commitOffsets("archive", "old", 0)
		c.polling("archivist", "old", kgo.ConsumerGroup("archive"))
		wait.Pass(10 * time.Second)
		c.diagnoses("!overtaken_offsets")
		c.diagnoses("", "--since", "2s")
		c.do("topic alter old retention.ms=30d --yes").want(0)
		c.diagnoses("")
	})
}

func TestDoctorOnAMemberWithoutReasons(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic, client := c.recordsTopic("orders", 1), c.client()
		for _, want := range []string{"", "!slow_consumer"} {
			for _, epoch := range []int32{0, -1} {
				in := kmsg.NewPtrConsumerGroupHeartbeatRequest()
				in.Group, in.MemberID, in.MemberEpoch, in.RebalanceTimeoutMillis = "billing", "m", epoch, 2000
				in.SubscribedTopicNames, in.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
				if out, err := in.RequestWith(t.Context(), client); err != nil || out.ErrorCode != 0 {
					t.Fatal(out, err)
				}
				wait.Pass(3 * time.Second)
			}
			c.diagnoses(want)
		}
		c.do("group describe billing").want(0, "rejoined without restarting; it probably took more than 2s between polls")
	})
}

func TestDoctorOnProducers(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		orders, prices := c.recordsTopic("orders", 3), c.recordsTopic("prices", 1, "cleanup.policy=compact")
		c.polling("reader", prices, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		keyed := func() *kgo.Record { return kgo.KeyStringRecord("k", "v") }
		open := c.writer(prices, kgo.TransactionalID("open"), kgo.ClientID("sleeper"), kgo.TransactionTimeout(time.Minute))
		c.nodes.Check(open.BeginTransaction())
		c.writeWith(open, keyed())
		plain := c.writer(orders, kgo.DisableIdempotentWrite(), kgo.ClientID("plain"))
		for i := range 22 {
			hot := valuesIn(1, strings.Repeat("x ", 100))
			for _, r := range hot {
				r.Key = r.Value
			}
			c.writeWith(plain, hot...)
			once := c.writer(orders, kgo.ClientID(fmt.Sprint("web-", i)))
			c.writeWith(once, valuesIn(int32(i%3), "x")...)
			once.Close()
			wait.Pass(time.Second)
		}
		keyless := c.writer(prices, kgo.ClientID("shop"))
		if keyless.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr() == nil {
			t.Fatal("a record without a key was written")
		}
		wait.Pass(time.Second)
		c.writeWith(keyless, keyed())
		var owner *kgo.Client
		takeOver := func() {
			next := c.writer(orders, kgo.TransactionalID("twin"))
			c.nodes.Check(next.BeginTransaction())
			c.writeWith(next, keyed())
			if owner != nil {
				if owner.EndTransaction(t.Context(), kgo.TryCommit) == nil {
					t.Fatal("a zombie has committed")
				}
				owner.Close()
			}
			owner = next
		}
		const others = "!refused_records hot_partition no_idempotence short_lived_producers"
		takeOver()
		takeOver()
		c.diagnoses("!blocking_transaction " + others)
		takeOver()
		takeOver()
		c.diagnoses("!blocking_transaction !fencing_producers " + others)
		c.run("doctor").want(call.Unwell, "INVALID_RECORD.*without key", `"sleeper".*offset 0 of prices-0. "reader"`, "Partition 1 received")

		wait.Pass(11 * time.Second)
		for _, client := range []*kgo.Client{owner, open} {
			c.writeWith(client, keyed())
			c.nodes.Check(client.EndTransaction(t.Context(), kgo.TryCommit))
		}
		c.writeWith(c.writer(prices, kgo.ClientID("shop")), keyed())
		for _, id := range []string{"plain", "web-1"} {
			c.writeWith(c.writer(orders, kgo.ClientID(id)), valuesIn(2, strings.Repeat("x ", 500))...)
		}
		c.diagnoses("")
	})
}

func TestDoctorOnHotPartitions(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		numbered := func(values int) func(int) []byte {
			return func(i int) []byte { return fmt.Append(nil, "secret-", i%values) }
		}
		none := func(int) []byte { return nil }
		cases := []struct {
			topic string
			key   func(i int) []byte
			size  int
			want  string // "": no finding
		}{
			{"one", numbered(1), 1, "1000 have the same key.*More partitions do not help"},
			{"few", numbered(4), 1, "1000 have one of 4 keys.*These keys share"},
			{"many", numbered(200), 1, "200 distinct keys, so the key is not the cause.*Do not set the partition"},
			{"empty", func(int) []byte { return []byte{} }, 1, "have an empty key.*Send a null key"},
			{"keyless", none, 2000, "have no key.*Do not set the partition"},
			{"sticky", none, 1, ""},
		}
		for i := range cases {
			cases[i].topic = c.recordsTopic(cases[i].topic, 3)
		}
		for range 2 {
			for _, one := range cases {
				var records []*kgo.Record
				for i := range 600 {
					records = append(records, &kgo.Record{Partition: 1, Key: one.key(i), Value: make([]byte, one.size)})
				}
				c.writeWith(c.writer(one.topic, kgo.ProducerBatchCompression(kgo.NoCompression())), records...)
			}
			wait.Pass(doctor.WriteTimeEvery + time.Second)
		}
		var d doctor.Diagnosis
		c.nodes.Check(json.Unmarshal([]byte(c.run("doctor", "--json").out), &d))
		for _, one := range cases {
			got := ""
			if i := slices.IndexFunc(d.Advice, func(f doctor.Finding) bool { return f.Topic == one.topic }); i >= 0 {
				got = d.Advice[i].Evidence + " " + d.Advice[i].Remedy
			}
			if !regexp.MustCompile(cmp.Or(one.want, "^$")).MatchString(got) || strings.Contains(got, "secret") {
				t.Errorf("%s: the doctor says %q, want %q", one.topic, got, one.want)
			}
		}
	})
}

func TestDoctorBehindAWrongAddress(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1)
		dial := c.dial
		c.brokers, c.dial = []string{"10.0.0.1:9094"}, func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == "kafka.invalid:9094" {
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			return dial(ctx, network, address)
		}
		c.diagnoses("!unreachable_address").want(call.Unwell, "such as 10.0.0.1:9094", `"cluster":\[\],"unchecked":\[\]`)
		c.polling("lost", topic)
		wait.Pass(6 * time.Second)
		c.diagnoses("!unreachable_address").want(call.Unwell, `"client":"lost"`)
		seed := c.client().SeedBrokers()[0]
		r, err := examine.Broker(func(in kmsg.Request) (kmsg.Response, error) { return seed.Request(t.Context(), in) }, doctor.Query{})
		if err != nil || !r.Signs[0].Near {
			t.Errorf("the client is not on the doctor's machine: %+v, %v", r.Signs, err)
		}
	}, "listeners=PLAINTEXT://HOST:9092,OUTSIDE://HOST:9094", "advertised.listeners=PLAINTEXT://HOST:9092,OUTSIDE://kafka.invalid:9094",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT")
}

func TestDoctorObeysACLs(t *testing.T) {
	eachGuarded(t, func(t *testing.T, g guarded) {
		g.runAs(pipes("apples\n"), "user", "create", "alice").want(0)
		alice := []string{"--command-config", g.login("alice", "apples")}
		g.writeWith(g.writer(g.recordsTopic("salaries", 1)), valuesIn(0, "a b")...)
		g.polling("spy", "salarise")
		g.polling("clerk", "salaries", kgo.ConsumerGroup("payroll"), kgo.DisableAutoCommit())
		wait.Pass(30 * time.Second)
		g.diagnoses("!missing_topic stuck_consumer")
		for _, step := range []struct{ right, want, hidden string }{
			{"topic:salarise", "", "spy"},
			{"cluster", "missing_topic", "salaries"},
			{"topic:salaries", "!missing_topic", "payroll"},
			{"group:payroll", "!missing_topic stuck_consumer", "other users"},
		} {
			g.do("acl add alice describe " + step.right).want(0)
			if out := g.diagnoses(step.want, alice...).out; strings.Contains(out, step.hidden) {
				t.Errorf("with %s, alice sees %s: %s", step.right, step.hidden, out)
			}
		}
	})
}
