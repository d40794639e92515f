package config

// The audit log's keys, which Kafka does not have.
var (
	AuditEnable = unlistedKey[bool]("blumfeld.audit.enable", "true", Rule{},
		"Whether the node records administrative changes, failed authentication and denied requests in its audit log.")
	AuditDir = unlistedKey[string]("blumfeld.audit.dir", "", Rule{},
		"The directory of the audit log. The default is audit in the metadata directory. Nodes must not share it.")
	AuditRetentionBytes = unlistedKey[int64]("blumfeld.audit.retention.bytes", "67108864", atLeast(2<<20),
		"The maximum size of the audit log on each node. Half of it is reserved for changes.")
)
