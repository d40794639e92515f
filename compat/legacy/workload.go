package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"blumfeld/internal/lib/backoff"
)

// stallLimit exceeds the session timeout, for which a restarted consumer waits. An unnecessary restart on a slow host
// loses no records, because the new consumer resumes at the committed offset.
const stallLimit = 45 * time.Second

// restartLimit applies to the producer and to the consumer separately. A case has one failover, so a client that keeps
// failing after restarts indicates a broker bug.
const restartLimit = 2

var errRestartLimit = errors.New("too many restarts")

// workload is an old producer and an old consumer on one partition, with the history of both.
type workload struct {
	*scenario
	producer, consumer *driver
	supervised         bool // restart the client after the failures that it is known for

	producerRestarts, consumerRestarts int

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

// step produces one batch and collects the consumer's output.
func (w *workload) step() error {
	if !backoff.Sleep(w.ctx, writeInterval) {
		return errors.Join(w.ctx.Err(), w.lastError)
	}
	if err := w.produce(); err != nil {
		return fmt.Errorf("the producer: %w", err)
	}
	return w.collect()
}

// produce sends a new batch. A rejected batch is not an error, and is not sent again.
func (w *workload) produce() error {
	w.attempts++
	acknowledged, err := w.producer.produce(numbered(fmt.Sprint("batch", w.attempts), 3))
	if err == nil {
		w.batches++
		w.acknowledged = append(w.acknowledged, w.client.view(acknowledged)...)
		return nil
	}
	w.lastError = err
	if w.supervised && w.client.crashesInFailover {
		return w.restartProducer(err)
	}
	if errors.Is(err, errRejected) {
		return nil
	}
	return err
}

func (w *workload) collect() error {
	records, err := w.consumer.received()
	for _, r := range records {
		w.consumed[r] = true
	}
	if errors.Is(err, errExited) && w.supervised && w.client.crashesInFailover {
		return w.restartConsumer(err)
	}
	if err != nil {
		return fmt.Errorf("the consumer: %w", err)
	}
	return nil
}

// countRestart adds a restart to the case's output, or fails if the client has reached restartLimit.
func (w *workload) countRestart(role string, restarts *int, cause error) error {
	if *restarts == restartLimit {
		return fmt.Errorf("%w: the %s failed again after %d: %w", errRestartLimit, role, *restarts, cause)
	}
	*restarts++
	w.notes = append(w.notes, fmt.Sprintf("%s restart %d of at most %d: %v", role, *restarts, restartLimit, cause))
	return nil
}

func (w *workload) restartProducer(cause error) (err error) {
	if err := w.countRestart("producer", &w.producerRestarts, cause); err != nil {
		return err
	}
	w.producer.kill()
	w.producer, err = w.startProducer("gzip")
	return err
}

func (w *workload) restartConsumer(cause error) error {
	if err := w.countRestart("consumer", &w.consumerRestarts, cause); err != nil {
		return err
	}
	w.consumer.kill()
	for r, err := w.consumer.next(); err == nil; r, err = w.consumer.next() {
		w.consumed[r] = true
	}
	consumer, err := w.startConsumer("earliest")
	if err != nil {
		return err
	}
	w.consumer = consumer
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
	if err := w.awaitConsumer(log.records); err != nil {
		return err
	}
	if len(w.consumed) != len(log.records) {
		return fmt.Errorf("the old client read %d distinct records, but the log has %d", len(w.consumed), len(log.records))
	}
	return nil
}

// awaitConsumer waits until the consumer has read and committed all records.
func (w *workload) awaitConsumer(records []record) error {
	began := time.Now()
	return w.await(func() error {
		if w.client.stallsInFailover && time.Since(began) > stallLimit {
			began = time.Now()
			if err := w.restartConsumer(fmt.Errorf("it did not catch up within %v", stallLimit)); err != nil {
				return err
			}
		}
		if err := w.collect(); err != nil {
			return err
		}
		if i := slices.IndexFunc(records, func(r record) bool { return !w.consumed[r] }); i >= 0 {
			return fmt.Errorf("the old client has not read %v", records[i])
		}
		return w.checkCommit(records[len(records)-1])
	})
}
