package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
)

// startTopics creates the topics of Config.Topics. It does not change topics that exist already.
type startTopics struct {
	list       []config.NewTopic
	earlier    *metadata.Image // from before a reset, or nil
	alone      bool
	controller *controller.Controller
	set        *replica.Set
	logger     *slog.Logger
	lack       atomic.Pointer[error] // why the topics do not exist yet; nil if they exist
}

// prepare checks the topics before the broker accepts connections. A single node also creates them, so the first client can already use
// them. In a cluster they wait for `finish`, because the controller must first unfence this broker.
func (s *startTopics) prepare(ctx context.Context) error {
	if len(s.list) == 0 {
		return nil
	}
	_, err := s.request(ctx, true)
	if err != nil && (s.alone || !errors.Is(err, kerr.InvalidReplicationFactor)) { // in a cluster, the other brokers may still be starting
		return err
	}
	for _, t := range s.list {
		for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
			if why := config.TopicDefs().WithoutEffect(key, t.Configs[key]); why != "" {
				s.logger.Warn(why, "key", key, "topic", t.Name)
			}
		}
	}
	if !s.alone {
		s.lack.Store(new(errors.New("the broker is creating the topics of its configuration")))
		return nil
	}
	revision, err := s.request(ctx, false)
	if err != nil {
		return err
	}
	return s.await(ctx, revision)
}

// retryTopics is the time between two attempts to create the topics, if the metadata does not change in the meantime.
const retryTopics = time.Second

// finish creates the topics that `prepare` has left, and waits until this broker serves them. The broker already serves clients, so an
// error does not end it: there may not be enough brokers for the replicas yet. `limit` is the time for an attempt, and until a warning.
func (s *startTopics) finish(ctx context.Context, limit time.Duration) error {
	if s.lack.Load() == nil {
		return nil
	}
	late := time.After(limit)
	for {
		changed := s.controller.Changed()
		attempt, cancel := context.WithTimeout(ctx, limit)
		revision, err := s.request(attempt, false)
		cancel()
		if err == nil {
			return s.await(ctx, revision)
		}
		s.lack.Store(&err)
		select {
		case <-changed:
		case <-time.After(retryTopics):
		case <-late:
			s.logger.Warn("the broker serves clients, but it still cannot create the topics of its configuration", "err", err)
		case <-ctx.Done():
			return err
		}
	}
}

func (s *startTopics) await(ctx context.Context, revision int64) error {
	if err := s.set.Await(ctx, revision); err != nil {
		return fmt.Errorf("opening the partitions of new topics: %w", err)
	}
	s.lack.Store(nil)
	return nil
}

// before returns an answer for /readyz that asks `ready` only when the topics exist.
func (s *startTopics) before(ready func() error) func() error {
	return func() error {
		if lack := s.lack.Load(); lack != nil {
			return *lack
		}
		return ready()
	}
}

// request asks the controller to create the topics. If validateOnly is true, the controller only checks
// whether it could create them. Existing topics are no error, because another broker can have the same list. From the returned
// revision on, the metadata has all topics.
func (s *startTopics) request(ctx context.Context, validateOnly bool) (revision int64, err error) {
	topics := make([]controller.NewTopic, len(s.list))
	for i, t := range s.list {
		topics[i] = controller.NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Configs: t.Configs}
		if s.earlier != nil {
			topics[i].Succeeds, _ = s.earlier.Topic(t.Name)
		}
	}
	results, revision := s.controller.CreateTopics(ctx, topics, validateOnly)
	for _, r := range results {
		switch {
		case r.Err == nil || errors.Is(r.Err, kerr.TopicAlreadyExists):
		case err == nil || errors.Is(err, kerr.InvalidReplicationFactor): // more brokers can solve InvalidReplicationFactor, so another error replaces it
			err = fmt.Errorf("creating topic %s: %w", r.Name, r.Err)
		}
	}
	return revision, err
}
