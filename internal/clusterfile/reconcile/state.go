package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
	"blumfeld/internal/lib/backoff"
)

// readState sends no request for a section that the file lacks, so the caller needs no permissions for it.
func (r *Run) readState(ctx context.Context, file *clusterfile.File) (*plan.State, error) {
	s, state := r.session, new(plan.State)
	err := s.readBrokers(ctx)
	if err != nil {
		return nil, err
	}

	if len(file.ACLs) > 0 || len(file.Users) > 0 {
		if state.Access, err = s.readAccess(ctx, !r.options.CreateOnly); err != nil {
			return nil, fmt.Errorf("cannot read the ACLs: %w", err)
		}
	}
	if len(file.Topics) > 0 {
		if state.Brokers, err = s.countBrokers(ctx); err != nil {
			return nil, err
		}
		err = s.retryWhileTopicsChange(ctx, func() (err error) {
			state.Topics, err = s.readDeclaredTopics(ctx, file.Topics, r.options)
			return err
		})
		if err != nil {
			return nil, err
		}
		if state.DefaultReplicasFit, err = s.defaultReplicasFit(ctx, file.Topics, state); err != nil {
			return nil, err
		}
	}
	if len(file.Groups) > 0 {
		if state.Groups, err = s.readGroups(ctx, file.Groups, r.options.Prune); err != nil {
			return nil, err
		}
	}
	if len(file.Users) > 0 {
		if state.Users, err = s.readUsers(ctx, file.Users, !r.options.CreateOnly); err != nil {
			return nil, err
		}
	}
	if len(file.Quotas) > 0 {
		if state.Quotas, err = s.admin.Quotas(ctx); err != nil {
			return nil, fmt.Errorf("cannot read the quotas: %w", err)
		}
	}
	if len(file.Schemas) > 0 {
		if state.Subjects, err = r.registry.read(ctx); err != nil {
			return nil, err
		}
	}
	return state, nil
}

func (s *session) readBrokers(ctx context.Context) error {
	m, err := s.admin.Metadata(ctx, []string{})
	if err != nil {
		return err
	}
	if len(m.Brokers) == 0 {
		return fmt.Errorf("the cluster has no active broker: %w", kerr.BrokerNotAvailable)
	}
	s.brokers = m.Brokers
	return nil
}

// countBrokers includes the brokers that are down, so that a degraded cluster is not mistaken for a single broker.
func (s *session) countBrokers(ctx context.Context) (int, error) {
	if len(s.brokers) > 1 {
		return len(s.brokers), nil
	}
	m, err := s.admin.Metadata(ctx, nil) // before Kafka 4.0, only its replicas reveal a fenced broker
	if err != nil {
		return 0, err
	}
	layout, err := s.admin.LayoutOf(ctx, m)
	if err != nil {
		return 0, err
	}
	return len(layout.Nodes), nil
}

// defaultReplicasFit asks a single broker to validate the first missing replicated topic with its default replication
// factor. Unlike reading the property, this needs no permission beyond creating the topic.
func (s *session) defaultReplicasFit(ctx context.Context, topics []clusterfile.Topic, state *plan.State) (bool, error) {
	i := slices.IndexFunc(topics, func(t clusterfile.Topic) bool { return t.Replicas > 1 && state.Topics[t.Name] == nil })
	if state.Brokers > 1 || i < 0 {
		return false, nil
	}
	_, err := s.createTopics(ctx, []clusterfile.Topic{{Name: topics[i].Name}}, nil, true)
	if _, rejected := errors.AsType[clusterfile.Problems](err); rejected {
		return false, nil
	}
	return err == nil, err
}

// retryWhileTopicsChange repeats a read in which a listed topic was unknown to a later request. Another client has then
// deleted it, or has created it so recently that not every broker knows it.
func (s *session) retryWhileTopicsChange(ctx context.Context, read func() error) error {
	pauses := backoff.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}
	for start := time.Now(); ; {
		err := read()
		isStale := errors.Is(err, kerr.UnknownTopicOrPartition)
		if !isStale || time.Since(start) > s.Timeout || !backoff.Sleep(ctx, pauses.Next()) {
			return err
		}
	}
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.GroupAuthorizationFailed)
}
