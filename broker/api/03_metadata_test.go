package api

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataOf returns a request for topics by name. It does not allow the broker to create
// them.
func metadataOf(version int16, names ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.Topics = version, []kmsg.MetadataRequestTopic{}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: kmsg.StringPtr(name)})
	}
	return req
}

// topicsIn prints the topics of a response in short form: name and number of
// partitions, or name and error.
func topicsIn(resp *kmsg.MetadataResponse) string {
	var out []string
	for _, t := range resp.Topics {
		s := fmt.Sprintf("%s/%d", text(t.Topic), len(t.Partitions))
		if t.ErrorCode != 0 {
			s = text(t.Topic) + " " + kerr.TypedErrorForCode(t.ErrorCode).Message
		}
		if t.IsInternal {
			s += " internal"
		}
		out = append(out, s)
	}
	return strings.Join(out, ", ")
}

func TestMetadataInEveryVersion(t *testing.T) {
	f := newFixture(t, "auto.create.topics.enable", "false")
	id := f.topic("a", 2).ID
	f.topic("b", 1)
	f.versions(kmsg.NewPtrMetadataRequest(), func(version int16) {
		what := fmt.Sprintf("version %d: ", version)
		resp := ask[*kmsg.MetadataResponse](f, metadataOf(version, "b", "nowhere", "b", "no/name", "", "__consumer_offsets"))
		internal := " internal"
		if version == 0 {
			internal = "" // version 0 has no field for internal topics
		}
		equal(t, what+"by name", topicsIn(resp), "b/1, nowhere UNKNOWN_TOPIC_OR_PARTITION, no/name INVALID_TOPIC_EXCEPTION, "+
			" INVALID_TOPIC_EXCEPTION, __consumer_offsets UNKNOWN_TOPIC_OR_PARTITION"+internal)
		if len(resp.Brokers) != 1 || resp.Brokers[0].Host != "here" || resp.Brokers[0].Port != 9092 {
			t.Errorf("%sthe response has the brokers %+v, want only here:9092", what, resp.Brokers)
		}
		if p := resp.Topics[0].Partitions[0]; p.Leader != testNode || len(p.Replicas) != 1 || len(p.ISR) != 1 {
			t.Errorf("%spartition %+v, want this broker as leader and only replica", what, p)
		}

		everything := metadataOf(version)
		if version == 0 {
			equal(t, what+"an empty list of topics", topicsIn(ask[*kmsg.MetadataResponse](f, everything)), "a/2, b/1")
		} else {
			equal(t, what+"an empty list of topics", topicsIn(ask[*kmsg.MetadataResponse](f, everything)), "")
			everything.Topics = nil
			equal(t, what+"null instead of a list of topics", topicsIn(ask[*kmsg.MetadataResponse](f, everything)), "a/2, b/1")
		}

		if version < 10 {
			return
		}
		byID := metadataOf(version)
		for _, id := range [][16]byte{id, {9}, id} {
			byID.Topics = append(byID.Topics, kmsg.MetadataRequestTopic{TopicID: id})
		}
		want := "a/2, null UNKNOWN_TOPIC_ID"
		if version < 12 {
			byID.Topics[0].Topic, byID.Topics[1].Topic, byID.Topics[2].Topic = kmsg.StringPtr("a"), kmsg.StringPtr(""), kmsg.StringPtr("a")
			want = "a INVALID_REQUEST,  INVALID_REQUEST, a INVALID_REQUEST"
		}
		equal(t, what+"by id", topicsIn(ask[*kmsg.MetadataResponse](f, byID)), want)
	})
}

func TestMetadataCreatesTopics(t *testing.T) {
	f := newFixture(t)
	for _, tc := range []struct {
		version int16
		allow   bool
		want    string
	}{
		{4, false, "v4 UNKNOWN_TOPIC_OR_PARTITION, no/name INVALID_TOPIC_EXCEPTION"},
		{4, true, "v4/1, no/name INVALID_TOPIC_EXCEPTION"},
		{3, false, "v3/1, no/name INVALID_TOPIC_EXCEPTION"},
	} {
		req := metadataOf(tc.version, fmt.Sprintf("v%d", tc.version), "no/name")
		req.AllowAutoTopicCreation = tc.allow
		equal(t, fmt.Sprintf("version %d, allowed %v", tc.version, tc.allow), topicsIn(ask[*kmsg.MetadataResponse](f, req)), tc.want)
	}
}

func TestMetadataAuthorizedOperations(t *testing.T) {
	f := newFixture(t)
	f.topic("a", 1)
	for _, version := range []int16{8, 10, 11, 13} {
		for _, asked := range []bool{false, true} {
			req := metadataOf(version, "a")
			req.IncludeClusterAuthorizedOperations = asked
			req.IncludeTopicAuthorizedOperations = asked
			resp := ask[*kmsg.MetadataResponse](f, req)
			cluster, topic := int32(math.MinInt32), int32(math.MinInt32)
			if asked {
				topic = 0b1101_1111_1000
				if version <= 10 {
					cluster = 0b1_1111_1010_0000
				}
			}
			what := fmt.Sprintf("version %d, asked %v", version, asked)
			equal(t, what+": cluster", resp.AuthorizedOperations, cluster)
			equal(t, what+": topic", resp.Topics[0].AuthorizedOperations, topic)
		}
	}
}

// The logs of a deleted topic go before the image without it is published. Meanwhile the cluster must not look ill.
func TestMetadataDuringADeletion(t *testing.T) {
	f := newFixture(t)
	topic := f.topic("a", 1)
	before := f.Deps.Partitions.Image()
	deleted := ask[*kmsg.DeleteTopicsResponse](f, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"a"}, TimeoutMillis: 60_000})
	equal(t, "the deletion's error", deleted.Topics[0].ErrorCode, 0)
	if p := describeTopic(f.Deps, f.request(metadataOf(12)), before, topic).Partitions[0]; p.Leader < 0 || len(p.OfflineReplicas) > 0 {
		t.Errorf("got %+v, want the partition as it was", p)
	}
}
