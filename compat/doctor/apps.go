package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/internal/lib/backoff"
)

// runApps is the host for franz-go.
func runApps() {
	var running sync.WaitGroup
	defer running.Wait()
	stops := make(map[int]context.CancelFunc)
	for orders := json.NewDecoder(os.Stdin); ; {
		var a app
		if orders.Decode(&a) != nil {
			return
		}
		if stop, ok := stops[a.ID]; ok {
			stop()
			continue
		}
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		stops[a.ID] = stop
		work := a.produce
		if a.Settings["group.id"] != "" {
			work = a.consume
		}
		running.Go(func() {
			for ctx.Err() == nil {
				cl, err := kgo.NewClient(a.options()...)
				if err != nil {
					log.Fatal(err)
				}
				if err := work(ctx, cl); err != nil {
					a.result(err)
					backoff.Sleep(ctx, time.Second)
				}
				cl.CloseAllowingRebalance()
			}
			fmt.Println(a.ID, ended)
		})
	}
}

func (a app) result(err error) {
	if err != nil {
		fmt.Printf("%d %s %q\n", a.ID, failed, err)
	} else {
		fmt.Println(a.ID, done)
	}
}

// pause reports whether the application goes on.
func (a app) pause(ctx context.Context) bool {
	backoff.Sleep(ctx, time.Duration(a.PauseMs)*time.Millisecond)
	return ctx.Err() == nil
}

func (a app) options() (opts []kgo.Opt) {
	for name, value := range a.Settings {
		period, _ := time.ParseDuration(value + "ms") // only the times use it
		add := func(more ...kgo.Opt) { opts = append(opts, more...) }
		addIf := func(want string, opt kgo.Opt) {
			if value == want {
				add(opt)
			}
		}
		switch name {
		case "bootstrap.servers":
			add(kgo.SeedBrokers(strings.Split(value, ",")...))
		case "client.id":
			add(kgo.ClientID(value))
		case "group.id":
			add(kgo.ConsumerGroup(value), kgo.ConsumeTopics(a.Topic), kgo.BlockRebalanceOnPoll())
		case "enable.auto.commit":
			addIf("false", kgo.DisableAutoCommit())
		case "auto.offset.reset":
			addIf("earliest", kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
			addIf("latest", kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		case "isolation.level":
			addIf("read_committed", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		case "max.poll.interval.ms":
			add(kgo.RebalanceTimeout(period))
		case "session.timeout.ms":
			add(kgo.SessionTimeout(period))
		case "heartbeat.interval.ms":
			add(kgo.HeartbeatInterval(period))
		case "metadata.max.age.ms":
			add(kgo.MetadataMaxAge(period))
		case "enable.idempotence":
			addIf("false", kgo.DisableIdempotentWrite())
		case "transactional.id":
			add(kgo.TransactionalID(value))
		case "transaction.timeout.ms":
			add(kgo.TransactionTimeout(period))
		default:
			log.Fatalf("no option of franz-go for %s", name)
		}
	}
	return opts
}

func (a app) consume(ctx context.Context, cl *kgo.Client) error {
	for ; ctx.Err() == nil; cl.AllowRebalance() {
		fetches := cl.PollRecords(ctx, 1)
		err := fetches.Err()
		if fetches.NumRecords() > 0 {
			if fmt.Println(a.ID, began); !a.pause(ctx) {
				break
			}
			if !a.NeverCommit {
				err = cl.CommitRecords(ctx, fetches.Records()...)
			}
		} else if err == nil {
			continue
		}
		a.result(err)
	}
	return nil
}

func (a app) produce(ctx context.Context, cl *kgo.Client) error {
	transactional := a.Settings["transactional.id"] != ""
	for {
		if transactional {
			if err := cl.BeginTransaction(); err != nil {
				return err
			}
		}
		var records []*kgo.Record
		for _, key := range a.Keys {
			value := make([]byte, a.Bytes)
			rand.Read(value) // franz-go compresses by default
			records = append(records, &kgo.Record{Topic: a.Topic, Key: []byte(key), Value: value})
		}
		if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		if a.NeverCommit {
			fmt.Println(a.ID, began)
			<-ctx.Done()
			return nil
		}
		if transactional {
			if err := cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
				return err
			}
		}
		if a.result(nil); !a.pause(ctx) || a.Renew {
			return nil
		}
	}
}
