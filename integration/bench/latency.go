package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"golang.org/x/sync/errgroup"
)

const endToEndRate = 1000

func endToEndRow() row {
	return row{name: "producer to consumer, 1,000 records/s", setup: onOneBroker, warmsUp: true,
		pairs: 2, period: 2 * time.Second, overhead: 500 * time.Millisecond, metrics: []metric{p50, p99},
		run: endToEndAt(endToEndRate)}
}

func endToEndAt(rate int) rowWork {
	return func(ctx context.Context, l load, b *broker) ([]measured, error) {
		return endToEnd(ctx, schedule{rate: rate, workers: 2, period: l.period}, b)
	}
}

// message is an encoded Produce request with one record. The record's value begins with the time when the message is
// due.
type message struct {
	*wire
	req          *kmsg.ProduceRequest
	request      []byte
	batch, value int // position of the batch in the request, and of the value in the batch
	size         int // bytes of the batch
}

func newMessage(w *wire, topic string) *message {
	value := noise.values(1, 100)[0]
	batch := encodeBatch([][]byte{value})
	req := produceRequest(topic, batch, 1)
	request := w.encode(req)
	return &message{w, req, request, bytes.Index(request, batch), bytes.Index(batch, value), len(batch)}
}

// at writes a time into the message and returns the request.
func (m *message) at(d time.Duration) []byte {
	b := m.request[m.batch : m.batch+m.size]
	binary.BigEndian.PutUint64(b[m.value:], uint64(d))
	setChecksum(b)
	return m.request
}

// send returns when the message is acknowledged.
func (m *message) send(due time.Duration) error {
	response, err := m.wire.send(m.at(due))
	if err == nil {
		err = checkProduced(m.wire, m.req, response)
	}
	return err
}

// endToEnd sends messages on a schedule, and reads them at the end of the topic.
func endToEnd(ctx context.Context, s schedule, b *broker) (_ []measured, err error) {
	defer func() { err = errors.Join(err, b.deleteKeptTopic(ctx)) }()
	topic, err := topicShape{partitions: 1}.keep(ctx, b)
	if err != nil {
		return nil, err
	}
	running, alive := errgroup.WithContext(ctx)
	messages := make([]*message, s.workers)
	for i := range messages {
		w, err := dial(alive, b.addr)
		if err != nil {
			return nil, err
		}
		defer w.Close()
		messages[i] = newMessage(w, topic)
	}
	began := time.Now()
	var took []time.Duration
	running.Go(func() (err error) {
		took, err = receive(alive, b.addr, topic, began, 1+s.requests())
		return err
	})
	running.Go(func() error {
		if err := messages[0].send(0); err != nil { // this message only opens the log
			return err
		}
		_, err := s.run(alive, func(i int, due time.Time) error { return messages[i].send(due.Sub(began)) })
		return err
	})
	if err := running.Wait(); err != nil {
		return nil, err
	}
	return []measured{latency.of(took[1:])}, nil
}

// receive reads n messages and returns the latency of each.
func receive(ctx context.Context, addr, topic string, began time.Time, n int) (took []time.Duration, err error) {
	w, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer w.Close()
	m := newMessage(w, topic)
	req := fetchRequest(topic, 0, 1<<20, 1, 500*time.Millisecond)
	resp := kmsg.NewPtrFetchResponse()
	for len(took) < n {
		if err := w.ask(req, resp); err != nil {
			return nil, err
		}
		now := time.Since(began)
		p := resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return nil, err
		}
		bytes, records := wholeBatches(p.RecordBatches)
		if bytes != int(records)*m.size {
			return nil, fmt.Errorf("%d messages have %d bytes, want %d bytes each", records, bytes, m.size)
		}
		for b := p.RecordBatches[:bytes]; len(b) > 0; b = b[m.size:] {
			took = append(took, now-time.Duration(binary.BigEndian.Uint64(b[m.value:])))
		}
		req.Topics[0].Partitions[0].FetchOffset += records
	}
	return took, nil
}
