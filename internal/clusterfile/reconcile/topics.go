package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/plan"
)

// createdTopic is the broker's description of a topic that it has created, or would create.
type createdTopic struct {
	partitions int32
	config     clusterfile.Config // the effective values
	existed    bool               // another client was faster, and the other fields are unknown
}

// createTopics sizes its requests by what an earlier validation returned, if there was one.
func (s *session) createTopics(
	ctx context.Context, topics []clusterfile.Topic, validated map[string]createdTopic, validateOnly bool,
) (map[string]createdTopic, error) {
	const assumedPartitions = 10
	records := func(t clusterfile.Topic) int {
		return 1 + len(t.Config) + int(cmp.Or(t.Partitions, validated[t.Name].partitions, assumedPartitions))
	}

	results := make(map[string]createdTopic)
	var problems clusterfile.Problems
	for _, chunk := range split(topics, records) {
		in := kmsg.NewPtrCreateTopicsRequest()
		in.TimeoutMillis, in.ValidateOnly = s.timeoutMillis(len(chunk)), validateOnly
		for _, t := range chunk {
			in.Topics = append(in.Topics, createRequest(t))
		}
		out, err := in.RequestWith(ctx, s.Kafka)
		if err != nil {
			return nil, err
		}
		positions := positionsOf(chunk)
		for _, t := range out.Topics {
			err := responseError(t.ErrorCode, t.ErrorMessage)
			if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
				problems = append(problems, positions[t.Topic].Errorf("cannot create topic %s: %w", t.Topic, err))
			}
			result := createdTopic{max(t.NumPartitions, 0), make(clusterfile.Config), err != nil}
			for _, c := range t.Configs {
				if c.Value != nil {
					result.config[c.Name] = *c.Value
				}
			}
			results[t.Topic] = result
		}
	}
	slices.SortStableFunc(problems, func(a, b *clusterfile.Problem) int { return cmp.Compare(a.Line, b.Line) })
	return results, problems.Err()
}

func createRequest(t clusterfile.Topic) kmsg.CreateTopicsRequestTopic {
	r := kmsg.CreateTopicsRequestTopic{
		Topic: t.Name, NumPartitions: cmp.Or(t.Partitions, -1), ReplicationFactor: cmp.Or(t.Replicas, -1),
	}
	for key, value := range t.Config {
		r.Configs = append(r.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return r
}

func positionsOf(topics []clusterfile.Topic) map[string]clusterfile.Position {
	positions := make(map[string]clusterfile.Position)
	for _, t := range topics {
		positions[t.Name] = t.Position
	}
	return positions
}

func (s *session) growTopics(ctx context.Context, topics []clusterfile.Topic, validateOnly bool) error {
	var problems clusterfile.Problems
	for _, chunk := range split(topics, func(t clusterfile.Topic) int { return int(t.Partitions) }) {
		in := kmsg.NewPtrCreatePartitionsRequest()
		in.TimeoutMillis, in.ValidateOnly = s.timeoutMillis(len(chunk)), validateOnly
		for _, t := range chunk {
			in.Topics = append(in.Topics, kmsg.CreatePartitionsRequestTopic{Topic: t.Name, Count: t.Partitions})
		}
		out, err := in.RequestWith(ctx, s.Kafka)
		if err != nil {
			return err
		}
		positions := positionsOf(chunk)
		for _, t := range out.Topics {
			if err := responseError(t.ErrorCode, t.ErrorMessage); err != nil {
				problems = append(problems,
					positions[t.Topic].Errorf("cannot add partitions to topic %s: %w", t.Topic, err))
			}
		}
	}
	return problems.Err()
}

// deleteTopics deletes by ID, so that it spares a topic that was recreated while the user reviewed the plan.
func (s *session) deleteTopics(ctx context.Context, topics []*admin.Topic) error {
	for _, chunk := range split(topics, func(t *admin.Topic) int { return len(t.Partitions) }) {
		in := kmsg.NewPtrDeleteTopicsRequest()
		in.TimeoutMillis = s.timeoutMillis(len(chunk))
		names := make(map[[16]byte]string)
		for _, t := range chunk {
			names[t.ID] = t.Name
			in.Topics = append(in.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: t.ID})
		}
		out, err := in.RequestWith(ctx, s.Kafka)
		if err != nil {
			return err
		}
		if len(out.Topics) != len(chunk) {
			return errors.New("cannot delete topics: the broker does not support topic IDs")
		}
		for _, t := range out.Topics {
			if err := responseError(t.ErrorCode, t.ErrorMessage); err != nil && !errors.Is(err, kerr.UnknownTopicID) {
				return fmt.Errorf("cannot delete topic %s: %w", names[t.TopicID], err)
			}
		}
	}
	return nil
}

// timeoutMillis is the time that a broker may take to change a number of topics.
func (s *session) timeoutMillis(topics int) int32 {
	return int32((s.Timeout + time.Duration(topics)*timePerPartition).Milliseconds())
}

// hasTopics reports whether a broker has applied the steps for topics.
func hasTopics(ctx context.Context, broker kmsg.Requestor, steps plan.Steps) (bool, error) {
	out, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
	if err != nil {
		return false, err
	}
	partitions, ids := make(map[string]int32), make(map[[16]byte]bool)
	for _, t := range out.Topics {
		if t.Topic != nil {
			partitions[*t.Topic], ids[t.TopicID] = int32(len(t.Partitions)), true
		}
	}
	isMissing := func(t clusterfile.Topic) bool { return partitions[t.Name] == 0 }
	isShort := func(t clusterfile.Topic) bool { return partitions[t.Name] < t.Partitions }
	remains := func(t *admin.Topic) bool { return ids[t.ID] }
	isPending := slices.ContainsFunc(steps.CreateTopics, isMissing) || slices.ContainsFunc(steps.GrowTopics, isShort) ||
		slices.ContainsFunc(steps.DeleteTopics, remains)
	return !isPending, nil
}
