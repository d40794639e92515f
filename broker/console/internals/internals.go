// Package internals provides decoders for Kafka's internal topics: __consumer_offsets, __transaction_state and
// __share_group_state. It owns the human-readable form of their records and does not depend on console pages or on how
// records are fetched.
package internals

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/share"
	"blumfeld/broker/share/state"
	"blumfeld/internal/queue"
)

// Record is a decoded record. Key and Value are for package json. The value of a tombstone is nil.
type Record struct {
	Kind       string // for example "A committed offset"
	Key, Value any
}

// Decoder reads a whole key and a whole value.
type Decoder func(key, value []byte) (Record, error)

// DecoderOf returns nil for a topic that is not internal.
func DecoderOf(topic string) Decoder {
	switch topic {
	case "__consumer_offsets":
		return decodeOffsets
	case "__transaction_state":
		return decodeTransaction
	case "__share_group_state":
		return decodeShare
	}
	return nil
}

var (
	errType    = errors.New("unknown record type")
	errVersion = errors.New("unknown value version")
)

// version returns the number with which a key or value begins, or -1.
func version(b []byte) int {
	if len(b) < 2 {
		return -1
	}
	return int(binary.BigEndian.Uint16(b))
}

type message interface{ ReadFrom([]byte) error }

// read decodes a key, and a value unless it is null. kmsg would read a version after `newest` like the newest one.
func read(key message, keyBytes []byte, value message, valueBytes []byte, newest int) error {
	if err := key.ReadFrom(keyBytes); err != nil {
		return errors.New("malformed key")
	}
	switch {
	case valueBytes == nil:
		return nil
	case version(valueBytes) > newest:
		return errVersion
	case value.ReadFrom(valueBytes) != nil:
		return errors.New("malformed value")
	}
	return nil
}

func decodeOffsets(key, value []byte) (Record, error) {
	switch version(key) {
	case 0, 1:
		return decodeCommit(key, value)
	case 2:
		return decodeGroup(key, value)
	}
	return Record{}, errType
}

func decodeCommit(key, value []byte) (Record, error) {
	var k kmsg.OffsetCommitKey
	var v kmsg.OffsetCommitValue
	err := read(&k, key, &v, value, 4)
	r := Record{Kind: "Committed offset", Key: struct {
		Group     string `json:"group"`
		Topic     string `json:"topic"`
		Partition int32  `json:"partition"`
	}{k.Group, k.Topic, k.Partition}}
	if err != nil || value == nil {
		return r, err
	}
	if v.Version < 3 {
		v.LeaderEpoch = -1
	}
	r.Value = struct {
		Offset      int64  `json:"offset"`
		LeaderEpoch int32  `json:"leaderEpoch"`
		Metadata    string `json:"metadata"`
		Committed   string `json:"committed,omitempty"`
		Expires     string `json:"expires,omitempty"`
		TopicID     string `json:"topicId,omitempty"`
	}{v.Offset, v.LeaderEpoch, v.Metadata, moment(v.CommitTimestamp), moment(v.ExpireTimestamp), uuid(v.TopicID)}
	return r, nil
}

// decodeGroup reads what Apache Kafka stores about a classic group. Only an imported log has such records.
func decodeGroup(key, value []byte) (Record, error) {
	var k kmsg.GroupMetadataKey
	var v kmsg.GroupMetadataValue
	err := read(&k, key, &v, value, 4)
	r := Record{Kind: "Classic group metadata", Key: map[string]string{"group": k.Group}}
	if err != nil || value == nil {
		return r, err
	}
	type member struct {
		ID       string  `json:"memberId"`
		Instance *string `json:"instanceId,omitempty"`
		Client   string  `json:"clientId"`
		Host     string  `json:"clientHost"`
	}
	members := []member{}
	for _, m := range v.Members {
		members = append(members, member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost})
	}
	r.Value = struct {
		ProtocolType string   `json:"protocolType"`
		Generation   int32    `json:"generation"`
		Protocol     *string  `json:"protocol"`
		Leader       *string  `json:"leader"`
		Changed      string   `json:"changed,omitempty"`
		Members      []member `json:"members"`
	}{v.ProtocolType, v.Generation, v.Protocol, v.Leader, moment(v.CurrentStateTimestamp), members}
	return r, nil
}

func decodeTransaction(key, value []byte) (Record, error) {
	if version(key) != 0 {
		return Record{}, errType
	}
	var k kmsg.TxnMetadataKey
	var v kmsg.TxnMetadataValue
	err := read(&k, key, &v, value, 1)
	r := Record{Kind: "Transaction state", Key: map[string]string{"transactionalId": k.TransactionalID}}
	if err != nil || value == nil {
		return r, err
	}
	partitions := make(map[string][]int32)
	for _, t := range v.Topics {
		partitions[t.Topic] = t.Partitions
	}
	r.Value = struct {
		State      string             `json:"state"`
		Producer   int64              `json:"producerId"`
		Epoch      int16              `json:"producerEpoch"`
		Timeout    int32              `json:"timeoutMs"`
		Partitions map[string][]int32 `json:"partitions"`
		Started    string             `json:"started,omitempty"`
		Changed    string             `json:"changed,omitempty"`
	}{v.State.String(), v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, partitions, moment(v.StartTimestamp), moment(v.LastUpdateTimestamp)}
	return r, nil
}

func decodeShare(key, value []byte) (Record, error) {
	k, v, known, err := state.Decode(key, value)
	if err != nil {
		return Record{}, errors.New("malformed record")
	}
	if !known {
		return Record{}, errType
	}
	r := Record{Kind: "Share partition snapshot", Key: struct {
		Group     string `json:"group"`
		TopicID   string `json:"topicId"`
		Partition int32  `json:"partition"`
	}{k.Group, uuid(k.TopicID), k.Partition}}
	epoch := &v.Epoch
	switch v.Kind {
	case state.Deletion:
		return r, nil
	case state.Update:
		r.Kind, epoch = "Share partition update", nil
	}
	type batch struct {
		First      int64  `json:"firstOffset"`
		Last       int64  `json:"lastOffset"`
		State      string `json:"state"`
		Deliveries *int16 `json:"deliveries,omitempty"`
	}
	batches := []batch{}
	for _, b := range v.Batches {
		if b.Delivery == share.Archived && b.Count == queue.FinishedCount {
			// A queue merges finished ranges, so their results and delivery counts are no longer known.
			batches = append(batches, batch{b.First, b.Last, "finished", nil})
			continue
		}
		batches = append(batches, batch{b.First, b.Last, delivery(b.Delivery), &b.Count})
	}
	r.Value = struct {
		Start       int64   `json:"startOffset"`
		Complete    int32   `json:"deliveryCompleteCount"`
		Batches     []batch `json:"batches"`
		Snapshots   int32   `json:"snapshotEpoch"`
		Epoch       *int32  `json:"stateEpoch,omitempty"`
		LeaderEpoch int32   `json:"leaderEpoch"`
		Created     string  `json:"created,omitempty"`
		Written     string  `json:"written,omitempty"`
	}{v.Start, v.Complete, batches, v.Snapshots, epoch, v.LeaderEpoch, moment(v.Created), moment(v.Written)}
	return r, nil
}

func delivery(d share.Delivery) string {
	switch d {
	case share.Available:
		return "available"
	case share.Acknowledged:
		return "acknowledged"
	case share.Archiving:
		return "archiving"
	case share.Archived:
		return "archived"
	}
	return fmt.Sprint(int8(d))
}

// moment writes milliseconds since 1970 in the time zone of the broker. It returns "" if a record has no such time.
func moment(ms int64) string {
	if ms <= 0 {
		return ""
	}
	return time.UnixMilli(ms).Format("2006-01-02T15:04:05.000Z07:00")
}

// uuid writes an id as Kafka's tools do. It returns "" for zero.
func uuid(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}
