package config

// The keys of tiered storage that Kafka lacks.
var (
	Tier = unlistedKey[string]("blumfeld.tier", null, Rule{},
		"Where topics with remote.storage.enable keep their old records: s3://BUCKET/PREFIX or file:///FOLDER. The flag --tier sets it.")
	TierCacheBytes = unlistedKey[int64]("blumfeld.tier.cache.bytes", "134217728", atLeast(4<<20),
		"The memory for records and indexes from the bucket, in bytes. It is used only while old records are read.")
	TierReadOnly = unlistedKey[bool]("blumfeld.tier.read.only", "false", Rule{},
		"Whether the broker only reads the bucket. Set it on a copy of a cluster whose original still runs.")
	TierStopMs = unlistedKey[int]("blumfeld.tier.stop.ms", "5000", atLeast(0),
		"The longest time for which a broker that is told to stop uploads its latest records and snapshots, in milliseconds.")
	TierUploadMs = unlistedKey[int]("blumfeld.tier.upload.ms", "300000", atLeast(100),
		"The time within which a record is uploaded although its segment is not full, in milliseconds. Metadata, offsets and schemas are uploaded as often.")
)
