package config

// The broker keys for applications that were written for Kafka 3 or older.
var (
	KafkaDefaults = unlistedKey[int]("blumfeld.kafka.defaults", "4", between(3, 4),
		"The Kafka version whose defaults apply to properties that are not set: 3 for Kafka 3.9, or 4. Use the same value on every node.")
	LegacyClientsEnable = unlistedKey[bool]("blumfeld.legacy.clients.enable", "true", Rule{},
		"Whether the broker serves the protocol versions that Kafka 4.0 removed (KIP-896). False restricts it to Kafka 4's versions.")
)
