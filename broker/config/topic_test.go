package config

import (
	"errors"
	"math"
	"testing"
)

func TestTopicDefaults(t *testing.T) {
	got := parse(t, nil).Topic(nil)
	want := TopicConfig{
		Delete: true, SegmentBytes: 1 << 30, SegmentMs: 7 * 24 * hourMs, SegmentIndexBytes: 10 << 20, IndexIntervalBytes: 4096,
		RetentionMs: 7 * 24 * hourMs, RetentionBytes: -1, FlushMessages: math.MaxInt64, FlushMs: math.MaxInt64, FileDeleteDelayMs: 60000,
		MaxMessageBytes: 1<<20 + 12, MaxDecompressedBytes: math.MaxInt32 - 8, TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: hourMs, CompressionType: "producer",
		GzipLevel: -1, LZ4Level: 9, ZstdLevel: 3, MinInSyncReplicas: 1, MinCleanableDirtyRatio: 0.5, DeleteRetentionMs: 24 * hourMs,
		MaxCompactionLagMs: math.MaxInt64, LocalRetentionMs: -2, LocalRetentionBytes: -2, Downconversion: true,
	}
	if got != want {
		t.Errorf("the configuration of a topic without overrides is\n%+v\nwant\n%+v", got, want)
	}
	if zero := (Values{}).Topic(nil); zero != want {
		t.Errorf("the zero Values give a topic the configuration\n%+v\nwant\n%+v", zero, want)
	}
}

func TestTopicLayers(t *testing.T) {
	retention := func(c TopicConfig) int64 { return c.RetentionMs }
	for _, tc := range []struct {
		static, cluster, broker, topic string
		field                          func(TopicConfig) int64
		want                           int64
	}{
		{"log.retention.hours=1", "", "", "", retention, hourMs},
		{"log.retention.hours=1;log.retention.minutes=2", "", "", "", retention, 2 * minuteMs},
		{"log.retention.hours=1;log.retention.minutes=2;log.retention.ms=3", "", "", "", retention, 3},
		{"log.retention.minutes=2", "log.retention.ms=4", "", "", retention, 4},
		{"log.retention.minutes=2", "log.retention.ms=4", "log.retention.ms=5", "", retention, 5},
		{"log.retention.minutes=2", "log.retention.ms=4", "log.retention.ms=5", "retention.ms= 06", retention, 6},
		{"", "", "log.retention.ms=5", "retention.ms=x", retention, 5},
		{"log.retention.hours=-7", "", "", "", retention, -1},
		{"", "", "", "retention.ms=-1", retention, -1},
		{"log.roll.hours=2", "", "", "", func(c TopicConfig) int64 { return c.SegmentMs }, 2 * hourMs},
		{"log.roll.hours=2147483647", "", "", "", func(c TopicConfig) int64 { return c.SegmentMs }, math.MaxInt32 * hourMs},
		{"log.roll.jitter.hours=2", "", "log.roll.jitter.ms=3", "", func(c TopicConfig) int64 { return c.SegmentJitterMs }, 3},
		{"log.flush.scheduler.interval.ms=9", "", "", "", func(c TopicConfig) int64 { return c.FlushMs }, 9},
		{"message.max.bytes=9", "", "", "", func(c TopicConfig) int64 { return int64(c.MaxMessageBytes) }, 9},
		{"", "", "", "internal.segment.bytes=9", func(c TopicConfig) int64 { return int64(c.SegmentBytes) }, 9},
	} {
		v := parse(t, settings(tc.static)).With(settings(tc.broker), settings(tc.cluster))
		if got := tc.field(v.Topic(settings(tc.topic))); got != tc.want {
			t.Errorf("%+v: the value is %d, want %d", tc, got, tc.want)
		}
	}
	c := Values{}.Topic(settings("cleanup.policy=compact,delete;message.timestamp.type=LogAppendTime;preallocate=TRUE;compression.type=zstd"))
	if !c.Compact || !c.Delete || !c.LogAppendTime || !c.Preallocate || c.CompressionType != "zstd" {
		t.Errorf("the configuration %+v lacks one of the five overrides", c)
	}
	if c := (Values{}).Topic(settings("cleanup.policy=")); c.Compact || c.Delete {
		t.Errorf("an empty cleanup.policy gives Compact %v and Delete %v, want false and false", c.Compact, c.Delete)
	}
}

func TestValidateTopic(t *testing.T) {
	for _, tc := range []struct{ static, topic, want string }{
		{"", "", ""},
		{"", "retention.ms=5;cleanup.policy=compact", ""},
		{"", "nosuch=5", "Unknown topic config name: nosuch"},
		{"", "retention.ms=abc;zzz=5", "Unknown topic config name: zzz"},
		{"", "log.retention.ms=5", "Unknown topic config name: log.retention.ms"},
		{"", "retention.ms=-2", "Invalid value -2 for configuration retention.ms: Value must be at least -1"},
		{"", "cleanup.policy=x;retention.ms=abc;segment.bytes=abc", "Invalid value abc for configuration segment.bytes: Not a number of type INT"},
		{"", "segment.bytes=5", "Invalid value 5 for configuration segment.bytes: Value must be at least 14"},
		{"", "min.compaction.lag.ms=10;max.compaction.lag.ms=5", "conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)"},
		{"log.cleaner.max.compaction.lag.ms=5", "min.compaction.lag.ms=10", "conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)"},
		{"", "errors.deadletterqueue.group.enable=true;confluent.key.schema.validation=true", "A topic with errors.deadletterqueue.group.enable=true cannot use schema validation, because dead letters could be lost."},
		{"", "remote.storage.enable=true", "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."},
	} {
		got := ""
		if err := parse(t, settings(tc.static)).ValidateTopic(settings(tc.topic)); err != nil {
			got = err.Error()
		}
		if got != tc.want {
			t.Errorf("topic overrides %q: error %q\nwant %q", tc.topic, got, tc.want)
		}
	}
	if err := ValidateTopic("retention.ms", "5"); err != nil {
		t.Error(err)
	}
}

func TestGroupNumber(t *testing.T) {
	v := parse(t, settings("group.streams.session.timeout.ms=50000;group.streams.max.standby.replicas=1"))
	own := settings("streams.num.standby.replicas=5;streams.heartbeat.interval.ms=1;streams.acceptable.recovery.lag= 7 ;streams.session.timeout.ms=x")
	for key, want := range map[string]int64{
		"streams.num.standby.replicas":    1,
		"streams.heartbeat.interval.ms":   5000,
		"streams.acceptable.recovery.lag": 7,
		"streams.session.timeout.ms":      50000,
		"streams.assignment.interval.ms":  1000,
	} {
		if got := v.GroupNumber(own, key); got != want {
			t.Errorf("%s is %d, want %d", key, got, want)
		}
	}
}

// TestGroupString checks that the broker ignores blanks around the values of a group, as Kafka does.
func TestGroupString(t *testing.T) {
	v := parse(t, settings("group.streams.rack.aware.assignment.tags=cluster"))
	own := settings("share.isolation.level= read_committed;share.renew.acknowledge.enable=False ;streams.rack.aware.assignment.tags=zone, data center ")
	for _, tc := range []struct {
		own       map[string]string
		key, want string
	}{
		{own, "share.isolation.level", "read_committed"},
		{own, "share.renew.acknowledge.enable", "false"},
		{own, "streams.rack.aware.assignment.tags", "zone,data center"},
		{nil, "share.isolation.level", "read_uncommitted"},
		{nil, "streams.rack.aware.assignment.tags", "cluster"},
	} {
		if got := v.GroupString(tc.own, tc.key); got != tc.want {
			t.Errorf("overrides %v: %s is %q, want %q", tc.own, tc.key, got, tc.want)
		}
	}
}

func TestValidateGroup(t *testing.T) {
	for _, tc := range []struct{ static, group, want string }{
		{"", "consumer.session.timeout.ms= 50000 ;share.auto.offset.reset=earliest", ""},
		{"", "consumer.session.timeout.ms=5", "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."},
		{"", "consumer.session.timeout.ms=500000", "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."},
		{"", "consumer.session.timeout.ms=abc", "Invalid value abc for configuration consumer.session.timeout.ms: Not a number of type INT"},
		{"", "consumer.heartbeat.interval.ms=50000", "consumer.heartbeat.interval.ms must be in the range 5000 to 15000 inclusive."},
		{"", "share.record.lock.duration.ms=1000", "share.record.lock.duration.ms must be in the range 15000 to 60000 inclusive."},
		{"", "streams.num.standby.replicas=3", "streams.num.standby.replicas must be less than or equal to 2"},
		{"", "streams.num.warmup.replicas=21", "streams.num.warmup.replicas must be less than or equal to 20"},
		{"", "streams.task.offset.interval.ms=1", "streams.task.offset.interval.ms must be greater than or equal to 15000"},
		{"", "streams.rack.aware.assignment.tags=zone,cluster;streams.assignor.name=sticky", ""},
		{"", "streams.rack.aware.assignment.tags=zone, zone", "streams.rack.aware.assignment.tags must not contain duplicate tag keys."},
		{"", "streams.assignor.name=frob", "streams.assignor.name 'frob' is not a registered task assignor. Registered assignors are: [sticky]."},
		{"", "errors.deadletterqueue.topic.name=__dlq", "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'"},
		{"", "nosuch=1", "Unknown group config name: nosuch"},
		{"group.share.max.heartbeat.interval.ms=50000", "share.heartbeat.interval.ms=45000", "share.session.timeout.ms must be greater than share.heartbeat.interval.ms"},
	} {
		got := ""
		if err := parse(t, settings(tc.static)).ValidateGroup(settings(tc.group)); err != nil {
			got = err.Error()
		}
		if got != tc.want {
			t.Errorf("group overrides %q: error %q\nwant %q", tc.group, got, tc.want)
		}
	}
}

func TestValidateClientMetrics(t *testing.T) {
	for _, tc := range []struct {
		name, settings, want string
		request              bool // the error means INVALID_REQUEST
	}{
		{"m", "interval.ms=1000;metrics=a,b", "", false},
		{"", "interval.ms=1000", "Subscription name can't be empty", true},
		{"m", "interval.ms=50", "Invalid value 50 for interval.ms, interval must be between 100 and 3600000 (1 hour)", true},
		{"m", "interval.ms=abc", "Invalid value abc for configuration interval.ms: Not a number of type INT", false},
		{"m", "nosuch=1", "Unknown client metrics configuration: nosuch", true},
	} {
		checkMetrics(t, tc.name, settings(tc.settings), tc.want, tc.request)
	}
	for pattern, want := range map[string]string{
		"client_id=foo":                          "",
		"client_id=foo, client_source_port=90.*": "",
		"":                                       "",
		"foo=bar":                                "Illegal client matching pattern: foo=bar",
		"client_id":                              "Illegal client matching pattern: client_id",
		"client_id=[":                            "Illegal client matching pattern: client_id=[",
	} {
		checkMetrics(t, "m", map[string]string{"match": pattern}, want, false)
	}
}

func checkMetrics(t *testing.T, name string, settings map[string]string, want string, request bool) {
	t.Helper()
	err := ValidateClientMetrics(name, settings)
	got := ""
	if err != nil {
		got = err.Error()
	}
	if _, is := errors.AsType[RequestError](err); got != want || is != request {
		t.Errorf("subscription %q with %v: error %q, is a RequestError: %v\nwant %q, %v", name, settings, got, is, want, request)
	}
}

// TestWithoutEffect checks which keys get a warning. Most topic keys get their default from a broker
// key. Such a topic key has an effect if its broker key has an effect.
func TestWithoutEffect(t *testing.T) {
	const idle = "this property is accepted but has no effect"
	for _, tc := range []struct {
		defs             *Defs
		key, value, want string
	}{
		{TopicDefs(), "retention.ms", "5", ""},
		{TopicDefs(), "internal.segment.bytes", "5", ""},
		{TopicDefs(), "compression.type", "gzip", ""},
		{TopicDefs(), "remote.log.copy.disable", "true", ""},
		{BrokerDefs(), "num.io.threads", " 8", ""}, // the default
		{TopicDefs(), "leader.replication.throttled.replicas", "*", ""},
		{BrokerDefs(), "num.io.threads", "9", idle},
		{BrokerDefs(), "num.io.threads", "8", ""},
		{BrokerDefs(), "log.retention.ms", "9", ""},
		{BrokerDefs(), "leader.replication.throttled.rate", "9", ""},
		{BrokerDefs(), "replica.alter.log.dirs.io.max.bytes.per.second", "9", ""},
		{BrokerDefs(), "log.retention.mss", "9", "unknown property has no effect (did you mean log.retention.ms?)"},
		{BrokerDefs(), "my.own.plugin.key", "9", "unknown property has no effect"},
		{BrokerDefs(), "listener.name.a.ssl.client.auth", "none", ""},
		{BrokerDefs(), "listener.name.a.ssl.keystore.location", "x", ""},
		{BrokerDefs(), "listener.name.A.ssl.keystore.location", "x", idle},
		{BrokerDefs(), "listener.name.a.plain.ssl.client.auth", "none", idle},
		{BrokerDefs(), "listener.name.a.ssl.principal.mapping.rules", "DEFAULT", idle},
		{BrokerDefs(), "sasl.enabled.mechanisms", "PLAIN", idle},
		{BrokerDefs(), "rsm.config.x", "9", idle},
		{BrokerDefs(), "listener.name.internal.max.connections", "9", idle},
		{GroupDefs(), "errors.deadletterqueue.copy.record.enable", "true", ""},
		{ClientMetricsDefs(), "metrics", "*", ""},
	} {
		if got := tc.defs.WithoutEffect(tc.key, tc.value); got != tc.want {
			t.Errorf("WithoutEffect(%q, %q) = %q, want %q", tc.key, tc.value, got, tc.want)
		}
	}
}
