package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"blumfeld/internal/lib/backoff"
)

const stallLimit = 15 * time.Second

// workload is an old producer and an old consumer on one partition, with the history of both.
type workload struct {
	*scenario
	producer, consumer *driver

	attempts, batches int // sent, and acknowledged
	lastError         error
	acknowledged      []record
	consumed          map[record]bool
}

func startWorkload(s *scenario) (w *workload, err error) {
	w = &workload{scenario: s, consumed: make(map[record]bool)}
	if w.producer, err = s.startProducer("gzip"); err != nil {
		return nil, err
	}
	if w.consumer, err = s.startConsumer("earliest"); err != nil {
		return nil, err
	}
	return w, nil
}

// step produces one batch and collects the consumer's output. A rejected batch is not an error, and is not sent again.
func (w *workload) step() error {
	if !backoff.Sleep(w.ctx, writeInterval) {
		return errors.Join(w.ctx.Err(), w.lastError)
	}
	w.attempts++
	acknowledged, err := w.producer.produce(numbered(fmt.Sprint("batch", w.attempts), 3))
	switch {
	case err == nil:
		w.batches++
		w.acknowledged = append(w.acknowledged, w.client.view(acknowledged)...)
	case errors.Is(err, errRejected):
		w.lastError = err
	default:
		return errors.Join(fmt.Errorf("the producer: %w", err), w.lastError)
	}
	return w.collect()
}

func (w *workload) collect() error {
	records, err := w.consumer.received()
	for _, r := range records {
		w.consumed[r] = true
	}
	if err != nil {
		return fmt.Errorf("the consumer: %w", err)
	}
	return nil
}

// verify compares the history with the log. Without idempotence, the log may also contain retried and rejected batches.
func (w *workload) verify() error {
	log, err := w.readLog()
	if err != nil {
		return err
	}
	for _, r := range w.acknowledged {
		if !slices.Contains(log.records, r) {
			return fmt.Errorf("the log does not contain the acknowledged record %v", r)
		}
	}
	if w.client.stallsInFailover {
		if err := w.restartIfStalled(log.records); err != nil {
			return err
		}
	}
	if err := w.await(func() error { return w.hasConsumed(log.records) }); err != nil {
		return err
	}
	if len(w.consumed) != len(log.records) {
		return fmt.Errorf("the old client read %d distinct records, but the log has %d", len(w.consumed), len(log.records))
	}
	return w.awaitCommit(log.records[len(log.records)-1])
}

func (w *workload) hasConsumed(records []record) error {
	if err := w.collect(); err != nil {
		return err
	}
	if i := slices.IndexFunc(records, func(r record) bool { return !w.consumed[r] }); i >= 0 {
		return fmt.Errorf("the old client has not read %v", records[i])
	}
	return nil
}

// restartIfStalled replaces a consumer that does not catch up within stallLimit. An unnecessary restart on a slow host
// does not change the result, because the new consumer resumes at the committed offset.
func (w *workload) restartIfStalled(records []record) (err error) {
	for began := time.Now(); time.Since(began) < stallLimit; backoff.Sleep(w.ctx, writeInterval) {
		if w.hasConsumed(records) == nil {
			return nil
		}
	}
	w.consumer.kill()
	for r, err := w.consumer.next(); err == nil; r, err = w.consumer.next() {
		w.consumed[r] = true
	}
	w.consumer, err = w.startConsumer("earliest")
	return err
}
