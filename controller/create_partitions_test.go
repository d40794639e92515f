package controller

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

func TestTopicsWithFixedPartitionCount(t *testing.T) {
	for _, test := range []struct {
		topic string
		owned bool // by the cluster's schema registry
		want  error
	}{
		{metadata.ConsumerOffsetsTopic, false, kerr.InvalidPartitions},
		{metadata.TransactionStateTopic, false, kerr.InvalidPartitions},
		{metadata.ShareGroupStateTopic, false, kerr.InvalidPartitions},
		{metadata.SchemasTopic, true, kerr.InvalidPartitions},
		{metadata.SchemasTopic, false, nil},
	} {
		c := start(t, store.NewMem(), Options{}, metadata.Broker{ID: 1})
		topic := NewTopic{Name: test.topic, Partitions: 1, ReplicationFactor: 1}
		if test.owned {
			topic.Configs = map[string]string{"blumfeld.schema.registry.owner": c.Image().ClusterID()}
		}
		created, revision := c.CreateTopics(t.Context(), []NewTopic{topic}, false)
		if created[0].Err != nil {
			t.Fatal(created[0].Err)
		}
		if _, err := c.WaitRevision(t.Context(), revision); err != nil {
			t.Fatal(err)
		}
		grown, _ := c.CreatePartitions(t.Context(), []NewPartitions{{Topic: test.topic, Count: 7}}, false)
		if !errors.Is(grown[0].Err, test.want) {
			t.Errorf("%s, owned %t: error %v, want %v", test.topic, test.owned, grown[0].Err, test.want)
		}
	}
}
