package main

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/integration/kafkatest"
)

func TestOrderIsBilled(t *testing.T) {
	b := kafkatest.Start(t, kafkatest.Init("kafka/cluster.yaml"))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var service sync.WaitGroup
	defer service.Wait()
	defer cancel()
	service.Go(func() {
		if err := run(ctx, []string{b.Addr()}); ctx.Err() == nil {
			t.Errorf("the service stopped: %v", err)
		}
	})

	if err := placeOrder(t, b, `{"item":"pear","quantity":3}`); err != nil {
		t.Fatal(err)
	}
	fetches := connect(t, b, kgo.ConsumeTopics("invoices")).PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		t.Fatal(err)
	}
	if got, want := string(fetches.Records()[0].Value), `{"item":"pear","quantity":3,"cents":165}`; got != want {
		t.Errorf("got invoice %s, want %s", got, want)
	}
}

func TestInvalidOrderIsRejected(t *testing.T) {
	b := kafkatest.Start(t, kafkatest.Init("kafka/cluster.yaml"))
	if err := placeOrder(t, b, `{"item":"pear","quantity":-3}`); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("got %v, want INVALID_RECORD", err)
	}
}

// placeOrder produces an order as a schema registry serializer would.
func placeOrder(t *testing.T, b *kafkatest.Broker, order string) error {
	registry, err := sr.NewClient(sr.URLs(b.RegistryURL()))
	if err != nil {
		return err
	}
	schema, err := registry.SchemaByVersion(t.Context(), "orders-value", -1)
	if err != nil {
		return err
	}
	header, err := new(sr.ConfluentHeader).AppendEncode(nil, schema.ID, nil)
	if err != nil {
		return err
	}
	record := &kgo.Record{Topic: "orders", Value: append(header, order...)}
	return connect(t, b).ProduceSync(t.Context(), record).FirstErr()
}

func connect(t *testing.T, b *kafkatest.Broker, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}
