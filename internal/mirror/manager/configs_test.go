package manager

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
)

func TestConfigurationFromKafka3(t *testing.T) {
	const none = "9223372036854775807"
	entry := func(key, value string, source kmsg.ConfigSource) sourceConfig {
		return sourceConfig{Name: key, Value: &value, Source: source}
	}
	theirs := []sourceConfig{
		entry("segment.bytes", "1024", kmsg.ConfigSourceDynamicTopicConfig),
		entry("message.timestamp.difference.max.ms", "9", kmsg.ConfigSourceDynamicTopicConfig),
		entry("message.timestamp.after.max.ms", none, kmsg.ConfigSourceDefaultConfig),
		entry("message.downconversion.enable", "true", kmsg.ConfigSourceDefaultConfig),
		entry("message.format.version", "2.8-IV1", kmsg.ConfigSourceStaticBrokerConfig),
	}
	for _, tc := range []struct {
		format  int16
		want    map[string]string
		omitted int
	}{
		{metadata.Format6, map[string]string{}, 2},
		{metadata.Format7, map[string]string{"segment.bytes": "1024", "message.timestamp.difference.max.ms": "9"}, 0},
	} {
		maps.Copy(tc.want, map[string]string{"retention.ms": "-1", "retention.bytes": "-1", "message.timestamp.after.max.ms": none})
		got, omitted := newConfigurer(mirror.Spec{}, config.Values{}, tc.format).wish("t", theirs)
		if !maps.Equal(got, tc.want) || len(omitted) != tc.omitted {
			t.Errorf("format %d: copies %v and omits %v, want %v and %d omitted", tc.format, got, omitted, tc.want, tc.omitted)
		}
	}
}
