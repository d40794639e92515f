package api

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// CreateTopics (key 19), versions 0 to 7. Implements KIP-4 (with ValidateOnly), KIP-464 (-1 selects the default number
// of partitions or replicas), KIP-525 (the response contains the configuration, version 5), KIP-599
// (THROTTLING_QUOTA_EXCEEDED, version 6), KIP-516 (topic ID, version 7).
//
// Deviation: the response waits until this broker serves the topic. Kafka responds once the topic is in the metadata,
// so clients may still have to wait for partition leaders.

func createTopics(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.CreateTopicsRequest)
	out := in.ResponseKind().(*kmsg.CreateTopicsResponse)

	budget := d.responseBudget(r)
	size := 0
	if r.Version >= 5 {
		size = len(in.Topics) * config.TopicDefs().Len() * configEntrySize
	}
	if err := budget.check(size); err != nil {
		return Reply{Hangup: err} // fail before any topic is created
	}

	topics := make([]controller.NewTopic, 0, len(in.Topics))
	var denied []controller.TopicResult
	for _, t := range in.Topics {
		if r.checkTopicOrCluster(acl.Create, t.Topic) == nil {
			topics = append(topics, newTopic(t))
		} else {
			denied = append(denied, controller.TopicResult{
				Name: t.Topic,
				Err:  clientError(kerr.TopicAuthorizationFailed, "Authorization failed."),
			})
		}
	}

	var results []controller.TopicResult
	err := withinTimeout(ctx, in.TimeoutMillis, func(ctx context.Context) {
		var revision int64
		results, revision = createTopicsInQuota(ctx, d, r, topics, in.ValidateOnly)
		awaitApplied(ctx, d, revision)
	})
	if err != nil {
		for _, t := range topics {
			results = append(results, controller.TopicResult{Name: t.Name, Err: err})
		}
	}
	if err := budget.take(size); err != nil {
		return Reply{Hangup: err}
	}

	active := controllerConfig(d)
	own := dynamicConfig(d)
	for _, res := range append(results, denied...) {
		out.Topics = append(out.Topics, creationResult(r, res, active, own))
		if res.Err != nil || in.ValidateOnly {
			continue
		}
		resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: res.Name}
		for _, key := range slices.Sorted(maps.Keys(res.Topic.Configs)) {
			warnIfWithoutEffect(d, resource, key, res.Topic.Configs[key])
		}
	}
	return respond(out)
}

// creationResult returns the response entry for one topic. See createdConfigs for the two configurations.
func creationResult(r *Request, res controller.TopicResult, active, own config.Values) kmsg.CreateTopicsResponseTopic {
	o := kmsg.NewCreateTopicsResponseTopic()
	o.Topic = res.Name
	o.NumPartitions, o.ReplicationFactor = -1, -1
	o.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	if res.Err != nil {
		o.ErrorCode, o.ErrorMessage = code(res.Err), message(res.Err)
		return o
	}

	o.TopicID = res.Topic.ID
	if !r.May(acl.DescribeConfigs, acl.Topic(res.Name)) {
		o.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		return o
	}

	o.NumPartitions = int32(len(res.Topic.Partitions))
	o.ReplicationFactor = res.Topic.ReplicationFactor()
	if r.Version >= 5 {
		o.Configs = createdConfigs(active, own, res.Topic)
	}
	return o
}

// newTopic converts a requested topic to the controller's representation.
func newTopic(t kmsg.CreateTopicsRequestTopic) controller.NewTopic {
	n := controller.NewTopic{
		Name:              t.Topic,
		Partitions:        t.NumPartitions,
		ReplicationFactor: t.ReplicationFactor,
		Configs:           make(map[string]string, len(t.Configs)),
	}
	for _, c := range t.Configs {
		if c.Value == nil {
			n.NullConfigs = append(n.NullConfigs, c.Name)
			continue
		}
		n.Configs[c.Name] = *c.Value // as in Kafka, the last value of a duplicate key wins
	}
	for _, a := range t.ReplicaAssignment {
		n.Assignments = append(n.Assignments, controller.ReplicaAssignment{
			Partition: a.Partition,
			Replicas:  a.Replicas,
		})
	}
	return n
}

// withinTimeout runs a control operation with the client's timeout. If the timeout is not positive, it returns
// errTimedOut and does not run the operation. In Kafka the operation would expire in the controller's queue.
func withinTimeout(ctx context.Context, ms int32, operation func(ctx context.Context)) error {
	if ms <= 0 {
		return errTimedOut
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(ms)*time.Millisecond)
	defer cancel()
	operation(ctx)
	return nil
}

// errTimedOut has no message, as in Kafka.
var errTimedOut = &controller.Error{Code: kerr.RequestTimedOut}

// awaitApplied waits until this broker has applied a metadata revision. A timeout is only logged: the change is already
// committed, so the response must report success.
func awaitApplied(ctx context.Context, d *Deps, revision int64) {
	if err := d.await(ctx, revision); err != nil {
		d.Logger.Warn("metadata change committed but not yet applied on this broker", "revision", revision, "err", err)
	}
}

// createdConfigs returns the effective configuration of a new topic. As in Kafka, the active controller's settings take
// precedence over the broker's.
func createdConfigs(active, own config.Values, t *metadata.Topic) []kmsg.CreateTopicsResponseTopicConfig {
	out := []kmsg.CreateTopicsResponseTopicConfig{}
	ofController := active.CreatedTopic(t.Configs)
	for _, e := range own.CreatedTopic(t.Configs) {
		// The two lists can differ in the keys that Kafka 4 removed.
		i := slices.IndexFunc(ofController, func(other config.Entry) bool { return other.Name == e.Name })
		if i >= 0 && ofController[i].Source != config.SourceDefault {
			e = ofController[i]
		}
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name = e.Name
		c.Value = e.Value
		c.Source = int8(e.Source)
		c.ReadOnly = e.ReadOnly
		c.IsSensitive = e.Sensitive
		out = append(out, c)
	}
	return out
}

// dynamicConfig returns the broker's configuration, including dynamic overrides.
func dynamicConfig(d *Deps) config.Values {
	return EffectiveConfig(d.Config, d.NodeID, d.appliedImage())
}
