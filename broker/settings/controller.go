package settings

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// StartController starts the controller of a node with its properties. If the metadata is new, the cluster gets the id clusterID, or a random
// id if clusterID is empty. `cluster` is nil for a single node.
func StartController(ctx context.Context, s store.Store, v config.Values, clusterID string, cluster *controller.ClusterOptions, logger *slog.Logger) (*controller.Controller, error) {
	return StartNodeController(ctx, s, v, clusterID, cluster, nil, logger)
}

// StartNodeController is StartController for a running node. checkTLS, which can be nil, gets the node's next configuration before a change is
// accepted, if this has dynamic keys for TLS or listeners. As in Kafka, only the node itself can check them: it has the files.
func StartNodeController(ctx context.Context, s store.Store, v config.Values, clusterID string, cluster *controller.ClusterOptions,
	checkTLS func(config.Values) error, logger *slog.Logger) (*controller.Controller, error) {
	firstUsers, err := v.FirstUsers()
	if err != nil {
		return nil, err
	}
	var c *controller.Controller
	onlyBroker := cluster != nil && !v.HasRole("controller")
	validate, listDefault := api.ConfigRules(v, NodeID(v), func() *metadata.Image { return c.Image() })
	validateHere := func(r metadata.ConfigResource, configs map[string]string) error {
		if err := validate(r, configs); err != nil || checkTLS == nil || r.Type != metadata.ResourceBroker || r.Name != strconv.Itoa(int(NodeID(v))) {
			return err
		}
		if !needsOwnCheck(configs) && !needsOwnCheck(c.Image().BrokerConfigs(r.Name)) {
			return nil
		}
		return checkTLS(v.With(configs, c.Image().BrokerConfigs("")))
	}
	c = controller.New(s, controller.Options{
		Cluster:                  cluster,
		NodeID:                   NodeID(v),
		ClusterID:                clusterID,
		DefaultPartitions:        int32(config.NumPartitions.Of(v)),
		DefaultReplicationFactor: int16(config.DefaultReplicationFactor.Of(v)),
		MinInsyncReplicas:        int32(config.MinInSyncReplicas.Of(v)),
		Publish:                  v.ToPublish(),
		OnlyBroker:               onlyBroker,
		UnstableFeatures:         config.UnstableFeatureVersionsEnable.Of(v),
		StaticVoters:             len(config.ControllerQuorumVoters.Of(v)) > 0 && len(config.ControllerQuorumBootstrapServers.Of(v)) == 0,
		WithoutELR:               v.HasKafka3Defaults(),
		Chosen:                   chosen(v),
		FirstUsers:               firstUsers,
		ConfigsValidator:         validateHere,
		ConfigGuard:              guardOrdering(s, v),
		ListDefault:              listDefault,
		Logger:                   logger,
	})
	if err := c.Start(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("metadata: %w", err)
	}
	if !onlyBroker { // otherwise the cluster may have no default yet
		warnAboutMinInsync(v, c.Image(), logger)
	}
	return c, nil
}

// WarnAboutController logs the properties of a broker that those of the controllers replace. The active controller has admitted the broker.
func WarnAboutController(v config.Values, c *controller.Controller, logger *slog.Logger) {
	image := c.Image()
	if !v.HasRole("controller") {
		warnAboutMinInsync(v, image, logger)
	}
	active, own := c.ActiveController(image), v.ToPublish()
	for _, key := range []string{
		config.NumPartitions.Name(), config.DefaultReplicationFactor.Name(),
		config.DelegationTokenMaxLifetimeMs.Name(), config.DelegationTokenExpiryTimeMs.Name(),
	} {
		if theirs := active.Properties[key]; theirs != "" && own[key] != "" && theirs != own[key] {
			logger.Warn("the active controller overrides this property with a different value", "key", key, "property", own[key],
				"controller", active.NodeID, "value", theirs)
		}
	}
}

// chosen returns controller.Options.Chosen.
func chosen(v config.Values) func(topic string) (factor, minInsync bool) {
	return func(topic string) (factor, minInsync bool) {
		switch topic {
		case metadata.ConsumerOffsetsTopic, metadata.SchemasTopic:
			return config.OffsetsTopicReplicationFactor.IsSet(v), config.MinInSyncReplicas.IsSet(v)
		case metadata.TransactionStateTopic:
			return config.TransactionStateLogReplicationFactor.IsSet(v), config.TransactionStateLogMinISR.IsSet(v)
		case metadata.ShareGroupStateTopic:
			return config.ShareCoordinatorStateTopicReplicationFactor.IsSet(v), config.ShareCoordinatorStateTopicMinISR.IsSet(v)
		}
		return config.DefaultReplicationFactor.IsSet(v), config.MinInSyncReplicas.IsSet(v)
	}
}

func needsOwnCheck(configs map[string]string) bool {
	for key := range configs {
		if strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "listener") {
			return true
		}
	}
	return false
}

// warnAboutMinInsync logs a warning if the property min.insync.replicas has no effect. The
// broker uses the property only at its first start: it becomes the cluster's default, which
// is part of the metadata. From then on, only the default in the metadata counts (KIP-966).
// There is no warning if the property has Kafka's default value, because then the user has
// probably not set it. Kafka never warns.
func warnAboutMinInsync(v config.Values, image *metadata.Image, logger *slog.Logger) {
	key := config.MinInSyncReplicas
	property, cluster := key.Of(v), key.Of(api.EffectiveConfig(v, NodeID(v), image))
	if !key.IsDefault(v) && property != cluster {
		logger.Warn("the property has no effect: a cluster-wide default overrides it", "key", key.Name(), "property", property, "cluster", cluster)
	}
}

// HeartbeatInterval returns the time between two heartbeats: broker.heartbeat.interval.ms, but at most 2/9 of the session timeout, which is
// the ratio of Kafka's defaults. Our default for the session timeout is shorter than Kafka's default for the interval. So without this limit,
// the controller would declare a living broker dead if its file has Kafka's interval. The lower limit is a pause between heartbeats if the
// configured interval is 0.
func HeartbeatInterval(v config.Values) time.Duration {
	interval, session := config.Millis(config.BrokerHeartbeatIntervalMs.Of(v)), SessionTimeout(v)
	return max(min(interval, session*2/9), 10*time.Millisecond)
}

// SessionTimeout returns how long the controller waits for a heartbeat before it fences a broker.
func SessionTimeout(v config.Values) time.Duration {
	return config.Millis(config.BrokerSessionTimeoutMs.Of(v))
}

// RegistrationTimeout returns how long a starting broker tries to register.
func RegistrationTimeout(v config.Values) time.Duration {
	return config.Millis(config.InitialBrokerRegistrationTimeoutMs.Of(v))
}
