package config

import (
	"math"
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
