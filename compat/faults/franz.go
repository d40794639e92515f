package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// franzDriver runs the actors of franz-go in this process.
type franzDriver struct{ running sync.WaitGroup }

func (d *franzDriver) stop() { d.running.Wait() }

func (d *franzDriver) start(ctx context.Context, a *actor) (tell func(string)) {
	commands := make(chan string, 1) // a case waits for the result of each command
	d.running.Go(func() {
		cl, err := franzClient(a)
		if err != nil {
			a.hear("ended " + err.Error())
			return
		}
		defer cl.Close()
		for ctx.Err() == nil {
			if a.kind != "producer" {
				franzPoll(ctx, cl, a)
				continue
			}
			select {
			case command := <-commands:
				a.hear("result " + describe(franzDo(ctx, cl, strings.Fields(command))))
			case <-ctx.Done():
			}
		}
	})
	return func(command string) { commands <- command }
}

func franzClient(a *actor) (*kgo.Client, error) {
	// With the default, the client waits five seconds before it repeats a refused batch.
	opts := []kgo.Opt{kgo.MetadataMinAge(250 * time.Millisecond)}
	callback := func(which string) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			if len(partitions[a.topic]) > 0 {
				a.hear("callback " + which)
			}
		}
	}
	switch a.kind {
	case "producer":
		opts = append(opts, kgo.DefaultProduceTopic(a.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	case "consumer":
		opts = append(opts, kgo.ConsumeTopics(a.topic), kgo.ConsumerGroup(a.config["group.id"]),
			kgo.OnPartitionsAssigned(callback("assigned")), kgo.OnPartitionsRevoked(callback("revoked")), kgo.OnPartitionsLost(callback("lost")))
	case "share":
		opts = append(opts, kgo.ConsumeTopics(a.topic), kgo.ShareGroup(a.config["group.id"]), kgo.FetchMaxWait(500*time.Millisecond),
			kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
				for _, r := range results {
					a.hear("commit " + describe(r.Err))
				}
			}))
	}
	for key, value := range a.config {
		d, _ := time.ParseDuration(value + "ms") // only for the keys that end with .ms
		translations := map[string][]kgo.Opt{
			"bootstrap.servers":       {kgo.SeedBrokers(strings.Split(value, ",")...)},
			"client.id":               {kgo.ClientID(value)},
			"transactional.id":        {kgo.TransactionalID(value)},
			"transaction.timeout.ms":  {kgo.TransactionTimeout(d)},
			"request.timeout.ms":      {kgo.ProduceRequestTimeout(d / 2), kgo.RequestTimeoutOverhead(d / 2)},
			"delivery.timeout.ms":     {kgo.RecordDeliveryTimeout(d)},
			"group.id":                nil,
			"group.instance.id":       {kgo.InstanceID(value)},
			"heartbeat.interval.ms":   {kgo.HeartbeatInterval(d)},
			"auto.commit.interval.ms": {kgo.AutoCommitInterval(d)},

			"enable.idempotence=true":                          nil,
			"enable.idempotence=false":                         {kgo.DisableIdempotentWrite()},
			"enable.auto.commit=true":                          nil,
			"enable.auto.commit=false":                         {kgo.DisableAutoCommit()},
			"auto.offset.reset=earliest":                       {kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())},
			"group.protocol=classic":                           nil,
			"group.protocol=consumer":                          {kgo.ServerSideBalancer()},
			"partition.assignment.strategy=range":              {kgo.Balancers(kgo.RangeBalancer())},
			"partition.assignment.strategy=cooperative-sticky": {kgo.Balancers(kgo.CooperativeStickyBalancer())},
		}
		more, ok := translations[key]
		if !ok {
			if more, ok = translations[key+"="+value]; !ok {
				return nil, fmt.Errorf("no option for %s=%s", key, value)
			}
		}
		opts = append(opts, more...)
	}
	return kgo.NewClient(opts...)
}

func franzDo(ctx context.Context, cl *kgo.Client, words []string) error {
	switch words[0] {
	case "send":
		partition, err := strconv.Atoi(words[1])
		if err != nil {
			return err
		}
		// ProduceSync would wait beyond the end of the case for a record that is in doubt.
		result := make(chan error, 1)
		cl.Produce(ctx, &kgo.Record{Partition: int32(partition), Value: []byte(words[2])}, func(_ *kgo.Record, err error) { result <- err })
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	case "init":
		_, _, err := cl.ProducerID(ctx)
		return err
	case "begin":
		return cl.BeginTransaction()
	case "commit":
		return cl.EndTransaction(ctx, kgo.TryCommit)
	case "abort":
		return cl.EndTransaction(ctx, kgo.TryAbort)
	}
	return fmt.Errorf("unknown command %q", words)
}

func franzPoll(ctx context.Context, cl *kgo.Client, a *actor) {
	fetches := cl.PollFetches(ctx)
	fetches.EachError(func(_ string, _ int32, err error) {
		// The client also reports the end of a session in a poll, but joins again by itself.
		if session := new(kgo.ErrGroupSession); ctx.Err() == nil && !errors.As(err, &session) {
			a.hear("error " + describe(err))
		}
	})
	for r := range fetches.RecordsAll() {
		if a.kind == "share" {
			a.hear(fmt.Sprintf("record %s#%d", r.Value, r.DeliveryCount()))
			r.Ack(kgo.AckAccept)
		} else {
			a.hear("record " + string(r.Value))
		}
	}
	switch {
	case fetches.Empty():
	case a.kind == "share":
		_ = cl.FlushAcks(ctx) // the callback gets the result
	case a.config["enable.auto.commit"] == "false":
		a.hear("commit " + describe(cl.CommitUncommittedOffsets(ctx)))
	}
}

func describe(err error) string {
	if err == nil {
		return "ok"
	}
	if code := new(kerr.Error); errors.As(err, &code) {
		return code.Message + " " + err.Error()
	}
	return "CLIENT " + err.Error()
}
