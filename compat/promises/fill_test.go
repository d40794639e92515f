//go:build history

package promises

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// data is a node or a cluster with all kinds of data that its first program can store, and the clients that have written them.
type data struct {
	*nodes
	versions *kversion.Versions // of the first program; later programs get the same requests
	cl       *kgo.Client
	ordersID [16]byte
	open     *kgo.Client    // has the open transaction
	members  []func() error // each sends the heartbeat of a member of a group

	// From format 4 on:
	highestID int        // of a schema that is deleted
	token     scram.Auth // a delegation token, with --secure
}

// startFilled starts nodes and fills them. No session and no transaction ends by itself during the test.
func startFilled(t *testing.T, options []process.Options) *data {
	args := process.Overrides("group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
		"log.flush.offset.checkpoint.interval.ms=200")
	for _, kind := range []string{"consumer", "share", "streams"} {
		args = append(args, process.Overrides("group."+kind+".session.timeout.ms=900000", "group."+kind+".max.session.timeout.ms=900000",
			"group."+kind+".assignment.interval.ms=0")...)
	}
	for i := range options {
		options[i].Args = slices.Concat(options[i].Args, args)
	}
	d := &data{nodes: startNodes(t, options)}
	d.versions = kversion.FromApiVersionsResponse(must(kmsg.NewPtrApiVersionsRequest().RequestWith(limited(t), d.client()))(t))
	d.cl = d.client(kgo.MaxVersions(d.versions))
	d.writeTopics()
	d.writeConfigurations()
	d.writeTransactions()
	d.joinClassicGroup()
	for key, join := range map[kmsg.Key]func(){
		kmsg.ConsumerGroupHeartbeat: d.joinConsumerGroup, kmsg.ShareGroupHeartbeat: d.joinShareGroup, kmsg.StreamsGroupHeartbeat: d.joinStreamsGroup,
	} {
		if d.serves(key) {
			join()
		}
	}
	return d
}

func (d *data) serves(key kmsg.Key) bool { return d.versions.HasKey(key.Int16()) }

// send repeats a request until its response has no retriable error, because coordinators load their data first.
func send[Response kmsg.Response](d *data, req kmsg.Request) (resp Response) {
	d.t.Helper()
	wait.For(d.t, func() (err error) {
		resp, err = try[Response](d, req)
		if code, ok := errors.AsType[*kerr.Error](err); ok && !code.Retriable && code != kerr.ConcurrentTransactions {
			d.t.Fatal(err)
		}
		return err
	})
	return resp
}

// try sends a request. Its error is the first error code at any depth of the response.
func try[Response kmsg.Response](d *data, req kmsg.Request) (Response, error) {
	to := kmsg.Requestor(d.cl)
	if key := kmsg.Key(req.Key()); key == kmsg.StreamsGroupHeartbeat || key == kmsg.StreamsGroupDescribe { // kgo cannot route them
		found := send[*kmsg.FindCoordinatorResponse](d, &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"streams"}})
		to = d.cl.Broker(int(found.Coordinators[0].NodeID))
	}
	if req.Key() == kmsg.DescribeConfigs.Int16() { // a topic inherits from the broker that answers
		to = d.cl.Broker(1)
	}
	answer, err := to.Request(limited(d.t), req)
	resp, _ := answer.(Response)
	if err == nil {
		if code := errorCode.FindStringSubmatch(asText(resp)); code != nil {
			n, _ := strconv.Atoi(code[1])
			err = fmt.Errorf("%s: %w in %s", kmsg.NameForKey(req.Key()), kerr.ErrorForCode(int16(n)), asText(resp))
		}
	}
	return resp, err
}

func (d *data) produce(cl *kgo.Client, records ...*kgo.Record) {
	d.t.Helper()
	check(d.t, cl.ProduceSync(limited(d.t), records...).FirstErr())
}

func (d *data) writeTopics() {
	d.createTopic(d.cl, "deleted", 1)
	d.ordersID = d.createTopic(d.cl, "orders", 2, "segment.bytes", "1048576", "max.message.bytes", "500000")
	d.createTopic(d.cl, "prices", 1, "cleanup.policy", "compact")
	d.createTopic(d.cl, "payments", 1)
	d.createTopic(d.cl, "jobs", 1)
	random := rand.NewChaCha8([32]byte{})
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		cl := d.client(kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(490_000))
		large := make([]byte, 450_000) // five of them need three segments
		random.Read(large)
		d.produce(cl, &kgo.Record{Topic: "orders", Value: large},
			&kgo.Record{Topic: "orders", Partition: 1, Value: []byte(strings.Repeat("apples ", 50)), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "null"}}},
			&kgo.Record{Topic: "orders", Partition: 1, Key: []byte("no value")},
			&kgo.Record{Topic: "prices", Key: []byte("apple"), Value: fmt.Append(nil, codec)},
			&kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "jobs"}, &kgo.Record{Topic: "deleted"})
		cl.Close()
	}
	send[kmsg.Response](d, &kmsg.DeleteRecordsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "orders",
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: 1}}}}})
	// As in Kafka, only the next checkpoint stores the new log start offset.
	for _, o := range d.Options {
		wait.Until(d.t, "the checkpoint of the log start offset", func() bool {
			checkpoint, _ := os.ReadFile(filepath.Join(o.Dir, "log-start-offset-checkpoint"))
			return strings.Contains(string(checkpoint), "orders 1 1\n")
		})
	}
	send[kmsg.Response](d, &kmsg.DeleteTopicsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr("deleted")}}})
}

// setting is a configuration that the test changes.
type setting struct {
	kind                 kmsg.ConfigResourceType
	resource, key, value string
}

func (d *data) settings() []setting {
	all := []setting{
		{kmsg.ConfigResourceTypeTopic, "orders", "retention.ms", "964000000"},
		{kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "965000000"},
		{kmsg.ConfigResourceTypeBroker, "1", "message.max.bytes", "2000000"},
	}
	if d.serves(kmsg.ShareGroupHeartbeat) {
		all = append(all, setting{kmsg.ConfigResourceTypeGroupConfig, "share", "share.auto.offset.reset", "earliest"})
	}
	return all
}

func (d *data) writeConfigurations() {
	for _, s := range d.settings() {
		send[kmsg.Response](d, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: s.kind,
			ResourceName: s.resource, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: s.key, Value: &s.value}}}}})
	}
}

// transactions has the transactional ids. Each writes its name to the topic payments, and commits an offset for the group with its name.
var transactions = []string{"committed", "aborted", "open"}

const committedOffset = 4 // of every group, in partition 0 of the topic orders

func (d *data) writeTransactions() {
	for _, id := range transactions {
		cl := d.client(kgo.MaxVersions(d.versions), kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
		check(d.t, cl.BeginTransaction())
		d.produce(cl, &kgo.Record{Topic: "payments", Value: []byte(id)})
		producer, epoch, err := cl.ProducerID(limited(d.t))
		check(d.t, err)
		send[kmsg.Response](d, &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id})
		send[kmsg.Response](d, &kmsg.TxnOffsetCommitRequest{TransactionalID: id, ProducerID: producer, ProducerEpoch: epoch, Group: id, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", TopicID: d.ordersID,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: committedOffset, LeaderEpoch: -1}}}}})
		if id == "open" {
			d.open = cl
		} else {
			d.endTransaction(cl, id, id == "committed")
		}
	}
}

// endTransaction returns when all markers are written.
func (d *data) endTransaction(cl *kgo.Client, id string, commit bool) {
	check(d.t, cl.EndTransaction(limited(d.t), kgo.TransactionEndTry(commit)))
	wait.Until(d.t, "the end of the transaction "+id, func() bool {
		resp := send[*kmsg.DescribeTransactionsResponse](d, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}})
		return strings.HasPrefix(resp.TransactionStates[0].State, "Complete")
	})
}

func (d *data) commit(group, member string, generation int32) {
	send[kmsg.Response](d, &kmsg.OffsetCommitRequest{Group: group, MemberID: member, Generation: generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "orders", TopicID: d.ordersID,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: committedOffset, LeaderEpoch: -1, Metadata: &group}}}}})
}

// keep remembers the heartbeat of a member.
func (d *data) keep(heartbeat kmsg.Request) {
	send[kmsg.Response](d, heartbeat)
	d.members = append(d.members, func() error {
		_, err := try[kmsg.Response](d, heartbeat)
		return err
	})
}

func (d *data) joinClassicGroup() {
	d.commit("no members", "", -1)
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
	assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0, 1}}}}
	joined := send[*kmsg.JoinGroupResponse](d, &kmsg.JoinGroupRequest{Group: "classic", InstanceID: kmsg.StringPtr("static"),
		SessionTimeoutMillis: 900_000, RebalanceTimeoutMillis: 60_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}})
	send[kmsg.Response](d, &kmsg.SyncGroupRequest{Group: "classic", Generation: joined.Generation, MemberID: joined.MemberID,
		ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)}}})
	d.commit("classic", joined.MemberID, joined.Generation)
	d.keep(&kmsg.HeartbeatRequest{Group: "classic", Generation: joined.Generation, MemberID: joined.MemberID})
}

func (d *data) joinConsumerGroup() {
	req := &kmsg.ConsumerGroupHeartbeatRequest{Group: "consumer", MemberID: "m", RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{"orders"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
	wait.Until(d.t, "the partitions of the consumer", func() bool {
		resp := send[*kmsg.ConsumerGroupHeartbeatResponse](d, req)
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	})
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: d.ordersID, Partitions: []int32{0, 1}}}
	d.commit("consumer", "m", req.MemberEpoch)
	d.keep(req)
}

func (d *data) joinStreamsGroup() {
	req := &kmsg.StreamsGroupHeartbeatRequest{Group: "streams", MemberID: "m", RebalanceTimeoutMillis: 60_000, ProcessID: kmsg.StringPtr("p"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{"orders"}}}}}
	wait.Until(d.t, "the tasks of the streams member", func() bool {
		resp := send[*kmsg.StreamsGroupHeartbeatResponse](d, req)
		req.MemberEpoch, req.Topology = resp.MemberEpoch, nil
		req.ActiveTasks = append(req.ActiveTasks, resp.ActiveTasks...)
		return len(req.ActiveTasks) > 0
	})
	d.commit("streams", "m", req.MemberEpoch)
	d.keep(req)
}

// unfinishedJobs are the offsets in the topic jobs that the share group releases. It accepts or rejects the others.
var unfinishedJobs = []int64{3, 6, 9}

func (d *data) joinShareGroup() {
	d.share(10, func(r *kgo.Record) {
		switch {
		case slices.Contains(unfinishedJobs, r.Offset):
			r.Ack(kgo.AckRelease)
		case r.Offset == 5:
			r.Ack(kgo.AckReject)
		default:
			r.Ack(kgo.AckAccept)
		}
	})
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: "share", MemberID: "m", SubscribedTopicNames: []string{"jobs"}}
	wait.Until(d.t, "the partition of the share member", func() bool {
		resp := send[*kmsg.ShareGroupHeartbeatResponse](d, req)
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
	d.keep(req)
}

// share lets a new member of the share group handle records, until it has seen n different ones. Then the member leaves.
func (d *data) share(n int, handle func(*kgo.Record)) {
	cl := d.client(kgo.ShareGroup("share"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	defer cl.Close()
	ctx := limited(d.t)
	for seen := map[int64]bool{}; len(seen) < n; {
		fetches := cl.PollFetches(ctx)
		check(d.t, ctx.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			seen[r.Offset] = true
			handle(r)
		})
	}
	check(d.t, cl.FlushAcks(ctx))
}
