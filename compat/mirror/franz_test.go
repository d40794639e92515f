//go:build system

package mirror

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/internal/lib/backoff"
)

// franzApp is an app with franz-go.
type franzApp struct {
	*app
	target atomic.Value // the topic
	round  int
}

func startFranz(e entry, a *app) {
	f, ctx := &franzApp{app: a}, e.site.t.Context()
	f.target.Store(a.topic)
	wanted, stop := context.WithCancel(ctx)
	a.tell = func(words ...string) {
		if words[0] == "stop" {
			stop()
		} else {
			f.target.Store(words[1])
		}
	}
	options, round := e.options(kgo.ClientID(a.name())), f.send
	switch a.kind {
	case transactor:
		options, round = append(options, kgo.TransactionalID(a.id()), kgo.TransactionTimeout(timeout)), f.transact
	case consumer:
		options = append(options, kgo.ConsumerGroup(a.id()), kgo.ConsumeTopics(a.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.SessionTimeout(timeout), kgo.HeartbeatInterval(time.Second), kgo.AutoCommitInterval(time.Second))
		round = f.poll
	}
	goOn := func() bool {
		backoff.Sleep(wanted, pause)
		return wanted.Err() == nil
	}
	life := func() error {
		client, err := kgo.NewClient(options...)
		if err != nil {
			return err
		}
		closeOnce := sync.OnceFunc(client.Close)
		defer closeOnce()
		defer context.AfterFunc(ctx, closeOnce)() // a context does not end a send that is in doubt
		for err == nil && goOn() {
			f.round++
			err = round(ctx, client)
		}
		return err
	}
	var running sync.WaitGroup
	e.site.t.Cleanup(running.Wait)
	running.Go(func() {
		for goOn() {
			if err := life(); err != nil {
				a.hear("failed", err.Error())
			}
		}
		a.hear("stopped", "")
	})
}

func (f *franzApp) show(r *kgo.Record) { f.hear("record", brief(r)) }

func (f *franzApp) send(ctx context.Context, client *kgo.Client) error {
	var records []*kgo.Record
	topic := f.target.Load().(string)
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Key: fmt.Append(nil, "k", f.round%5), Value: fmt.Append(nil, f.name(), "/", f.round),
			Headers: []kgo.RecordHeader{{Key: "library", Value: []byte(franz)}}})
	}
	results := client.ProduceSync(ctx, records...)
	for _, r := range results {
		if r.Err == nil {
			f.show(r.Record)
		}
	}
	return results.FirstErr()
}

func (f *franzApp) transact(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err := f.send(ctx, client)
	if err == nil && f.round%3 != 0 {
		if err = client.EndTransaction(ctx, kgo.TryCommit); err == nil {
			f.hear("committed", strconv.Itoa(f.round))
			return nil
		}
	}
	if err != nil {
		f.hear("error", err.Error())
	}
	return client.EndTransaction(ctx, kgo.TryAbort)
}

func (f *franzApp) poll(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	fetches := client.PollFetches(ctx)
	fetches.EachRecord(f.show)
	fetches.EachError(func(_ string, _ int32, err error) {
		if !errors.Is(err, ctx.Err()) {
			f.hear("error", err.Error())
		}
	})
	return nil
}
