package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	queueKeys    = 1000
	queueWorkers = 64
	queueWork    = 10 * time.Millisecond // per record
	// queueFetch limits the records per fetch. With fewer, round trips slow the unordered group; more gain nothing.
	queueFetch = 8
	stuckKey   = 0

	stallLimit = time.Minute
)

// fillQueue writes records of 100 bytes in cycles that have each key once. Each cycle begins with stuckKey, so the
// number of finished records tells how much of the window that key fills. The other keys are shuffled.
func fillQueue(ctx context.Context, addr, topic string, records int) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchMaxBytes(16<<10))
	if err != nil {
		return err
	}
	defer cl.Close()
	source := rand.NewChaCha8([32]byte{})
	random := rand.New(source)
	produced := kgo.AbortingFirstErrPromise(cl)
	for range records / queueKeys {
		keys := random.Perm(queueKeys)
		keys[slices.Index(keys, stuckKey)] = keys[0]
		keys[0] = stuckKey
		for _, key := range keys {
			r := &kgo.Record{Key: strconv.AppendInt(nil, int64(key), 10), Value: make([]byte, 100)}
			_, _ = source.Read(r.Value) // never fails
			cl.Produce(ctx, r, produced.Promise())
		}
	}
	if err := cl.Flush(ctx); err != nil {
		return err
	}
	return produced.Err()
}

// keyOrder verifies that each record of fillQueue is processed once, after its key's record in the previous cycle.
type keyOrder [queueKeys]atomic.Int64 // the next cycle of each key

func (o *keyOrder) begin(key int, offset int64) error {
	if cycle, want := offset/queueKeys, o[key].Load(); cycle != want {
		return fmt.Errorf("out of order: offset %d is record %d of key %d, want record %d", offset, cycle, key, want)
	}
	return nil
}

func (o *keyOrder) finish(key int) { o[key].Add(1) }

// queueLoad describes the consumers of a topic from fillQueue.
type queueLoad struct {
	sequential bool // one ordinary consumer instead of a share group
	ordered    bool
	untuned    bool // the clients have their default settings
	stuckKeys  int  // the lowest keys, whose records are released into a backoff that outlasts the run
	window     int  // 0 for the default
}

func (l queueLoad) settings() []string {
	settings := []string{"share.assignment.interval.ms=0"} // members get the partition when they join
	if l.ordered {
		settings = append(settings, "share.ordering=key")
	}
	if l.stuckKeys > 0 {
		settings = append(settings, "share.retry.backoff.ms=3600000")
	}
	if l.window > 0 {
		settings = append(settings, "share.partition.max.record.locks="+strconv.Itoa(l.window))
	}
	return settings
}

// workerPool runs a queueLoad. Each worker has its own client, and processes one record at a time.
type workerPool struct {
	queueLoad
	order   keyOrder
	handled atomic.Int64 // records that were processed or released

	clients []*kgo.Client
	running sync.WaitGroup
	cancel  context.CancelCauseFunc
}

// observer takes measurements while the workers run. Its context ends if a worker fails.
type observer func(context.Context, *broker, *workerPool) ([]measured, error)

func (l queueLoad) withWorkers(ctx context.Context, b *broker, topic string, observe observer) ([]measured, error) {
	p := &workerPool{queueLoad: l}
	ctx, p.cancel = context.WithCancelCause(ctx)
	defer p.stop()
	if err := p.connect(ctx, b.addr, topic); err != nil {
		return nil, err
	}
	for _, cl := range p.clients {
		p.running.Go(func() { p.cancel(p.work(ctx, cl)) })
	}
	list, err := observe(ctx, b, p)
	return list, cmp.Or(err, context.Cause(ctx))
}

func (p *workerPool) stop() {
	p.cancel(nil)
	p.running.Wait()
	for _, cl := range p.clients {
		cl.Close()
	}
}

func (p *workerPool) connect(ctx context.Context, addr, topic string) error {
	// With its context canceled, a client closes without waiting for the broker.
	options := []kgo.Opt{kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.WithContext(ctx)}
	if p.sequential {
		return p.addClients(1, options)
	}
	group := uniqueName(0)
	if err := configureShareGroup(ctx, addr, group, p.settings()...); err != nil {
		return err
	}
	acknowledged := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			p.cancel(fmt.Errorf("acknowledge: %w", err))
		}
	}
	options = append(options, kgo.ShareGroup(group), kgo.ShareAckCallback(acknowledged))
	if !p.untuned {
		options = append(options, kgo.ShareMaxRecords(queueFetch), kgo.ShareMaxRecordsStrict())
	}
	if err := p.addClients(queueWorkers, options); err != nil {
		return err
	}
	return awaitAssignments(ctx, kadm.NewClient(p.clients[0]), group)
}

func (p *workerPool) addClients(n int, options []kgo.Opt) error {
	for range n {
		cl, err := kgo.NewClient(options...)
		if err != nil {
			return err
		}
		p.clients = append(p.clients, cl)
	}
	return nil
}

func awaitAssignments(ctx context.Context, admin *kadm.Client, group string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stallLimit, errors.New("not all members have an assignment"))
	defer cancel()
	for {
		described, err := admin.DescribeShareGroups(ctx, group) // fails until the first member has joined
		assigned := 0
		for _, m := range described[group].Members {
			assigned += len(m.Assignment)
		}
		if assigned == queueWorkers {
			return nil
		}
		if ended := sleep(ctx, 100*time.Millisecond); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

func (p *workerPool) work(ctx context.Context, cl *kgo.Client) error {
	for {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if err := p.handle(ctx, r); err != nil {
				return err
			}
			p.handled.Add(1)
		}
	}
}

func (p *workerPool) handle(ctx context.Context, r *kgo.Record) error {
	key, err := strconv.Atoi(string(r.Key))
	if err != nil || key < 0 || key >= queueKeys {
		return fmt.Errorf("offset %d has the key %q", r.Offset, r.Key)
	}
	if p.ordered {
		if err := p.order.begin(key, r.Offset); err != nil {
			return err
		}
	}
	if key < p.stuckKeys {
		r.Ack(kgo.AckRelease)
		return nil
	}
	if err := sleep(ctx, queueWork); err != nil {
		return err
	}
	p.order.finish(key)
	r.Ack(kgo.AckAccept)
	return nil
}

// progress is the number of records that the workers had handled at some time.
type progress struct {
	records int64
	at      time.Time
}

func (p progress) rateSince(earlier progress) float64 {
	return float64(p.records-earlier.records) / p.at.Sub(earlier.at).Seconds()
}

// reach waits for each of the record counts in turn. It fails if the workers stall.
func (p *workerPool) reach(ctx context.Context, counts ...int) (reached []progress, err error) {
	last := progress{at: time.Now()}
	for len(reached) < len(counts) {
		now := progress{p.handled.Load(), time.Now()}
		if now.records >= int64(counts[len(reached)]) {
			reached = append(reached, now)
			continue
		}
		if now.records > last.records {
			last = now
		}
		if now.at.Sub(last.at) > stallLimit {
			return nil, fmt.Errorf("the workers stalled after %d records", now.records)
		}
		if err := sleep(ctx, queueWork); err != nil {
			return nil, err
		}
	}
	return reached, nil
}

// configureShareGroup applies settings, each key=value, to a new share group, and makes it start at the earliest offset.
func configureShareGroup(ctx context.Context, addr, group string, settings ...string) error {
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for _, setting := range append(settings, "share.auto.offset.reset=earliest") {
		name, value, _ := strings.Cut(setting, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, r)
	return request(ctx, addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return 0, err
		}
		return resp.Resources[0].ErrorCode, nil
	})
}
