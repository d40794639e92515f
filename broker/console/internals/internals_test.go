package internals

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/share"
	"blumfeld/broker/share/state"
	"blumfeld/internal/queue"
)

const offsets, transactions, shares = "__consumer_offsets", "__transaction_state", "__share_group_state"

type example struct {
	topic      string
	key, value []byte
	want       string
}

func examples() []example {
	commit := (&kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t", Partition: 2}).AppendTo(nil)
	const commitJSON = `{"group":"g","topic":"t","partition":2} `
	update := &state.Record{Kind: state.Update, State: state.State{Complete: 2, LeaderEpoch: 1, State: share.State{
		Start: 5, Batches: []share.Batch{
			{First: 6, Last: 7, Delivery: share.Acknowledged, Count: 1},
			{First: 9, Last: 20, Delivery: share.Archived, Count: queue.FinishedCount},
		},
	}}}
	shareKey := update.AppendKey(nil, share.Key{Group: "g", TopicID: [16]byte{15: 1}})
	const shareJSON = `{"group":"g","topicId":"AAAAAAAAAAAAAAAAAAAAAQ","partition":0} `
	return []example{
		{offsets, commit, (&kmsg.OffsetCommitValue{Version: 4, Offset: 9, LeaderEpoch: 3, Metadata: "m"}).AppendTo(nil), commitJSON + `{"offset":9,"leaderEpoch":3,"metadata":"m"}`},
		{offsets, commit, (&kmsg.OffsetCommitValue{Version: 1, Offset: 9}).AppendTo(nil), commitJSON + `{"offset":9,"leaderEpoch":-1,"metadata":""}`},
		{offsets, commit, nil, commitJSON + "null"},
		{offsets, commit, (&kmsg.OffsetCommitValue{Version: 5}).AppendTo(nil), "unknown value version"},
		{offsets, commit, []byte{}, "malformed value"},
		{offsets, commit[:4], nil, "malformed key"},
		{offsets, []byte{0, 3, 0, 1, 'g'}, nil, "unknown record type"},
		{offsets, nil, nil, "unknown record type"},
		{
			offsets, (&kmsg.GroupMetadataKey{Version: 2, Group: "g"}).AppendTo(nil),
			(&kmsg.GroupMetadataValue{Version: 3, ProtocolType: "consumer", Generation: 4, Members: []kmsg.GroupMetadataValueMember{{MemberID: "m", ClientID: "c"}}}).AppendTo(nil),
			`{"group":"g"} {"protocolType":"consumer","generation":4,"protocol":null,"leader":null,"members":[{"memberId":"m","clientId":"c","clientHost":""}]}`,
		},
		{
			transactions, (&kmsg.TxnMetadataKey{TransactionalID: "x"}).AppendTo(nil),
			(&kmsg.TxnMetadataValue{ProducerID: 7, State: 1, TimeoutMillis: 60, Topics: []kmsg.TxnMetadataValueTopic{{Topic: "t", Partitions: []int32{1}}}}).AppendTo(nil),
			`{"transactionalId":"x"} {"state":"Ongoing","producerId":7,"producerEpoch":0,"timeoutMs":60,"partitions":{"t":[1]}}`,
		},
		{shares, shareKey, update.AppendValue(nil), shareJSON + `{"startOffset":5,"deliveryCompleteCount":2,` +
			`"batches":[{"firstOffset":6,"lastOffset":7,"state":"acknowledged","deliveries":1},` +
			`{"firstOffset":9,"lastOffset":20,"state":"finished"}],"snapshotEpoch":0,"leaderEpoch":1}`},
		{shares, shareKey, nil, shareJSON + "null"},
		{shares, shareKey, []byte{0, 0}, "malformed record"},
	}
}

func describe(topic string, key, value []byte) (string, error) {
	r, err := DecoderOf(topic)(key, value)
	if err != nil {
		return err.Error(), nil
	}
	k, _ := json.Marshal(r.Key)
	v, err := json.Marshal(r.Value)
	return fmt.Sprintf("%s %s", k, v), err
}

func TestDecode(t *testing.T) {
	for _, e := range examples() {
		if got, _ := describe(e.topic, e.key, e.value); got != e.want {
			t.Errorf("%s, %x, %x:\n%s, want\n%s", e.topic, e.key, e.value, got, e.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, e := range examples() {
		f.Add(e.key, e.value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, topic := range []string{offsets, transactions, shares} {
			if _, err := describe(topic, key, value); err != nil {
				t.Errorf("%s: the record is no JSON: %v", topic, err)
			}
		}
	})
}
