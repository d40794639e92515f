package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	manyConnections = 1000
	// idleEvery is the pause between two requests on one of many connections.
	idleEvery = 4 * time.Second
	// pollMessages is the number of messages for the waiting consumers. The producer sends one message every pollEvery.
	pollMessages = 20
	pollEvery    = 100 * time.Millisecond
)

func connectionRows() []row {
	many := show(manyConnections)
	return []row{
		{set: "connections", name: fmt.Sprintf("%s connections, each with a request every %v", many, idleEvery), run: mostlyIdle},
		{set: "connections", name: fmt.Sprintf("%s consumers wait at the end of one partition, a message every %v", many, pollEvery), run: longPolls},
	}
}

// dialMany opens n connections. The function `closeAll` closes them.
func dialMany(ctx context.Context, addr string, n int) (list []*wire, closeAll func(), err error) {
	closeAll = func() {
		for _, w := range list {
			w.Close()
		}
	}
	for range n {
		w, err := dial(ctx, addr)
		if err != nil {
			closeAll()
			return nil, nil, err
		}
		list = append(list, w)
	}
	return list, closeAll, nil
}

// mostlyIdle measures the CPU time that nearly idle connections cost.
func mostlyIdle(ctx context.Context, _ load, b *broker) ([]measured, error) {
	all, closeAll, err := dialMany(ctx, b.addr, manyConnections)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.Topics = 9, []kmsg.MetadataRequestTopic{}
	round := func(over time.Duration) (took []time.Duration, err error) {
		began := time.Now()
		for i, w := range all {
			time.Sleep(time.Until(began.Add(over * time.Duration(i) / manyConnections)))
			start := time.Now()
			if err := w.ask(req, kmsg.NewPtrMetadataResponse()); err != nil {
				return nil, err
			}
			took = append(took, time.Since(start))
		}
		return took, nil
	}
	if _, err := round(0); err != nil {
		return nil, err
	}
	var took []time.Duration
	c, err := b.costOf(func() error {
		took, err = round(idleEvery)
		return err
	})
	if err != nil {
		return nil, err
	}
	return append([]measured{{idleCores, c.cpu / idleEvery.Seconds()}}, latencies(took)...), nil
}

// longPolls wakes many consumers with each message. The latency of a message is the time until the last
// consumer has it.
func longPolls(ctx context.Context, _ load, b *broker) (list []measured, err error) {
	topic, err := newTopic(ctx, b.addr, 1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, deleteTopic(ctx, b.addr, topic)) }()
	all, closeAll, err := dialMany(ctx, b.addr, manyConnections)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	producer, err := dial(ctx, b.addr)
	if err != nil {
		return nil, err
	}
	defer producer.Close()
	m, req, err := newMessage(producer, topic)
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(all))
	got := make([]sync.WaitGroup, pollMessages) // for each message: the number of consumers that do not have the message yet
	for i := range got {
		got[i].Add(len(all))
	}
	var took []time.Duration
	c, err := b.costOf(func() error {
		var polling sync.WaitGroup
		defer polling.Wait()
		for i, w := range all {
			polling.Go(func() { errs[i] = poll(w, topic, got) })
		}
		for i := range got {
			time.Sleep(pollEvery)
			start := time.Now()
			response, err := producer.send(m.at(0))
			if err == nil {
				err = checkProduced(producer, req, response)
			}
			if err != nil {
				closeAll() // wakes all consumers
				return err
			}
			got[i].Wait()
			took = append(took, time.Since(start))
		}
		return nil
	})
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	for _, m := range latencies(took)[:1] {
		m.name += " until all consumers have it"
		list = append(list, m)
	}
	return append(list, measured{figure{costPrefix + " s/million responses", lowerIsBetter}, c.perMillion(manyConnections * pollMessages)}), nil
}

// poll fetches at the end of a topic until it has all messages. For each message it calls Done on the message's WaitGroup
// in `got`. If it fails, it also calls Done for the remaining messages, because the producer waits for them.
func poll(w *wire, topic string, got []sync.WaitGroup) error {
	n := 0
	defer func() {
		for ; n < len(got); n++ {
			got[n].Done()
		}
	}()
	req := fetchRequest(topic, 0, 1<<20, 1, 30*time.Second)
	resp := kmsg.NewPtrFetchResponse()
	for n < len(got) {
		if err := w.ask(req, resp); err != nil {
			return err
		}
		p := resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return err
		}
		_, records := wholeBatches(p.RecordBatches)
		req.Topics[0].Partitions[0].FetchOffset += records
		for ; records > 0; records-- {
			got[n].Done()
			n++
		}
	}
	return nil
}

// connectionMemoryRow needs a new broker: an old one has free memory, and a JVM has its whole heap from the start.
func connectionMemoryRow() row {
	return row{set: "sizing", own: true, noWarmUp: true, name: "a new broker gets " + show(manyConnections) + " connections with one request each", run: onNewBroker(connectionMemory)}
}

func connectionMemory(ctx context.Context, _ load, b *broker) ([]measured, error) {
	before, err := b.usage()
	if err != nil {
		return nil, err
	}
	all, closeAll, err := dialMany(ctx, b.addr, manyConnections)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 9
	for _, w := range all {
		if err := w.ask(req, kmsg.NewPtrMetadataResponse()); err != nil {
			return nil, err
		}
	}
	after, err := b.usage()
	return []measured{{figure{"RssAnon KiB/connection", lowerIsBetter}, float64(after.RSSAnon-before.RSSAnon) / 1024 / manyConnections}}, err
}
