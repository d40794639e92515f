package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
)

func joinRows() []row {
	const set = "join"
	return []row{
		{set: set, own: true, noWarmUp: true, name: "from a newcomer's start until it serves", run: timeJoins},
		{set: set, own: true, noWarmUp: true, once: true, limit: 20 * time.Minute, name: "producers while a fourth broker gets its share", run: produceWhileBalancing},
	}
}

// joinedCluster grows by --join, to at most four nodes.
type joinedCluster struct {
	binary, dir string
	options     []process.Options
	nodes       []*broker
}

// add starts a node, and returns the time until it names itself to clients.
func (c *joinedCluster) add(ctx context.Context) (time.Duration, error) {
	var err error
	if len(c.nodes) == 0 {
		c.options, err = process.Joined(c.binary, c.dir, clusterSize+1, "--override", deletionDelay)
	} else {
		err = process.NewNodes(c.options...).WriteToken(ctx, 0)
	}
	if err != nil {
		return 0, err
	}
	b := blumfeldNode(c.options[len(c.nodes)])
	if err := b.start(ctx); err != nil {
		return 0, err
	}
	c.nodes = append(c.nodes, b)
	for {
		if resp, err := askOnce(ctx, b.addr); err == nil && len(resp.Brokers) == len(c.nodes) {
			return time.Since(b.began), nil
		}
		if err := sleep(ctx, 5*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

func (c *joinedCluster) end() (err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, n.kill(context.Background()))
	}
	return errors.Join(err, os.RemoveAll(c.dir))
}

func timeJoins(ctx context.Context, _ load, b *broker) (list []measured, err error) {
	c := &joinedCluster{binary: b.binary, dir: b.dir}
	defer func() { err = errors.Join(err, c.end()) }()
	if _, err := c.add(ctx); err != nil {
		return nil, err
	}
	for _, nth := range []string{"second", "third", "fourth"} {
		took, err := c.add(ctx)
		if err != nil {
			return nil, err
		}
		list = append(list, measured{figure{nth + " broker, ms", lowerIsBetter}, ms(took)})
	}
	return list, nil
}

const (
	// The fourth broker gets a quarter of the replicas.
	oldPartitions, fourthShare = 48, 48 * clusterSize / 4

	steadyRate, steadyPartitions = 1000, 12
	// steadyPeriod is how long the producers are measured before the join.
	steadyPeriod = 20 * time.Second
)

func produceWhileBalancing(ctx context.Context, l load, b *broker) (list []measured, err error) {
	c := &joinedCluster{binary: b.binary, dir: b.dir}
	defer func() { err = errors.Join(err, c.end()) }()
	for range clusterSize {
		if _, err := c.add(ctx); err != nil {
			return nil, err
		}
	}
	addr := c.nodes[0].addr
	old, partitionBytes, err := fillOld(ctx, addr, l.balanced/(fourthShare-1)) // the other topic can cost it one replica
	if err != nil {
		return nil, err
	}
	if err := evict(c.dir); err != nil { // or the first period would have the writes to the disk
		return nil, err
	}
	topic, err := newTopic(ctx, addr, steadyPartitions)
	if err != nil {
		return nil, err
	}
	p, err := startSteady(ctx, addr, topic, steadyRate, 0)
	if err != nil {
		return nil, err
	}
	defer p.stop()
	began := time.Now().Add(time.Second) // after the first connections
	if err := sleep(ctx, time.Second+steadyPeriod); err != nil {
		return nil, err
	}
	if _, err := c.add(ctx); err != nil {
		return nil, err
	}
	from, until, replicas, err := watchMoves(ctx, addr, old)
	if err = errors.Join(err, p.stop()); err != nil {
		return nil, err
	}
	before, during := p.p99(began, began.Add(steadyPeriod)), p.p99(from, until)
	return []measured{
		{figure{"p99 while balancing, % of that before", lowerIsBetter}, 100 * during / before},
		{figure{"p99 before, ms", lowerIsBetter}, before},
		{figure{"p99 while balancing, ms", lowerIsBetter}, during},
		{figure{"moved GiB", higherIsBetter}, float64(replicas*partitionBytes) / (1 << 30)},
		{figure{"balancing, s", lowerIsBetter}, until.Sub(from).Seconds()},
	}, nil
}

// fillOld creates a topic, and writes about `want` bytes to each partition.
func fillOld(ctx context.Context, addr string, want int) (topic string, partitionBytes int, err error) {
	if topic, err = newTopic(ctx, addr, oldPartitions); err != nil {
		return "", 0, err
	}
	// A whole client, because these writes can block the disk for so long that the leaders change.
	cl, err := kgo.NewClient(append(process.ClientOptions(addr), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return "", 0, err
	}
	defer cl.Close()
	value, each, promise := noise.values(1, recordBytes)[0], want/recordBytes+1, kgo.AbortingFirstErrPromise(cl)
	for i := range each * oldPartitions {
		cl.Produce(ctx, &kgo.Record{Partition: int32(i % oldPartitions), Value: value}, promise.Promise())
	}
	return topic, each * recordBytes, promise.Err()
}

// watchMoves waits until the fourth broker has its share of a topic within 10 %, and nothing moves any more. It returns the times around the
// changes, and the replicas of this broker.
func watchMoves(ctx context.Context, addr, topic string) (from, until time.Time, replicas int, err error) {
	const every, quiet = 200 * time.Millisecond, 3 * time.Second
	for from = time.Now(); ; {
		resp, err := metadataOf(ctx, addr, topic)
		if err != nil {
			return from, until, 0, err
		}
		earlier, partitions := replicas, resp.Topics[0].Partitions
		moves := slices.ContainsFunc(partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.Replicas) > clusterSize })
		replicas = len(slices.DeleteFunc(partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return !slices.Contains(p.Replicas, clusterSize+1) }))
		switch {
		case replicas == 0:
			from = time.Now()
		case moves || replicas != earlier:
			until = time.Now().Add(every)
		case 10*replicas >= 9*fourthShare && time.Since(until) > quiet:
			return from, until, replicas, nil
		}
		if err := sleep(ctx, every); err != nil {
			return from, until, 0, err
		}
	}
}

// steady writes records at a steady rate with acks=all. It is a whole client, because the leaders change.
type steady struct {
	began time.Time
	stop  func() error // waits for the last responses

	mu   sync.Mutex
	done [][]timing // in blocks, because the growth of one slice would delay the client
	err  error
}

// timing says when a record was due, since steady.began, and how long it took from then.
type timing struct{ due, took time.Duration }

func startSteady(ctx context.Context, addr, topic string, rate int, linger time.Duration) (*steady, error) {
	cl, err := kgo.NewClient(append(process.ClientOptions(addr), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(linger),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return nil, err
	}
	s, value := &steady{began: time.Now()}, noise.values(1, recordBytes)[0]
	running, end := context.WithCancel(ctx)
	var sending sync.WaitGroup
	sending.Go(func() {
		for next := time.Now(); running.Err() == nil; next = next.Add(time.Second / time.Duration(rate)) {
			time.Sleep(time.Until(next))
			due := next
			cl.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				s.mu.Lock()
				defer s.mu.Unlock()
				if n := len(s.done); n == 0 || len(s.done[n-1]) == rate {
					s.done = append(s.done, make([]timing, 0, rate))
				}
				last := &s.done[len(s.done)-1]
				if *last = append(*last, timing{due.Sub(s.began), time.Since(due)}); err != nil {
					s.err = err
				}
			})
		}
	})
	s.stop = sync.OnceValue(func() error {
		defer cl.Close()
		end()
		sending.Wait()
		err := cl.Flush(ctx)
		s.mu.Lock()
		defer s.mu.Unlock()
		return errors.Join(err, s.err)
	})
	return s, nil
}

// between returns the sorted times of the records that were due in a period. Call it after stop.
func (s *steady) between(from, until time.Time) (took []time.Duration) {
	for _, t := range slices.Concat(s.done...) {
		if due := s.began.Add(t.due); due.After(from) && due.Before(until) {
			took = append(took, t.took)
		}
	}
	slices.Sort(took)
	return took
}

func (s *steady) p99(from, until time.Time) float64 {
	took := s.between(from, until)
	return ms(took[len(took)*99/100])
}
