package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const deadLetterTopic = "dlq.jobs"

type deadLetter struct {
	offset     int64 // of the job
	deliveries int
	key, value []byte
	written    time.Time // by the leader's clock, rounded down
}

// deadLetters collects the dead letters of all groups.
type deadLetters struct {
	mu      sync.Mutex
	byGroup map[string][]deadLetter
}

// follow reads the dead-letter topic until ctx ends.
func (l *deadLetters) follow(ctx context.Context, c *cluster) error {
	cl, err := c.connectAsAdmin(kgo.ConsumeTopics(deadLetterTopic))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		for _, r := range cl.PollFetches(ctx).Records() {
			if err := l.add(r); err != nil {
				return fmt.Errorf("dead letter %d: %w", r.Offset, err)
			}
		}
	}
	return ctx.Err()
}

func (l *deadLetters) add(r *kgo.Record) error {
	headers := make(map[string]string)
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	offset, offsetErr := strconv.ParseInt(headers["__dlq.errors.offset"], 10, 64)
	deliveries, countErr := strconv.Atoi(headers["__dlq.errors.delivery.count"])
	if err := errors.Join(offsetErr, countErr); err != nil {
		return err
	}
	group := headers["__dlq.errors.group"]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byGroup[group] = append(l.byGroup[group], deadLetter{offset, deliveries, r.Key, r.Value, r.Timestamp})
	return nil
}

func (l *deadLetters) of(group string) []deadLetter {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.byGroup[group])
}
