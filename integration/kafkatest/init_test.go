package kafkatest_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/integration/kafkatest"
)

const clusterFile = `
topics:
  orders: {partitions: 2, replicas: 3}
  prices:
    records: [{value: apple}, {value: pear}]
schemas:
  orders-value: {format: avro, schema: '"string"'}
users:
  shop: {password: {env: SHOP_PASSWORD}}
acls:
  - {principal: shop, allow: [read, describe], resources: ["topic:prices"]}
`

func initOption(t *testing.T) kafkatest.Option {
	t.Setenv("SHOP_PASSWORD", "secret")
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(clusterFile), 0o600); err != nil {
		t.Fatal(err)
	}
	return kafkatest.Init(path)
}

// wantPrices checks all records of the topic prices, as they are now.
func wantPrices(t *testing.T, options []kgo.Opt, want ...string) {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.ConsumeTopics("prices"))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "prices")
	if end := ends["prices"][0].Offset; err != nil || end != int64(len(want)) {
		t.Fatalf("prices ends at offset %d, want %d: %v", end, len(want), err)
	}
	var got []string
	for len(got) < len(want) {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("prices has %q, want %q", got, want)
	}
}

func TestInitRunsAgainAfterReset(t *testing.T) {
	b := kafkatest.Start(t, initOption(t))
	plain := []kgo.Opt{kgo.SeedBrokers(b.Addr())}
	producer := newClient(t, b) // it outlives the resets
	registry, err := sr.NewClient(sr.URLs(b.RegistryURL()))
	if err != nil {
		t.Fatal(err)
	}

	for range 3 {
		wantPrices(t, plain, "apple", "pear")
		if subjects, err := registry.Subjects(t.Context()); !slices.Equal(subjects, []string{"orders-value"}) {
			t.Errorf("the registry has the subjects %q: %v", subjects, err)
		}
		topics, err := kadm.NewClient(newClient(t, b)).ListTopics(t.Context(), "orders")
		if got := topics["orders"].Partitions; len(got) != 2 || got.NumReplicas() != 1 {
			t.Errorf("orders has the partitions %v, want two with one replica: %v", got, err)
		}

		plum := &kgo.Record{Topic: "prices", Value: []byte("plum")}
		if err := producer.ProduceSync(t.Context(), plum).FirstErr(); err != nil {
			t.Fatal(err)
		}
		wantPrices(t, plain, "apple", "pear", "plum")
		b.Reset(t)
	}
}

func TestInitOnSecureBroker(t *testing.T) {
	b := kafkatest.Start(t, initOption(t), kafkatest.Secure())
	for range 2 {
		wantPrices(t, b.Client("shop"), "apple", "pear")
		shop := newClient(t, b, b.Client("shop")...)
		err := shop.ProduceSync(t.Context(), &kgo.Record{Topic: "prices"}).FirstErr()
		if !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("produce without an ACL: got %v, want an authorization error", err)
		}

		// The broker's own access to the registry does not extend to clients.
		web := &http.Client{Transport: &http.Transport{TLSClientConfig: b.TLS(), DisableKeepAlives: true}}
		registry, err := sr.NewClient(sr.URLs(b.RegistryURL()), sr.HTTPClient(web), sr.BasicAuth("shop", "secret"))
		if err != nil {
			t.Fatal(err)
		}
		_, err = registry.DeleteSubject(t.Context(), "orders-value", sr.SoftDelete)
		if denial, ok := errors.AsType[*sr.ResponseError](err); !ok || denial.StatusCode != http.StatusForbidden {
			t.Errorf("deleting a subject without an ACL: got %v, want status 403", err)
		}
		b.Reset(t)
	}
}

func TestInjectDoesNotAffectInit(t *testing.T) {
	b := kafkatest.Start(t, initOption(t))
	injected := b.Inject(kmsg.Produce, kafkatest.Fault{Error: kerr.InvalidRecord})
	b.Reset(t)
	wantPrices(t, []kgo.Opt{kgo.SeedBrokers(b.Addr())}, "apple", "pear")
	if hits := injected.Hits(); hits != 0 {
		t.Errorf("the fault was applied to %d requests, want none", hits)
	}
}
