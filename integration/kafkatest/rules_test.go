package kafkatest_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/kafkatest"
	"blumfeld/integration/wait"
)

func TestRuleMustApply(t *testing.T) {
	b, client := startOrders(t)
	const rule = "delay=1ms --topic orders"
	for name, c := range map[string]struct {
		test func(testing.TB)
		want string
	}{
		"applied":                {func(t testing.TB) { r := b.Fault(t, rule); produce(t, client, "a"); r.Wait() }, ""},
		"applied before a reset": {func(t testing.TB) { b.Fault(t, rule); produce(t, client, "a"); b.Reset(t) }, ""},
		"unused":                 {func(t testing.TB) { b.Fault(t, rule) }, "never applied"},
		"removed":                {func(t testing.TB) { b.Fault(t, rule).Remove(); produce(t, client, "a") }, "never applied"},
		"unused before a reset":  {func(t testing.TB) { b.Fault(t, rule); b.Reset(t); b.Fault(t, rule); produce(t, client, "a") }, "never applied"},
		"wrong":                  {func(t testing.TB) { b.Fault(t, "evict") }, "--all"},
	} {
		if output, failed := run(c.test); failed != (c.want != "") || !strings.Contains(output, c.want) {
			t.Errorf("%s: failed is %v, with %q", name, failed, output)
		}
	}
}

func (t *recorder) Skipped() bool { return false }

func TestResetWithLiveClients(t *testing.T) {
	b, client := startOrders(t, kgo.ConsumerGroup("billing"), kgo.HeartbeatInterval(100*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond))
	produce(t, client, "old")
	consume(t, client, "old")
	open := newClient(t, b, kgo.TransactionalID("open"), kgo.DefaultProduceTopic("orders"))
	if err := errors.Join(client.CommitUncommittedOffsets(t.Context()), open.BeginTransaction()); err != nil {
		t.Fatal(err)
	}
	produce(t, open, "uncommitted")
	consume(t, client, "uncommitted")

	b.Reset(t)
	if err := open.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the transaction has outlasted the reset")
	}
	produce(t, client, "new")
	fresh := newClient(t, b, kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if got := consume(t, fresh, "new"); len(got) != 1 {
		t.Errorf("the topic has %q", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	wait.Until(t, "the old member reads offset 0", func() bool { // it first reports its loss
		return slices.ContainsFunc(client.PollFetches(ctx).Records(), func(r *kgo.Record) bool { return r.Offset == 0 && string(r.Value) == "new" })
	})
}

func TestResetOfSecureBroker(t *testing.T) {
	b := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.User("shop", "secret"), kafkatest.Allow("shop", "producer", "topic:orders"))
	request, _ := http.NewRequest(http.MethodPost, b.RegistryURL()+"/reset", nil)
	request.SetBasicAuth("shop", "secret")
	response, err := (&http.Transport{TLSClientConfig: b.TLS(), DisableKeepAlives: true}).RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusForbidden {
		t.Fatalf("the shop resets the broker: %v, %v", response, err)
	}
	response.Body.Close()

	admin := kadm.NewClient(newClient(t, b, b.Client("admin")...))
	altered, err := admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "shop", Mechanism: kadm.ScramSha512}},
		[]kadm.UpsertSCRAM{{User: "guest", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
	_, denial := admin.CreateACLs(t.Context(), kadm.NewACLs().Deny("User:shop").Topics("orders").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	if err := errors.Join(err, altered.Error(), denial); err != nil {
		t.Fatal(err)
	}
	b.Reset(t)
	if users, err := admin.DescribeUserSCRAMs(t.Context()); err != nil || len(users) != 2 {
		t.Errorf("the users are %v, %v", users, err)
	}
	b.Fault(t, "error=INVALID_RECORD --user shop")
	shop := newClient(t, b, b.Client("shop")...)
	if err := shop.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("the shop gets %v", err)
	}
}
