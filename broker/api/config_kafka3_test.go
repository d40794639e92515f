package api

import (
	"strings"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

func TestKafka3SettingsWaitForTheirFormat(t *testing.T) {
	topic := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "t"}
	brokers := metadata.ConfigResource{Type: metadata.ResourceBroker}
	// Format 6 stores any unknown broker key. Such a key must not block other changes.
	brokersKey, _ := metadata.NamedConfigKey(brokers)
	stored := metadata.EncodeConfigs(map[string]string{"log.message.format.version": "2.8"})

	for _, level := range []int16{metadata.Format6, metadata.Format7} {
		_, op := new(metadata.Image).SetFormat(level)
		kvs := []store.KV{{Key: brokersKey, Value: stored, ModRevision: 1}, {Key: op.Key, Value: op.Value, ModRevision: 1}}
		r, err := metadata.Load(kvs, 1, func(key string, err error) { t.Errorf("%s: %v", key, err) })
		if err != nil {
			t.Fatal(err)
		}
		values, _, _ := config.Parse(nil)
		validate, _ := ConfigRules(values, 1, r.Image)
		for _, tc := range []struct {
			resource   metadata.ConfigResource
			key, value string
			waits      bool
		}{
			{topic, "segment.bytes", "1048575", true},
			{topic, "segment.bytes", "1048576", false},
			{topic, "message.format.version", "2.8", true},
			{topic, "message.downconversion.enable", "true", true},
			{topic, "message.timestamp.difference.max.ms", "9", true},
			{brokers, "log.segment.bytes", "14", true},
			{brokers, "log.message.timestamp.difference.max.ms", "9", true},
			{brokers, "log.message.format.version", "2.8", false},
		} {
			err := validate(tc.resource, map[string]string{tc.key: tc.value})
			rejected := tc.waits && level < metadata.Format7
			if (err != nil) != rejected || rejected && !strings.Contains(err.Error(), "are upgraded") {
				t.Errorf("%s=%s in format %d: %v", tc.key, tc.value, level, err)
			}
		}
	}
}
