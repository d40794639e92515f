package config

// The keys of work queues, which Kafka lacks.
var (
	ShareRetryBackoffMs = groupKey[int64]("share.retry.backoff.ms", "0", queueDuration(), Medium,
		"How long a record waits after its first release or expired lock, in milliseconds. "+
			"The wait doubles with each further delivery. 0 disables the backoff.", ofQueue)
	ShareRetryBackoffMaxMs = groupKey[int64]("share.retry.backoff.max.ms", "900000", queueDuration(), Medium,
		"The maximum retry backoff, in milliseconds. It must not be set below share.retry.backoff.ms. "+
			"If it is not set, it is the larger of its default and share.retry.backoff.ms.", ofQueue)
	ShareOrdering = groupKey[string]("share.ordering", "none", oneOf("none", "key"), Medium,
		"With key, records with the same key in a partition are delivered one at a time, in offset order. "+
			"It can be changed only while the group has no members.", ofQueue)
	ShareDeliveryDelayMs = groupKey[int64]("share.delivery.delay.ms", "0", queueDuration(), Medium,
		"How long after its timestamp a record becomes available to this share group, in milliseconds.", ofQueue)
	ShareDeliveryTimeHeader = groupKey[string]("share.delivery.time.header", "", Rule{kind: headerName}, Medium,
		"The name of a record header that holds the record's earliest delivery time, "+
			"as decimal milliseconds since the Unix epoch. An empty value disables it.", ofQueue)

	ShareQueueMemoryBytes = unlistedKey[int64]("blumfeld.share.queue.memory.bytes", "134217728", atLeast(4<<20),
		"The memory for the unfinished and cached records of all share groups "+
			"that use retry backoff, key order or delay, in bytes.")
)
