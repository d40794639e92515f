package config

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

func TestKafkaDefaults(t *testing.T) {
	for _, tc := range []struct {
		name      string
		given     Properties
		overrides map[string]string
		want      int64
	}{
		{"Kafka 4 by default", nil, nil, 3600000},
		{"Kafka 3", Properties{"blumfeld.kafka.defaults": "3"}, nil, math.MaxInt64},
		{"the broker's setting wins", Properties{"blumfeld.kafka.defaults": "3", "log.message.timestamp.after.max.ms": "3600000"}, nil, 3600000},
		{"the topic's setting wins", Properties{"blumfeld.kafka.defaults": "3"}, map[string]string{"message.timestamp.after.max.ms": "5"}, 5},
	} {
		v, warnings, err := Parse(tc.given)
		if err != nil || len(warnings) > 0 {
			t.Fatalf("%s: warnings %v, error %v", tc.name, warnings, err)
		}
		if got := v.Topic(tc.overrides).TimestampAfterMaxMs; got != tc.want {
			t.Errorf("%s: message.timestamp.after.max.ms is %d, want %d", tc.name, got, tc.want)
		}
	}
	if _, _, err := Parse(Properties{"blumfeld.kafka.defaults": "2"}); err == nil {
		t.Error("blumfeld.kafka.defaults=2 is accepted")
	}
}

func parsed(t *testing.T, properties string) Values {
	t.Helper()
	v, _, err := Parse(Properties(settings(properties)))
	if err != nil {
		t.Fatalf("%s: %v", properties, err)
	}
	return v
}

func TestTimestampDifference(t *testing.T) {
	const (
		none       = math.MaxInt64
		difference = "message.timestamp.difference.max.ms="
		before     = "message.timestamp.before.max.ms="
		after      = "message.timestamp.after.max.ms="
	)
	for _, tc := range []struct {
		broker, topic string
		before, after int64
	}{
		{"", difference + "9", 9, 9},
		{"", difference + "86400000", 86400000, 86400000},
		{"", difference + "9223372036854775807", none, none},
		{"", difference + "9;" + after + "5", 9, 5},
		{"", difference + "9;" + before + "50", 50, 9},
		{"", difference + "9;" + after + "9223372036854775807", 9, 9},
		{"log." + difference + "7", "", 7, 7},
		{"log." + difference + "7", after + "50", 7, 50},
		{"log." + difference + "7", difference + "9", 7, 7},
		{"log." + difference + "7", after + "9223372036854775807", 7, 7},
		{"log." + after + "3600000", difference + "9", 9, 3600000},
		{"log." + difference + "7;log." + after + "5", "", 7, 5},
	} {
		for _, defaults := range []string{";blumfeld.kafka.defaults=3", ";blumfeld.kafka.defaults=4"} {
			c := parsed(t, tc.broker+defaults).Topic(settings(tc.topic))
			if c.TimestampBeforeMaxMs != tc.before || c.TimestampAfterMaxMs != tc.after {
				t.Errorf("broker %q, topic %q: the limits are %d and %d, want %d and %d",
					tc.broker+defaults, tc.topic, c.TimestampBeforeMaxMs, c.TimestampAfterMaxMs, tc.before, tc.after)
			}
		}
	}
}

func TestDownconversion(t *testing.T) {
	for _, tc := range []struct {
		broker, topic string
		want          bool
	}{
		{"", "", true},
		{"", "message.downconversion.enable=false", false},
		{"log.message.downconversion.enable=false", "", false},
		{"log.message.downconversion.enable=false", "message.downconversion.enable=true", true},
	} {
		if got := parsed(t, tc.broker).Topic(settings(tc.topic)).Downconversion; got != tc.want {
			t.Errorf("broker %q, topic %q: down-conversion is %v", tc.broker, tc.topic, got)
		}
	}
}

// summary returns the value, source and synonyms of a key, or "" if it is not listed.
func summary(entries []Entry, key string) string {
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == key })
	if i < 0 {
		return ""
	}
	text := fmt.Sprintf("%s/%d", *entries[i].Value, entries[i].Source)
	for _, s := range entries[i].Synonyms {
		text += fmt.Sprintf(" %s/%d", *s.Value, s.Source)
	}
	return text
}

func TestDescribeKafka3(t *testing.T) {
	const (
		kafka3 = "blumfeld.kafka.defaults=3"
		none   = "9223372036854775807"
		format = "message.format.version"
		after  = "message.timestamp.after.max.ms"
	)
	for _, tc := range []struct{ broker, topic, key, ofTopic, ofBroker string }{
		{"", "", format, "", ""},
		{kafka3, "", format, "3.0-IV1/5 3.0-IV1/5", "3.0-IV1/5 3.0-IV1/5"},
		{"", format + "=2.8", format, "2.8/1 2.8/1 3.0-IV1/5", ""},
		{"log.message.downconversion.enable=false", "", "message.downconversion.enable", "false/4 false/4 true/5", "false/4 false/4 true/5"},
		{"", "", after, "3600000/5 3600000/5", "3600000/5 3600000/5"},
		{kafka3, "", after, none + "/5 " + none + "/5", none + "/5 " + none + "/5"},
		{kafka3 + ";log." + after + "=5", "", after, "5/4 5/4 " + none + "/5", "5/4 5/4 " + none + "/5"},
		{"", "message.timestamp.difference.max.ms=9", after, none + "/5 " + none + "/5", "3600000/5 3600000/5"},
		{"log.message.timestamp.difference.max.ms=7", "", after, "7/5 " + none + "/5", none + "/5 " + none + "/5"},
	} {
		v, overrides := parsed(t, tc.broker), settings(tc.topic)
		if got := summary(v.DescribeTopic(overrides, nil), tc.key); got != tc.ofTopic {
			t.Errorf("broker %q, topic %q: %s is %q, want %q", tc.broker, tc.topic, tc.key, got, tc.ofTopic)
		}
		if got := summary(v.DescribeBroker(nil), "log."+tc.key); got != tc.ofBroker {
			t.Errorf("broker %q: log.%s is %q, want %q", tc.broker, tc.key, got, tc.ofBroker)
		}
	}
}

func TestPropertiesOfKafka3(t *testing.T) {
	for _, tc := range []struct{ given, key, want string }{
		{"log.segment.bytes=14", "log.segment.bytes", "14"},
		{"metadata.log.segment.bytes=1024;metadata.log.segment.min.bytes=12", "metadata.log.segment.bytes", "1024"},
		{"remote.log.manager.copier.thread.pool.size=-1", "remote.log.manager.copier.thread.pool.size", "10"},
		{"remote.log.manager.expiration.thread.pool.size=-1", "remote.log.manager.expiration.thread.pool.size", "10"},
		{"node.id=-1;broker.id=7", "node.id", "7"},
		{"process.roles=", "process.roles", "broker,controller"},
		{"listeners=PLAINTEXT://localhost:1,", "listeners", "PLAINTEXT://localhost:1"},
		{"log.dirs=/a,,/b", "log.dirs", "/a,/b"},
		{"delegation.token.master.key=old", "delegation.token.secret.key", "old"},
		{"delegation.token.master.key=old;delegation.token.secret.key=new", "delegation.token.secret.key", "new"},
		{"group.share.enable=false;group.share.max.groups=10;metrics.jmx.whitelist=x", "num.partitions", "1"},
		{"blumfeld.kafka.defaults=3", "num.recovery.threads.per.data.dir", "1"},
	} {
		if got := parsed(t, tc.given).String(tc.key); got != tc.want {
			t.Errorf("%s: %s is %q, want %q", tc.given, tc.key, got, tc.want)
		}
	}
	if _, warnings, _ := Parse(Properties{"blumfeld.kafka.defaults": "3", "group.coordinator.threads": "1"}); len(warnings) > 0 {
		t.Errorf("warnings for a default of Kafka 3: %v", warnings)
	}
}
