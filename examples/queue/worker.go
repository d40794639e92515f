package main

import (
	"context"
	"errors"
	"log"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// parallelJobs limits how many records the worker holds. All of them must finish before their locks expire.
const parallelJobs = 16

var (
	errInvalid     = errors.New("invalid job")
	errUnavailable = errors.New("database unavailable")
)

// run processes jobs until ctx ends.
func run(ctx context.Context, brokers []string, logger *log.Logger) error {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ShareGroup("workers"),
		kgo.ConsumeTopics("jobs"),
		kgo.ShareMaxRecords(parallelJobs),
		kgo.ShareMaxRecordsStrict(),
	)
	if err != nil {
		return err
	}
	defer client.Close() // sends the remaining acknowledgements

	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		for _, failed := range fetches.Errors() {
			if ctx.Err() == nil {
				logger.Printf("cannot fetch: %v", failed.Err)
			}
		}
		// The broker delivers one record of a key at a time, so these can run in parallel.
		var jobs sync.WaitGroup
		for job := range fetches.RecordsAll() {
			jobs.Go(func() { job.Ack(attempt(job, logger)) })
		}
		jobs.Wait() // the next poll would accept unfinished records
	}
	return nil
}

func attempt(job *kgo.Record, logger *log.Logger) kgo.AckStatus {
	err := process(job)
	switch {
	case err == nil:
		logger.Printf("%q %q: done", job.Key, job.Value)
		return kgo.AckAccept
	case errors.Is(err, errInvalid):
		logger.Printf("%q %q: %v, rejecting", job.Key, job.Value, err)
		return kgo.AckReject // becomes a dead letter
	default:
		logger.Printf("%q %q: %v, releasing", job.Key, job.Value, err)
		return kgo.AckRelease // is delivered again after the backoff
	}
}

// process simulates the application. A real one must tolerate a repeated job.
func process(job *kgo.Record) error {
	switch value := string(job.Value); {
	case value == "invalid":
		return errInvalid
	case value == "stuck", value == "flaky" && job.DeliveryCount() < 3:
		return errUnavailable
	}
	return nil
}
