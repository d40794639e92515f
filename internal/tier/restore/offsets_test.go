package restore

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/protocol/batch"
)

func TestOffsetOfAMirrorKeepsItsTime(t *testing.T) {
	for want, state := range map[int64]*metadata.Copy{1: {}, 2: nil} {
		topic := metadata.Topic{ID: [16]byte{7}, Partitions: []metadata.PartitionState{{Replicas: []int32{1}, Copy: state}}}
		replay, err := metadata.Load([]store.KV{
			{Key: metadata.PartitionKey(topic.ID, 0), Value: topic.Partitions[0].Encode()}, {Key: metadata.TopicKey("t"), Value: topic.Encode()},
		}, 1, func(key string, err error) { t.Error(key, err) })
		if err != nil {
			t.Fatal(err)
		}
		key, value := kmsg.OffsetCommitKey{Version: 1, Topic: "t"}, kmsg.OffsetCommitValue{Version: 3, CommitTimestamp: 1}
		lowered := lowering{image: replay.Image(), now: 2}.offset(batch.Record{Key: key.AppendTo(nil), Value: value.AppendTo(nil)})
		if err := value.ReadFrom(lowered); err != nil || value.CommitTimestamp != want {
			t.Errorf("the time is %d, want %d: %v", value.CommitTimestamp, want, err)
		}
	}
}
