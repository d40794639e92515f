package config

import (
	"maps"
	"slices"
	"strconv"
)

// synonym is a broker key that gives a topic key or group key its default: the value of the broker key, multiplied by `unit`.
type synonym struct {
	key  *Def
	unit int64
}

const (
	minuteMs = 60 * 1000
	hourMs   = 60 * minuteMs
)

// convert converts a value of the broker key to the unit of the topic key.
func (s synonym) convert(value string) string {
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && s.unit != 1 {
		return strconv.FormatInt(n*s.unit, 10)
	}
	return value
}

// topicValue returns the effective value of a topic key, or false if the key has no
// value. It ignores an invalid override.
func (v Values) topicValue(d *Def, overrides map[string]string) (string, bool) {
	if given, ok := overrides[d.Name]; ok {
		if normal, err := d.Parse(given); err == nil {
			return normal, true
		}
	}
	v = v.forTopic(overrides)
	for _, s := range d.synonyms {
		value, ok := v.inheritedValue(s.key)
		if !ok {
			continue
		}
		value = s.convert(value)
		if d == TopicRetentionMs.def && integer(value) < 0 {
			return "-1", true // every negative time means no limit
		}
		return value, true
	}
	return v.defaultOf(d), !d.Null
}

// TopicDefaults returns the value of each key for a topic without overrides, including the keys that DescribeTopic omits.
func (v Values) TopicDefaults() map[string]string {
	defaults := make(map[string]string)
	for d := range TopicDefs().All() {
		if value, ok := v.topicValue(d, nil); ok {
			defaults[d.Name] = value
		}
	}
	return defaults
}

// TopicConfig is a topic's effective configuration. Sizes are in bytes, times in
// milliseconds.
type TopicConfig struct {
	Compact, Delete bool // cleanup.policy; both can be false

	SegmentBytes                          int
	SegmentMs, SegmentJitterMs            int64
	SegmentIndexBytes                     int
	IndexIntervalBytes                    int
	RetentionMs, RetentionBytes           int64 // -1: no limit
	FlushMessages, FlushMs                int64 // MaxInt64: the operating system decides when to flush
	FileDeleteDelayMs                     int64
	Preallocate                           bool
	MaxMessageBytes                       int
	MaxDecompressedBytes                  int  // of one record
	LogAppendTime                         bool // message.timestamp.type
	TimestampBeforeMaxMs                  int64
	TimestampAfterMaxMs                   int64
	Downconversion                        bool   // message.downconversion.enable
	CompressionType                       string // producer, uncompressed, gzip, snappy, lz4, zstd
	GzipLevel, LZ4Level, ZstdLevel        int    // GzipLevel -1 means gzip's default
	MinInSyncReplicas                     int
	UncleanLeaderElection                 bool
	MinCleanableDirtyRatio                float64
	DeleteRetentionMs                     int64
	MinCompactionLagMs                    int64
	MaxCompactionLagMs                    int64
	RemoteStorage                         bool
	LocalRetentionMs, LocalRetentionBytes int64 // -2: same as RetentionMs, RetentionBytes
}

// Topic returns the effective configuration of a topic with these overrides. It
// ignores invalid overrides.
func (v Values) Topic(overrides map[string]string) TopicConfig {
	policy := TopicCleanupPolicy.Of(v, overrides)
	c := TopicConfig{
		Compact:                slices.Contains(policy, "compact"),
		Delete:                 slices.Contains(policy, "delete"),
		SegmentBytes:           TopicSegmentBytes.Of(v, overrides),
		SegmentMs:              TopicSegmentMs.Of(v, overrides),
		SegmentJitterMs:        TopicSegmentJitterMs.Of(v, overrides),
		SegmentIndexBytes:      TopicSegmentIndexBytes.Of(v, overrides),
		IndexIntervalBytes:     TopicIndexIntervalBytes.Of(v, overrides),
		RetentionMs:            TopicRetentionMs.Of(v, overrides),
		RetentionBytes:         TopicRetentionBytes.Of(v, overrides),
		FlushMessages:          v.flushMessages(overrides),
		FlushMs:                TopicFlushMs.Of(v, overrides),
		FileDeleteDelayMs:      TopicFileDeleteDelayMs.Of(v, overrides),
		Preallocate:            TopicPreallocate.Of(v, overrides),
		MaxMessageBytes:        TopicMaxMessageBytes.Of(v, overrides),
		MaxDecompressedBytes:   TopicMaxDecompressedMessageBytes.Of(v, overrides),
		LogAppendTime:          TopicMessageTimestampType.Of(v, overrides) == "LogAppendTime",
		TimestampBeforeMaxMs:   v.timestampLimit(TopicMessageTimestampBeforeMaxMs, overrides),
		TimestampAfterMaxMs:    v.timestampLimit(TopicMessageTimestampAfterMaxMs, overrides),
		Downconversion:         TopicMessageDownconversionEnable.Of(v, overrides),
		CompressionType:        TopicCompressionType.Of(v, overrides),
		GzipLevel:              TopicCompressionGzipLevel.Of(v, overrides),
		LZ4Level:               TopicCompressionLZ4Level.Of(v, overrides),
		ZstdLevel:              TopicCompressionZstdLevel.Of(v, overrides),
		MinInSyncReplicas:      TopicMinInSyncReplicas.Of(v, overrides),
		UncleanLeaderElection:  TopicUncleanLeaderElectionEnable.Of(v, overrides),
		MinCleanableDirtyRatio: TopicMinCleanableDirtyRatio.Of(v, overrides),
		DeleteRetentionMs:      TopicDeleteRetentionMs.Of(v, overrides),
		MinCompactionLagMs:     TopicMinCompactionLagMs.Of(v, overrides),
		MaxCompactionLagMs:     TopicMaxCompactionLagMs.Of(v, overrides),
		RemoteStorage:          TopicRemoteStorageEnable.Of(v, overrides),
		LocalRetentionMs:       TopicLocalRetentionMs.Of(v, overrides),
		LocalRetentionBytes:    TopicLocalRetentionBytes.Of(v, overrides),
	}
	if small, ok := v.topicValue(TopicInternalSegmentBytes.def, overrides); ok {
		c.SegmentBytes = int(integer(small))
	}
	return c
}

// ValidateTopic returns an error if the topic key does not exist or does not
// accept the value.
func ValidateTopic(key, value string) error { return TopicDefs().Validate(key, value) }

// Validate returns an error if the key does not exist or does not accept the
// value.
func (t *Defs) Validate(key, value string) error {
	d, ok := t.Lookup(key)
	if !ok {
		return Error(t.unknown + key)
	}
	return d.Validate(value)
}

// validateAll validates several values. It checks first whether all keys exist. Then it
// checks the values in the order in which the files table_*.go list the keys.
func (t *Defs) validateAll(values map[string]string) error {
	keys := slices.Sorted(maps.Keys(values))
	for _, key := range keys {
		if _, ok := t.Lookup(key); !ok {
			return Error(t.unknown + key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return t.byName[a].rank - t.byName[b].rank })
	for _, key := range keys {
		if err := t.Validate(key, values[key]); err != nil {
			return err
		}
	}
	return nil
}

// ValidateTopic returns an error if a topic cannot have these overrides. It checks
// them together with the broker's defaults (Kafka's LogConfig.validate). The error
// is an [Error], which means INVALID_CONFIG.
func (v Values) ValidateTopic(overrides map[string]string) error {
	if err := TopicDefs().validateAll(overrides); err != nil {
		return err
	}
	c := v.Topic(overrides)
	if c.MinCompactionLagMs > c.MaxCompactionLagMs {
		return errorf("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)",
			c.MinCompactionLagMs, c.MaxCompactionLagMs)
	}
	if err := v.checkTieredTopic(overrides); err != nil {
		return err
	}
	if err := v.checkDeadLetters(overrides); err != nil {
		return err
	}
	return v.checkOwnedTopic(overrides)
}
