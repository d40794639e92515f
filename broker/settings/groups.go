package settings

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/share/deadletter"
	"blumfeld/broker/share/leader"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
)

// ConsumerGroups returns a function that returns the settings of a consumer group.
func (l *Live) ConsumerGroups() func(string) *group.ConsumerConfig {
	size, assignors := config.GroupConsumerMaxSize.Of(l.static), config.AssignorNames(config.GroupConsumerAssignors.Of(l.static))
	return configsOf(l, func(v config.Values, own map[string]string) *group.ConsumerConfig {
		return &group.ConsumerConfig{
			Session:    config.Millis(config.ConsumerSessionTimeoutMs.Of(v, own)),
			Heartbeat:  config.Millis(config.ConsumerHeartbeatIntervalMs.Of(v, own)),
			Assignment: config.Millis(config.ConsumerAssignmentIntervalMs.Of(v, own)),
			MaxSize:    size,
			Assignors:  assignors,
		}
	})
}

// ShareGroups returns a function that returns the settings of a share group.
func (l *Live) ShareGroups() func(string) *group.ShareConfig {
	size := config.GroupShareMaxSize.Of(l.static)
	return configsOf(l, func(v config.Values, own map[string]string) *group.ShareConfig {
		return &group.ShareConfig{
			Session:    config.Millis(config.ShareSessionTimeoutMs.Of(v, own)),
			Heartbeat:  config.Millis(config.ShareHeartbeatIntervalMs.Of(v, own)),
			Assignment: config.Millis(config.ShareAssignmentIntervalMs.Of(v, own)),
			MaxSize:    size,
		}
	})
}

// StreamsGroups returns a function that returns the settings of a streams group.
func (l *Live) StreamsGroups() func(string) *group.StreamsConfig {
	size := config.GroupStreamsMaxSize.Of(l.static)
	return configsOf(l, func(v config.Values, own map[string]string) *group.StreamsConfig {
		c := group.StreamsConfig{
			Session:    config.Millis(config.StreamsSessionTimeoutMs.Of(v, own)),
			Heartbeat:  config.Millis(config.StreamsHeartbeatIntervalMs.Of(v, own)),
			Assignment: assignmentInterval(config.StreamsAssignmentIntervalMs, v, own),
			MaxSize:    size,
			Initial:    config.Millis(config.StreamsInitialRebalanceDelayMs.Of(v, own)),
			Standbys:   config.StreamsNumStandbyReplicas.Of(v, own),
			Tags:       config.StreamsRackAwareAssignmentTags.Of(v, own),
		}
		c.OffsetInterval = config.Millis(config.StreamsTaskOffsetIntervalMs.Of(v, own))
		c.RecoveryLag = config.StreamsAcceptableRecoveryLag.Of(v, own)
		return &c
	})
}

// configsOf returns a function that returns the settings of a group. The function `build` creates these settings. `build` is slow. So the
// returned function remembers its results until the broker's dynamic configuration or the configuration of the group changes. All groups
// without a configuration of their own share the same settings.
func configsOf[C any](l *Live, build func(v config.Values, own map[string]string) *C) func(group string) *C {
	type result struct {
		group    string // "": all groups without a configuration of their own
		revision int64  // of the configuration of the group
		values   *config.Values
		settings *C
	}
	var common atomic.Pointer[result]
	var others [256]atomic.Pointer[result] // each place has the newest result for a group whose id has this hash
	seed := maphash.MakeSeed()
	return func(name string) *C {
		now, place := result{values: l.current.Load()}, &common
		own, revision := l.newest().Configs(metadata.ConfigResource{Type: metadata.ResourceGroup, Name: name})
		if len(own) > 0 {
			now.group, now.revision, place = name, revision, &others[maphash.String(seed, name)%uint64(len(others))]
		}
		if r := place.Load(); r != nil && r.group == now.group && r.revision == now.revision && r.values == now.values {
			return r.settings
		}
		r := &result{now.group, now.revision, now.values, build(*now.values, own)}
		place.Store(r)
		return r.settings
	}
}

// assignmentInterval returns the time between two assignments. It is negative if the interval has Kafka's default value, because then the
// administrator has probably not set it. Such a group computes its assignments more often than in Kafka.
func assignmentInterval(key config.GroupKey[int], v config.Values, own map[string]string) time.Duration {
	if key.IsDefault(v, own) {
		return -1
	}
	return config.Millis(key.Of(v, own))
}

// Delivery returns a function that returns the rules by which the members of a share group get records.
func (l *Live) Delivery() func(string) *leader.Config {
	return configsOf(l, func(v config.Values, own map[string]string) *leader.Config {
		c := leader.Config{ReadCommitted: config.ShareIsolationLevel.Of(v, own) == "read_committed"}
		c.MaxDeliveries, c.MaxRecords = int16(config.ShareDeliveryCountLimit.Of(v, own)), config.SharePartitionMaxRecordLocks.Of(v, own)
		c.Lock, c.Renew = config.Millis(config.ShareRecordLockDurationMs.Of(v, own)), config.ShareRenewAcknowledgeEnable.Of(v, own)
		c.Reset.Earliest, c.Reset.Back = config.OffsetReset(config.ShareAutoOffsetReset.Of(v, own))
		c.DeadLetters = config.ErrorsDeadLetterQueueTopicName.Of(v, own) != "" && l.newest().FeatureLevel(controller.ShareVersion) >= deadLettersLevel
		c.Queue = config.QueueRules(own)
		return &c
	})
}

// deadLettersLevel is the lowest level of share.version at which share groups have dead letters.
const deadLettersLevel = 2

// DeadLetterQueue returns the dead letter topic of a share group.
func (l *Live) DeadLetterQueue(image *metadata.Image, group string) deadletter.Queue {
	own, values := image.GroupConfigs(group), l.At(image)
	q := deadletter.Queue{
		Topic:  config.ErrorsDeadLetterQueueTopicName.Of(values, own),
		Copy:   config.ErrorsDeadLetterQueueCopyRecordEnable.Of(values, own),
		Prefix: config.ErrorsDeadLetterQueueTopicNamePrefix.Of(values),
		Create: config.ErrorsDeadLetterQueueAutoCreateTopicsEnable.Of(values),
	}
	if t, ok := image.Topic(q.Topic); ok {
		q.Partitions, q.Mirrored = int32(len(t.Partitions)), t.Mirrored()
		q.Enabled = config.TopicErrorsDeadLetterQueueGroupEnable.Of(values, t.Configs)
		q.MaxBytes = config.TopicMaxMessageBytes.Of(values, t.Configs)
	}
	return q
}
