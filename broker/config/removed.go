package config

import "strings"

// removed reports whether a key of Kafka 3 exists neither in Kafka 4 nor in this broker. The broker ignores such a key
// with a warning, so that it starts with an old server.properties.
func removed(key string) bool {
	if strings.HasPrefix(key, "zookeeper.") || strings.HasPrefix(key, "password.encoder.") {
		return true
	}
	switch key {
	case "auto.include.jmx.reporter", "broker.id.generation.enable", "control.plane.listener.name",
		"controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms",
		tokenMasterKey, "eligible.leader.replicas.enable", "group.coordinator.new.enable",
		"group.share.enable", "group.share.max.groups",
		"inter.broker.protocol.version", "leader.imbalance.per.broker.percentage",
		"metadata.log.segment.min.bytes", "metrics.jmx.blacklist", "metrics.jmx.whitelist", "offsets.commit.required.acks",
		"replication.quota.inter.broker.enable", "reserved.broker.max.id":
		return true
	}
	return false
}
