//go:build history

package promises

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// TestStoredData fills a broker of each earlier format and kills it. Today's broker must answer as the old one did, also after
// another kill, and the clients must be able to continue.
func TestStoredData(t *testing.T) {
	for format := 1; format <= commits["released"].format; format++ {
		name, old := fmt.Sprint("format-", format), ofFormat(format).binary
		if format < 4 {
			t.Run(name, func(t *testing.T) { startFilled(t, singleNode(t, old)).wantKept() })
			continue
		}
		t.Run(name, func(t *testing.T) { startFilled(t, singleNode(t, old, withACLs...)).addFormat4().wantKept() })
		t.Run(name+" with logins", func(t *testing.T) { startFilled(t, singleNode(t, old, withLogins...)).addFormat4().wantKept() })
		if format >= 5 {
			t.Run(name+" with a tier and a mirror", func(t *testing.T) { wantArchiveKept(t, ofFormat(format)) })
			t.Run(name+" from the bucket alone", func(t *testing.T) { wantBucketKept(t, ofFormat(format)) })
		}
		t.Run(name+" on three joined nodes", func(t *testing.T) {
			options := must(process.Joined(old, t.TempDir(), 4, withLogins...))(t)
			d := startFilled(t, options[:3]).addFormat4()
			d.wantKept()
			d.awaitVoters()

			// A newcomer needs the token, the authorities and the highest node id that the old program has stored.
			options[3].Binary = today.binary
			check(t, process.ForTest(t, options[3]).Start(t.Context(), 0))
			wait.For(t, func() error {
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(limited(t), d.cl.Broker(4))
				return err
			})
		})
	}
}

func (d *data) wantKept() {
	t := d.t
	before := d.read()
	d.wantTransactions("committed")
	for range 2 { // the first start migrates, the second one reads the result
		d.crash()
		d.cl = d.client(kgo.MaxVersions(d.versions))
		d.awaitInSync(d.cl)
		after := d.read()
		check(t, before.keptIn(after))
		if maps.DeleteFunc(after, func(name, _ string) bool { return before[name] != "" }); len(after) > 0 {
			t.Fatalf("the old broker did not have %q", after)
		}
	}
	for _, heartbeat := range d.members {
		check(t, heartbeat())
	}
	d.endTransaction(d.open, "open", true)
	d.wantTransactions("committed", "open")
	if d.serves(kmsg.ShareGroupHeartbeat) {
		d.share(len(unfinishedJobs), func(r *kgo.Record) {
			if !slices.Contains(unfinishedJobs, r.Offset) {
				t.Errorf("the share group gets the finished record %d again", r.Offset)
			}
		})
	}
	if d.hasFormat4() {
		d.useFormat4()
	}
}

var errorCode = regexp.MustCompile(`"ErrorCode":(-?[1-9]\d*)`)

func asText(v any) string {
	text, _ := json.Marshal(v) // responses have only plain fields
	return string(text)
}

// read returns everything that clients can see of the data.
func (d *data) read() facts {
	f := facts{}
	for _, topic := range send[*kmsg.MetadataResponse](d, kmsg.NewPtrMetadataRequest()).Topics {
		if topic.IsInternal {
			continue
		}
		f["topic "+*topic.Topic] = fmt.Sprintf("id %x, %d partitions", topic.TopicID, len(topic.Partitions))
		d.readConfiguration(f, kmsg.ConfigResourceTypeTopic, *topic.Topic)
		for _, p := range topic.Partitions {
			name := fmt.Sprint(*topic.Topic, "-", p.Partition)
			for _, r := range d.records(*topic.Topic, p.Partition, kgo.ReadUncommitted(), 0) {
				f[fmt.Sprint(name, " at ", r.Offset)] = fmt.Sprintf("key %q, value %x, headers %q, time %d, epoch %d, producer %d/%d, attributes %v",
					r.Key, sha256.Sum256(r.Value), r.Headers, r.Timestamp.UnixMilli(), r.LeaderEpoch, r.ProducerID, r.ProducerEpoch, r.Attrs)
			}
			producers := send[*kmsg.DescribeProducersResponse](d, &kmsg.DescribeProducersRequest{
				Topics: []kmsg.DescribeProducersRequestTopic{{Topic: *topic.Topic, Partitions: []int32{p.Partition}}}})
			for _, producer := range producers.Topics[0].Partitions[0].ActiveProducers {
				f[fmt.Sprint(name, " producer ", producer.ProducerID)] = asText(producer)
			}
		}
	}
	for _, s := range d.settings() {
		wait.Until(d.t, "the configuration "+s.key, func() bool { return d.readConfiguration(f, s.kind, s.resource)[s.key] == s.value })
	}
	for _, id := range transactions {
		state := send[*kmsg.DescribeTransactionsResponse](d, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}).TransactionStates[0]
		// The order of the topics means nothing.
		slices.SortFunc(state.Topics, func(a, b kmsg.DescribeTransactionsResponseTransactionStateTopic) int {
			return strings.Compare(a.Topic, b.Topic)
		})
		f["transaction "+id] = asText(state)
	}
	for _, group := range append([]string{"no members", "classic", "consumer", "streams"}, transactions...) {
		f["offsets of the group "+group] = asText(d.offsets(group))
	}
	for _, req := range []kmsg.Request{
		&kmsg.DescribeGroupsRequest{Groups: []string{"classic"}},
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"consumer"}},
		&kmsg.StreamsGroupDescribeRequest{Groups: []string{"streams"}},
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"share"}},
		&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "share"}}},
	} {
		if d.serves(kmsg.Key(req.Key())) {
			f[kmsg.NameForKey(req.Key())] = asText(send[kmsg.Response](d, req))
		}
	}
	if d.hasFormat4() {
		d.readFormat4(f)
	}
	return f
}

// readConfiguration adds the values that clients have set, and returns them.
func (d *data) readConfiguration(f facts, kind kmsg.ConfigResourceType, name string) map[string]string {
	set := map[string]string{}
	for _, c := range d.describe(kind, name) {
		if c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig && c.Value != nil {
			set[c.Name] = *c.Value
		}
	}
	f[fmt.Sprintf("configuration of %v %q", kind, name)] = fmt.Sprint(set)
	return set
}

func (d *data) describe(kind kmsg.ConfigResourceType, name string) []kmsg.DescribeConfigsResponseResourceConfig {
	req := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}}
	return send[*kmsg.DescribeConfigsResponse](d, req).Resources[0].Configs
}

func (d *data) offsets(group string) []kmsg.OffsetFetchResponseGroupTopic {
	req := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}}
	return send[*kmsg.OffsetFetchResponse](d, req).Groups[0].Topics
}

// records reads a partition, with its control records. `isolation` is `level` as a number.
func (d *data) records(topic string, partition int32, level kgo.IsolationLevel, isolation int8) (all []*kgo.Record) {
	end := send[*kmsg.ListOffsetsResponse](d, &kmsg.ListOffsetsRequest{ReplicaID: -1, IsolationLevel: isolation,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic,
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: -1}}}}}).Topics[0].Partitions[0].Offset
	cl := d.client(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(level), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	for ctx := limited(d.t); len(all) == 0 || all[len(all)-1].Offset < end-1; {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			d.t.Fatalf("%s-%d ends at %d, but only %d records can be read", topic, partition, end, len(all))
		}
		all = append(all, fetches.Records()...)
	}
	return all
}

// wantTransactions checks that only these transactions show their record and their offset.
func (d *data) wantTransactions(ids ...string) {
	d.t.Helper()
	var records, offsets []string
	for _, r := range d.records("payments", 0, kgo.ReadCommitted(), 1) {
		if !r.Attrs.IsControl() {
			records = append(records, string(r.Value))
		}
	}
	for _, id := range transactions {
		if topics := d.offsets(id); len(topics) > 0 && topics[0].Partitions[0].Offset == committedOffset {
			offsets = append(offsets, id)
		}
	}
	if !slices.Equal(records, ids) || !slices.Equal(offsets, ids) {
		d.t.Fatalf("the transactions %q show their records, and %q their offsets; want %q", records, offsets, ids)
	}
}
