package settings

import (
	"testing"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

func TestTierFollowsTheGivenImage(t *testing.T) {
	for format, uploads := range map[string]bool{"4": false, "5": true} {
		replay, err := metadata.Load([]store.KV{
			{Key: "meta/configs/brokers/", Value: metadata.EncodeConfigs(map[string]string{"log.retention.ms": "-1"}), ModRevision: 1},
			{Key: "meta/format", Value: []byte(format), ModRevision: 1},
		}, 1, func(key string, err error) { t.Error(key, err) })
		if err != nil {
			t.Fatal(err)
		}
		p := NewLive(config.Values{}, nil).Tier(replay.Image(), &metadata.Topic{Configs: map[string]string{"remote.storage.enable": "true"}})
		if p.Total.Ms != -1 || p.CopyDisabled == uploads {
			t.Errorf("in format %s, the policy is %+v", format, p)
		}
	}
}

func TestImportedTopicIsNotTieredWithoutTier(t *testing.T) {
	topic := &metadata.Topic{Configs: map[string]string{"remote.storage.enable": "true"}, Partitions: make([]metadata.PartitionState, 1)}
	if NewLive(config.Values{}, nil).Topic(new(metadata.Image), topic).Log.Tiered {
		t.Error("consumers of expired offsets would wait for a bucket")
	}
}
