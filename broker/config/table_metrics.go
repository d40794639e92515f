package config

// The broker keys for /metrics.
var (
	MetricsPerPartition = unlistedKey[bool]("blumfeld.metrics.per.partition", "true", Rule{},
		"Whether /metrics has series for each partition. The sums for each topic are always there.")
	MetricsMaxGroups = unlistedKey[int]("blumfeld.metrics.max.groups", "1000", atLeast(0),
		"How many of the groups that a broker coordinates get series of their own in /metrics. Groups with members come first.")
	MetricsMaxClientSeries = unlistedKey[int]("blumfeld.metrics.max.client.series", "50000", atLeast(0),
		"How many series a broker keeps of the metrics that all its clients push.")
)
