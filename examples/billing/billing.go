package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

type order struct {
	Item     string `json:"item"`
	Quantity int    `json:"quantity"`
}

type invoice struct {
	order
	Cents int `json:"cents"`
}

// run bills orders until ctx is canceled. It commits an order only after its invoice is written, so a crash can repeat
// an invoice, but not lose one.
func run(ctx context.Context, brokers []string) error {
	prices, err := readPrices(ctx, brokers)
	if err != nil {
		return fmt.Errorf("cannot read prices: %w", err)
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(),
	)
	if err != nil {
		return err
	}
	defer client.Close()

	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		var invoices []*kgo.Record
		for _, r := range fetches.Records() {
			value, err := bill(r.Value, prices)
			if err != nil {
				log.Printf("skipping order %q: %v", r.Key, err)
				continue
			}
			invoices = append(invoices, &kgo.Record{Topic: "invoices", Key: r.Key, Value: value})
		}
		if err := client.ProduceSync(ctx, invoices...).FirstErr(); err != nil {
			return err
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
}

// bill returns the invoice for an order, which is JSON that follows a schema ID.
func bill(value []byte, prices map[string]int) ([]byte, error) {
	_, payload, err := new(sr.ConfluentHeader).DecodeID(value)
	if err != nil {
		return nil, err
	}
	var o order
	if err := json.Unmarshal(payload, &o); err != nil {
		return nil, err
	}
	price, ok := prices[o.Item]
	if !ok {
		return nil, fmt.Errorf("%q has no price", o.Item)
	}
	return json.Marshal(invoice{order: o, Cents: price * o.Quantity})
}

// readPrices returns the current price of each item, in cents. The topic has one partition.
func readPrices(ctx context.Context, brokers []string) (map[string]int, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("prices"))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, "prices")
	if err != nil {
		return nil, err
	}
	if err := ends.Error(); err != nil {
		return nil, err
	}

	prices := make(map[string]int)
	for next := int64(0); next < ends["prices"][0].Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if r.Value == nil { // a tombstone
				delete(prices, string(r.Key))
				continue
			}
			cents, err := strconv.Atoi(string(r.Value))
			if err != nil {
				return nil, fmt.Errorf("item %q: %w", r.Key, err)
			}
			prices[string(r.Key)] = cents
		}
	}
	return prices, nil
}
