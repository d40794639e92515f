package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/internal/lib/backoff"
)

// awaitCoordinators waits until all brokers serve, and all coordinators of groups and transactions have loaded their partitions. Some
// admin clients do not repeat a request after COORDINATOR_LOAD_IN_PROGRESS, with Apache Kafka either.
func awaitCoordinators(ctx context.Context, brokers []*process.Broker) error {
	cl, err := kgo.NewClient(process.ClientOptions(brokers[0].Addr())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for {
		err := askCoordinators(ctx, cl, len(brokers))
		if err == nil {
			return nil
		}
		if !backoff.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("waiting for the coordinators: %w", err)
		}
	}
}

func askCoordinators(ctx context.Context, cl *kgo.Client, brokers int) error {
	cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	if len(cluster.Brokers) < brokers { // the coordinators would move later
		return fmt.Errorf("only %d brokers serve", len(cluster.Brokers))
	}
	groups, txns := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrDescribeTransactionsRequest()
	for i := range rune(50) { // ids with consecutive hashes, one for each partition
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = string('0' + i)
		groups.Groups, txns.TransactionalIDs = append(groups.Groups, group), append(txns.TransactionalIDs, group.Group)
	}
	fetched, err := groups.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	described, err := txns.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	var codes []int16
	for _, g := range fetched.Groups {
		codes = append(codes, g.ErrorCode)
	}
	for _, t := range described.TransactionStates {
		codes = append(codes, t.ErrorCode)
	}
	for _, code := range codes {
		if err := kerr.ErrorForCode(code); kerr.IsRetriable(err) {
			return err
		}
	}
	return nil
}
