package api

import (
	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/security/token"
)

// controllerConfig returns what the active controller has published of its properties, with its dynamic configuration.
func controllerConfig(d *Deps) config.Values {
	image := d.Controller.Image()
	active := d.Controller.ActiveController(image)
	return EffectiveConfig(config.Published(active.Properties), active.NodeID, image)
}

// automaticTopic returns a topic that a client has only mentioned. For such a topic the broker's own properties come before those of the
// active controller (KIP-1211).
func automaticTopic(v config.Values, name string) controller.NewTopic {
	t := controller.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1}
	if config.NumPartitions.IsSet(v) {
		t.Partitions = int32(config.NumPartitions.Of(v))
	}
	if config.DefaultReplicationFactor.IsSet(v) {
		t.ReplicationFactor = max(int16(config.DefaultReplicationFactor.Of(v)), 1)
	}
	return t
}

// mayDeleteTopics is delete.topic.enable. Deviation: Kafka ignores the broker's property.
func mayDeleteTopics(d *Deps) bool {
	return config.DeleteTopicEnable.Of(d.Config) && config.DeleteTopicEnable.Of(controllerConfig(d))
}

// tokenRules returns the rules for issuing and renewing delegation tokens.
func tokenRules(d *Deps) token.Rules {
	rules, active := d.Config.TokenRules(), controllerConfig(d)
	rules.MaxLifetime = config.DelegationTokenMaxLifetimeMs.Preferring(active, d.Config)
	rules.Lifetime = config.DelegationTokenExpiryTimeMs.Preferring(active, d.Config)
	return rules
}
