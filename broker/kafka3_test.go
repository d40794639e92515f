package broker

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/integration/rawclient"
)

const kafka3Defaults = "blumfeld.kafka.defaults=3"

// The rejection of a timestamp names blumfeld.kafka.defaults only if that setting would avoid it.
func TestFutureTimestamp(t *testing.T) {
	for _, tc := range []struct {
		name            string
		properties      config.Properties
		topicKey        string // set to one hour
		ahead           time.Duration
		rejected, names bool
	}{
		{"Kafka 4's default", nil, "", 24 * time.Hour, true, true},
		{"Kafka 3's default", config.Properties{"blumfeld.kafka.defaults": "3"}, "", 24 * time.Hour, false, false},
		{"the broker's limit", config.Properties{"log.message.timestamp.after.max.ms": "3600000"}, "", 24 * time.Hour, true, false},
		{"the topic's limit", nil, "message.timestamp.after.max.ms", 24 * time.Hour, true, false},
		{"the topic's difference", nil, "message.timestamp.difference.max.ms", 24 * time.Hour, true, false},
		{"too old", nil, "message.timestamp.before.max.ms", -24 * time.Hour, true, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := start(t, tc.properties)
				c := r.dial()
				c.createTopic("t", 1)
				if tc.topicKey != "" {
					c.alter("topic t", tc.topicKey, "3600000")
				}
				request := rawclient.Produce("t", 0, 1, batchAt(time.Now().Add(tc.ahead).UnixMilli()))
				p := ask[*kmsg.ProduceResponse](c, request).Topics[0].Partitions[0]
				if rejected := p.ErrorCode != 0; rejected != tc.rejected {
					t.Fatalf("error code %d", p.ErrorCode)
				}
				if !tc.rejected {
					return
				}
				for _, text := range []string{*p.ErrorMessage, *p.ErrorRecords[0].ErrorMessage, r.logs.String()} {
					if strings.Contains(text, kafka3Defaults) != tc.names {
						t.Errorf("names the setting: %v, want %v:\n%s", !tc.names, tc.names, text)
					}
				}
			})
		})
	}
}

// As in Kafka 3, min.insync.replicas can be set for one broker, and needs no cluster-wide value.
func TestMinInsyncWithKafka3Defaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, config.Properties{"blumfeld.kafka.defaults": "3"}).dial()
		c.alter("broker", "min.insync.replicas", "")
		c.alter("broker 1", "min.insync.replicas", "2")

		request := kmsg.NewPtrDescribeConfigsRequest()
		request.Version = 4
		request.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"min.insync.replicas"}},
		}
		got := ask[*kmsg.DescribeConfigsResponse](c, request).Resources[0].Configs[0]
		if *got.Value != "2" || got.Source != kmsg.ConfigSourceDynamicBrokerConfig {
			t.Errorf("min.insync.replicas is %s from %v, want the broker's 2", *got.Value, got.Source)
		}
	})
}

// A marker is larger than the smallest segment, but must still end the transaction.
func TestMarkerExceedsSegment(t *testing.T) {
	protocols(t, func(t *testing.T, isNew bool) {
		k := startKillable(t, nil)
		c := k.dial()
		c.createTopic("t", 1)
		p := k.transactional("p", isNew)
		p.mustProduce("t", 0, "a")
		c.alter("topic t", "segment.bytes", "14")
		if got := c.produced("t", 1, rawclient.Batch(1, 10)); got != "RECORD_LIST_TOO_LARGE" {
			t.Errorf("a batch larger than a segment: %s", got)
		}
		p.mustEnd(true)
		c.awaitReadable("t", 0, "a")
	})
}
