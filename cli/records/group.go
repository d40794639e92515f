package records

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/internal/topicread"
)

func (s *consumption) groupOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumerGroup(s.Group),
		kgo.ConsumeTopics(s.names()...),
		// All members need one assignor in common. These are the defaults of Java, librdkafka and franz-go.
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer(), kgo.CooperativeStickyBalancer()),
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(time.Second),
		kgo.BlockRebalanceOnPoll(),
		kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			for p, at := range s.starts {
				if offset, assigned := offsets[p.topic][p.partition]; assigned && offset.EpochOffset().Offset < 0 {
					offsets[p.topic][p.partition] = kgo.NewOffset().At(at.next)
				}
			}
			return offsets, nil
		}),
	}
}

// resumeGroup continues at the committed offsets. Where the group has none, it stores a start that the user has chosen. Otherwise the next
// run would choose another start in each partition of which this run prints nothing, and skip or repeat records.
func (s *consumption) resumeGroup(ctx context.Context) error {
	commits, err := s.commits(ctx)
	if err != nil {
		return err
	}
	var chosen kadm.Offsets
	for p, at := range s.unread {
		if next, ok := commits[p]; ok {
			s.unread[p] = span{next, at.end}
		} else if s.Start != (Start{}) {
			chosen.AddOffset(p.topic, p.partition, at.next, -1)
		}
	}
	if len(chosen) == 0 {
		return nil
	}
	err = Retry(ctx, s.Call.Timeout, func(ctx context.Context) error {
		return kadm.NewClient(s.asker).CommitAllOffsets(ctx, s.Group, chosen)
	})
	if err != nil && !errors.Is(err, kerr.UnknownMemberID) { // a group with members takes commits only from them
		return fmt.Errorf("group %q: %w", s.Group, err)
	}
	return nil
}

// commits returns the committed offsets of the group by partition.
func (s *consumption) commits(ctx context.Context) (map[source]int64, error) {
	var fetched kadm.OffsetResponses
	err := Retry(ctx, s.Call.Timeout, func(ctx context.Context) (err error) {
		if fetched, err = kadm.NewClient(s.asker).FetchOffsets(ctx, s.Group); err != nil {
			return err
		}
		return fetched.Error()
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("group %q: %w", s.Group, err)
	}
	commits := make(map[source]int64)
	fetched.Each(func(commit kadm.OffsetResponse) {
		if commit.At >= 0 {
			commits[source{commit.Topic, commit.Partition}] = commit.At
		}
	})
	return commits, nil
}

// commit commits the printed records, also after ctx has ended.
func (s *consumption) commit(ctx context.Context) error {
	s.client.AllowRebalance() // a rebalance that has begun must end first
	if err := Retry(context.WithoutCancel(ctx), s.Call.Timeout, s.client.CommitMarkedOffsets); err != nil {
		return fmt.Errorf("offset commit failed, so group %q will receive the last records again: %w", s.Group, err)
	}
	return nil
}

// isTransient reports whether a member can join its group again after this error.
func isTransient(err error) bool {
	return !topicread.IsFinal(err) || errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration)
}
