package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/store"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// alter sets a key of a resource: "topic NAME", "broker ID", or "broker" for all brokers.
// An empty value deletes the setting.
func (c *client) alter(resource, key, value string) {
	c.t.Helper()
	kind, name, _ := strings.Cut(resource, " ")
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = 1
	res := kmsg.NewIncrementalAlterConfigsRequestResource()
	res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeBroker, name
	switch kind {
	case "topic":
		res.ResourceType = kmsg.ConfigResourceTypeTopic
	case "group":
		res.ResourceType = kmsg.ConfigResourceTypeGroupConfig
	}
	config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	config.Name, config.Value = key, &value
	if value == "" {
		config.Op, config.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	res.Configs = append(res.Configs, config)
	req.Resources = append(req.Resources, res)
	for _, res := range ask[*kmsg.IncrementalAlterConfigsResponse](c, req).Resources {
		if res.ErrorCode != 0 {
			c.t.Fatalf("the change of %s of %s fails with error code %d: %s", key, resource, res.ErrorCode, *res.ErrorMessage)
		}
	}
}

// produced sends a batch to partition 0. It returns the name of the error, or "accepted".
func (c *client) produced(topic string, acks int16, b batch.Batch) string {
	c.t.Helper()
	code := produceCode(ask[*kmsg.ProduceResponse](c, rawclient.Produce(topic, 0, acks, b)))
	if code == 0 {
		return "accepted"
	}
	return kerr.TypedErrorForCode(code).Message
}

// batchAt returns a batch with one record.
func batchAt(timestamp int64) batch.Batch {
	b := batch.NewBuilder()
	b.Add(batch.Record{Timestamp: timestamp, Value: []byte("v")})
	return b.Build()
}

// segments returns the number of segments of partition 0 of a topic.
func segments(t testing.TB, disk vfs.FS, topic string) int {
	t.Helper()
	files, err := disk.ReadDir(memDir + "/" + topic + "-0")
	if err != nil {
		t.Fatal(err)
	}
	return len(slices.DeleteFunc(files, func(f vfs.Entry) bool { return !strings.HasSuffix(f.Name, ".log") }))
}

// Settings of topics change while the broker runs: for one topic, for this broker and for
// all brokers. The new value applies to every request after the response to the change.
// After the setting is deleted, the value from before the change applies again.
func TestDynamicTopicSettings(t *testing.T) { synctest.Test(t, testDynamicTopicSettings) }

func testDynamicTopicSettings(t *testing.T) {
	disk := vfs.NewMem(time.Now)
	c := run(t, disk, nil, store.NewMem()).dial()
	for _, tc := range []struct {
		key, value    string // of the topic
		brokerKey     string
		observe       func(c *client, topic string) string // sends requests, and returns a result that depends on the setting
		before, after string                               // the result without the setting, and with it
	}{
		{"max.message.bytes", "1000", "message.max.bytes",
			func(c *client, topic string) string { return c.produced(topic, 1, rawclient.Batch(1, 1500)) }, "accepted", "MESSAGE_TOO_LARGE"},
		{"cleanup.policy", "compact", "log.cleanup.policy", // the test sends a record without a key
			func(c *client, topic string) string { return c.produced(topic, 1, rawclient.Batch(1, 10)) }, "accepted", "INVALID_RECORD"},
		{"message.timestamp.before.max.ms", "1000", "log.message.timestamp.before.max.ms",
			func(c *client, topic string) string { return c.produced(topic, 1, batchAt(1)) }, "accepted", "INVALID_TIMESTAMP"},
		{"message.timestamp.difference.max.ms", "86400000", "log.message.timestamp.difference.max.ms",
			func(c *client, topic string) string {
				return c.produced(topic, 1, batchAt(time.Now().Add(2*time.Hour).UnixMilli()))
			}, "INVALID_TIMESTAMP", "accepted"},
		{"message.timestamp.type", "LogAppendTime", "log.message.timestamp.type",
			func(c *client, topic string) string {
				r := ask[*kmsg.ProduceResponse](c, rawclient.Produce(topic, 0, 1, batchAt(1)))
				return fmt.Sprint(r.Topics[0].Partitions[0].LogAppendTime > 0)
			}, "false", "true"},
		{"segment.bytes", "1024", "log.segment.bytes",
			func(c *client, topic string) string {
				was := segments(t, disk, topic)
				for range 3 {
					c.produced(topic, 1, rawclient.Batch(1, 600))
				}
				return fmt.Sprint(segments(t, disk, topic) > was)
			}, "false", "true"},
		{"segment.ms", "1", "log.roll.ms", // the difference of the records' timestamps starts a new segment
			func(c *client, topic string) string {
				was := segments(t, disk, topic)
				c.produced(topic, 1, batchAt(1_000_000))
				c.produced(topic, 1, batchAt(1_000_000+3_600_000))
				return fmt.Sprint(segments(t, disk, topic) > was)
			}, "false", "true"},
	} {
		for _, at := range []struct{ resource, key string }{{"topic", tc.key}, {"broker 1", tc.brokerKey}, {"broker", tc.brokerKey}} {
			topic := strings.ReplaceAll(tc.key+at.resource, " ", "-")
			c.createTopic(topic, 1)
			if at.resource == "topic" {
				at.resource += " " + topic
			}
			check := func(when, want string) {
				t.Helper()
				if got := tc.observe(c, topic); got != want {
					t.Errorf("%s, %s: the result is %s, want %s", topic, when, got, want)
				}
			}
			check("before the change", tc.before)
			c.alter(at.resource, at.key, tc.value)
			check("after the change", tc.after)
			c.alter(at.resource, at.key, "")
			check("after the setting is deleted", tc.before)
		}
	}
}

// A retention setting changes while the broker runs. The next retention check uses the new
// value.
func TestDynamicRetention(t *testing.T) {
	for _, tc := range []struct{ resource, key, value string }{
		{"topic t", "retention.bytes", "1"}, {"topic t", "retention.ms", "1000"},
		{"broker", "log.retention.bytes", "1"}, {"broker 1", "log.retention.ms", "1000"},
	} {
		bubble(t, tc.resource+" "+tc.key, func(t *testing.T) {
			disk := vfs.NewMem(time.Now)
			c := run(t, disk, config.Properties{"log.roll.ms": "1", "log.retention.ms": "-1",
				"log.retention.check.interval.ms": "10"}, store.NewMem()).dial()
			c.createTopic("t", 1)
			for n := range 3 {
				c.produced("t", 1, batchAt(1_000_000+10*int64(n)))
			}
			if n := segments(t, disk, "t"); n != 3 {
				t.Fatalf("before the setting changes, the log has %d segments, want 3", n)
			}
			c.alter(tc.resource, tc.key, tc.value)
			wait.Pass(10 * time.Millisecond)
			req := kmsg.NewPtrListOffsetsRequest()
			req.Version = 5
			topic, p := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
			topic.Topic, p.Timestamp = "t", -2
			topic.Partitions = append(topic.Partitions, p)
			req.Topics = append(req.Topics, topic)
			if got := ask[*kmsg.ListOffsetsResponse](c, req).Topics[0].Partitions[0].Offset; got < 2 {
				t.Errorf("after the next check the log begins at offset %d, want at least 2", got)
			}
		})
	}
}

// A changed connection limit applies to the next connection. It still applies after a restart.
func TestDynamicConnectionLimits(t *testing.T) {
	for _, tc := range []struct{ resource, key, value string }{
		{"broker", "max.connections", "1"},
		{"broker 1", "max.connections.per.ip", "1"},
		{"broker", "max.connections.per.ip.overrides", "127.0.0.1:1"},
		{"broker", "max.connections.per.ip.overrides", "no-such-host.invalid:7,localhost:1"},
	} {
		bubble(t, tc.key+"="+tc.value, func(t *testing.T) {
			store := lastingStore{store.NewMem()}
			r := run(t, vfs.NewMem(time.Now), nil, store)
			c := r.dial()
			ask[*kmsg.MetadataResponse](r.dial(), rawclient.Metadata())
			c.alter(tc.resource, tc.key, tc.value)
			r.refusesMore()
			if err := r.end(); err != nil {
				t.Fatal(err)
			}
			r = run(t, vfs.NewMem(time.Now), nil, store)
			c = r.dial()
			ask[*kmsg.MetadataResponse](c, rawclient.Metadata())
			r.refusesMore()
			c.alter(tc.resource, tc.key, "")
			ask[*kmsg.MetadataResponse](r.dial(), rawclient.Metadata())
		})
	}
}

// refusesMore checks that the broker refuses a further connection.
func (r *running) refusesMore() {
	r.t.Helper()
	synctest.Wait() // the broker looks up host names in the background
	if r.dial().Answered() {
		r.t.Error("the broker answers on a further connection")
	}
}

func TestDynamicProducerExpiration(t *testing.T) { synctest.Test(t, testDynamicProducerExpiration) }

func testDynamicProducerExpiration(t *testing.T) {
	c := start(t, config.Properties{"producer.id.expiration.check.interval.ms": "10"}).dial()
	c.createTopic("t", 1)
	b := batch.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, 0
	b.Add(batch.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")}) // the producer of an old record would expire immediately
	c.produced("t", 1, b.Build())
	producers := func() int {
		req := kmsg.NewPtrDescribeProducersRequest()
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: "t", Partitions: []int32{0}})
		return len(ask[*kmsg.DescribeProducersResponse](c, req).Topics[0].Partitions[0].ActiveProducers)
	}
	if n := producers(); n != 1 {
		t.Fatalf("the partition has %d active producers, want 1", n)
	}
	c.alter("broker", "producer.id.expiration.ms", "1")
	wait.Pass(10 * time.Millisecond)
	if n := producers(); n != 0 {
		t.Errorf("after the next check the partition has %d active producers, want 0", n)
	}
}

// TestAssignmentInterval checks that a group waits before it computes a new assignment, and that an administrator can change the length of
// this wait.
func TestAssignmentInterval(t *testing.T) { synctest.Test(t, testAssignmentInterval) }

func testAssignmentInterval(t *testing.T) {
	const key = "consumer.assignment.interval.ms"
	const long = "600000"
	c := start(t, config.Properties{
		"group." + key: long, "group.consumer.max.assignment.interval.ms": long,
		"group.share.assignment.interval.ms": long, "group.share.max.assignment.interval.ms": long,
	}).dial()
	c.createTopic("t", 2)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorKey = 3, "g"
	ask[*kmsg.FindCoordinatorResponse](c, find) // creates __consumer_offsets
	epoch := func(group, member string) int32 { // a new member joins, and gets the epoch of the newest assignment
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, group, member, 1000
		req.SubscribedTopicNames, req.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		var answer *kmsg.ConsumerGroupHeartbeatResponse
		wait.True(t, func() bool {
			answer = ask[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
			return answer.ErrorCode != kerr.CoordinatorLoadInProgress.Code && answer.ErrorCode != kerr.NotCoordinator.Code
		})
		return answer.MemberEpoch
	}
	check := func(when, group, member string, want int32) {
		t.Helper()
		if got := epoch(group, member); got != want {
			t.Errorf("%s: the member gets epoch %d, want %d", when, got, want)
		}
	}
	check("first member", "g", "a", 2)
	check("soon after the first assignment", "g", "b", 2)
	c.alter("broker", "group."+key, "0")
	check("without an interval", "g", "c", 4)
	c.alter("group g", key, long)
	check("with an interval only for this group", "g", "d", 4)
	check("first member of another group", "h", "a", 2)
	check("second member of another group", "h", "b", 3)

	for _, member := range []string{"a", "b"} {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.SubscribedTopicNames = 1, "shares", member, []string{"missing"}
		if a := ask[*kmsg.ShareGroupHeartbeatResponse](c, req); a.ErrorCode != 0 || a.MemberEpoch != 2 {
			t.Errorf("member %s of a share group gets error %d and epoch %d, want epoch 2", member, a.ErrorCode, a.MemberEpoch)
		}
	}
}

// The broker uses the property min.insync.replicas only at its first start: it becomes the
// cluster's default. At each further start, the broker warns if the property differs from this
// default. It does not warn about the value 1, which is Kafka's default.
func TestMinInsyncPropertyCountsAtFirstStart(t *testing.T) {
	synctest.Test(t, testMinInsyncPropertyCountsAtFirstStart)
}

func testMinInsyncPropertyCountsAtFirstStart(t *testing.T) {
	store, disk := lastingStore{store.NewMem()}, vfs.NewMem(time.Now)
	for _, tc := range []struct {
		property string
		warns    bool
	}{{"2", false}, {"3", true}, {"1", false}} {
		r := run(t, disk, config.Properties{"min.insync.replicas": tc.property}, store)
		c := r.dial()
		c.createTopic("t"+tc.property, 1)
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Version = 4
		res := kmsg.NewDescribeConfigsRequestResource()
		res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeTopic, "t"+tc.property
		res.ConfigNames = []string{"min.insync.replicas"}
		req.Resources = append(req.Resources, res)
		entry := ask[*kmsg.DescribeConfigsResponse](c, req).Resources[0].Configs[0]
		if *entry.Value != "2" || entry.Source != kmsg.ConfigSourceDynamicDefaultBrokerConfig {
			t.Errorf("property %s: the topic has the value %s from source %d, want the value 2 from the cluster's default", tc.property, *entry.Value, entry.Source)
		}
		if err := r.end(); err != nil {
			t.Fatal(err)
		}
		if warns := strings.Contains(r.logs.String(), "key=min.insync.replicas"); warns != tc.warns {
			t.Errorf("property %s: the broker logged a warning: %v, want %v", tc.property, warns, tc.warns)
		}
	}
}

func TestDynamicLogLevel(t *testing.T) { synctest.Test(t, testDynamicLogLevel) }

func testDynamicLogLevel(t *testing.T) {
	for level, want := range map[string]bool{"INFO": true, "ERROR": false} {
		r := start(t, nil)
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		res := kmsg.NewIncrementalAlterConfigsRequestResource()
		res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeBrokerLogger, "1"
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Value = "root", &level
		res.Configs = append(res.Configs, config)
		req.Resources = append(req.Resources, res)
		ask[*kmsg.IncrementalAlterConfigsResponse](r.dial(), req)
		if err := r.end(); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(r.logs.String(), "msg=stopping"); got != want {
			t.Errorf("at level %s the stop is logged: %v, want %v", level, got, want)
		}
	}
}
