package manager

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/clocktest"
	"blumfeld/internal/mirror"
	"blumfeld/security/acl"
)

func TestConfigurationOfACopy(t *testing.T) {
	pairs := func(text string) map[string]string {
		all := make(map[string]string)
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			all[key] = value
		}
		return all
	}
	values, _, err := config.Parse(config.Properties{"blumfeld.tier": "file:///tier"})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ overrides, history, want, warning string }{
		"invalid values":      {"", "retention.ms=x segment.bytes=13 segment.ms=9", "segment.ms=9", "config_omitted"},
		"a vendor's keys":     {"", "confluent.value.schema.validation=true redpanda.remote.read=true", "", "config_omitted"},
		"an old key":          {"", "message.timestamp.difference.max.ms=9", "message.timestamp.before.max.ms=9 message.timestamp.after.max.ms=9", ""},
		"tiered here":         {"remote.storage.enable=true", "cleanup.policy=delete", "cleanup.policy=delete remote.storage.enable=true", ""},
		"compaction wins":     {"remote.storage.enable=true", "cleanup.policy=compact", "cleanup.policy=compact", "config_omitted"},
		"a longer retention":  {"", "retention.ms=5 > retention.ms=6", "retention.ms=6", ""},
		"a purge and its end": {"", "retention.ms=5 > retention.ms=1 > retention.ms=7", "retention.ms=7", ""},
		"a new limit":         {"", "retention.bytes=-1 > retention.bytes=9", "", "config_held"},
		"another policy":      {"", "cleanup.policy=compact > cleanup.policy=delete", "cleanup.policy=", "config_held"},
		"and it stays":        {"", "cleanup.policy=delete > cleanup.policy=compact > cleanup.policy=compact", "cleanup.policy=", "config_held"},
		"a further policy":    {"", "cleanup.policy=compact > cleanup.policy=delete,compact", "cleanup.policy=compact", "config_held"},
		"a vanished policy":   {"", "cleanup.policy=compact > retention.ms=-1", "cleanup.policy=compact", "config_held"},
		"a milder policy":     {"", "cleanup.policy=compact,delete > cleanup.policy=compact", "cleanup.policy=compact", ""},
		"a removed key":       {"", "segment.ms=9 > retention.ms=-1", "", ""},
		"no right":            {"", "", "", "config_unknown"},
		"a lost right":        {"", "retention.ms=5 >", "retention.ms=5", "config_unknown"},
	} {
		var got map[string]string
		last := taken{Anew: true}
		for state := range strings.SplitSeq(c.history, ">") {
			var theirs []sourceConfig
			for key, value := range pairs(state) {
				theirs = append(theirs, sourceConfig{Name: key, Value: &value, Source: kmsg.ConfigSourceDynamicTopicConfig})
			}
			got, last = newConfigurer(mirror.Spec{Configs: pairs(c.overrides)}, values, metadata.NewestFormat).follow("t", theirs, got, last)
		}
		if !maps.Equal(got, pairs("retention.ms=-1 retention.bytes=-1 "+c.want)) || append(last.Warnings, mirror.Note{})[0].Kind != c.warning ||
			last.OwnRetention || last.OwnCompaction {
			t.Errorf("%s: %v, %+v", name, got, last)
		}
	}
}

// A broker can end after it has changed the topic, and before it has noted that.
func TestEmptiedPolicyStaysTheMirrors(t *testing.T) {
	values, _, err := config.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	policy := func(value string) []sourceConfig { return []sourceConfig{{Name: "cleanup.policy", Value: &value}} }
	c := newConfigurer(mirror.Spec{}, values, metadata.NewestFormat)
	configs, noted := c.follow("t", policy("delete"), nil, taken{Anew: true})
	configs, want := c.follow("t", policy("compact"), configs, noted)
	if _, got := c.follow("t", policy("compact"), configs, noted); len(got.Warnings) != 1 || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestBoundsOfASourcesMetadata(t *testing.T) {
	topic := func(name string, partitions int32, more ...kmsg.MetadataResponseTopicPartition) kmsg.MetadataResponseTopic {
		for n := range partitions {
			more = append(more, kmsg.MetadataResponseTopicPartition{Partition: n})
		}
		return kmsg.MetadataResponseTopic{Topic: &name, Partitions: more}
	}
	out := &kmsg.MetadataResponse{ClusterID: new("id"), Topics: []kmsg.MetadataResponseTopic{
		{}, topic("good", 2), topic("../x", 1), topic("empty", 0), topic("wide", maxTopicPartitions+1),
		topic("twice", 1, kmsg.MetadataResponseTopicPartition{}), topic("gap", 1, kmsg.MetadataResponseTopicPartition{Partition: 2}),
		topic("epoch", 0, kmsg.MetadataResponseTopicPartition{LeaderEpoch: mirror.MaxEpoch + 1}),
	}}
	all := func(string, bool) bool { return true }
	out.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1}, {NodeID: 2}, {NodeID: 1, Host: "twice"}}
	if s, err := readSurvey(nil, out, all); err != nil || fmt.Sprint(s.names) != "[good]" || len(s.unusable) != 6 || len(s.brokers) != 2 {
		t.Errorf("%+v, %v", s, err)
	}
	for i := range maxPartitions / maxTopicPartitions {
		out.Topics = append(out.Topics, topic(fmt.Sprint(i), maxTopicPartitions))
	}
	if _, err := readSurvey(nil, out, all); err == nil {
		t.Error("the number of partitions has no limit")
	}
}

func TestBadSettings(t *testing.T) {
	from := []string{"kafka.test:9092"}
	for _, s := range []mirror.Spec{
		{From: from}, {Name: "a/b", From: from}, {Name: "--force", From: from}, {Name: "m"}, {Name: "m", From: []string{"me@kafka.test:9092"}},
		{Name: "m", From: from, Rate: -1}, {Name: "m", From: from, Topics: mirror.Patterns{"a["}}, {Name: "m", From: from, Configs: map[string]string{"typo": "1"}},
	} {
		if checkSpec(s, nil) == nil {
			t.Errorf("%+v is accepted", s)
		}
	}
}

type describer struct{ rpc.Rights }

func (describer) May(op acl.Operation, r acl.Resource) bool {
	return op == acl.Describe && r.Name != "secret"
}

func TestStatusHidesNames(t *testing.T) {
	s := mirror.Status{
		Spec: mirror.Spec{Topics: mirror.Patterns{"secret"}}, Topics: []mirror.TopicStatus{{Name: "secret"}, {Name: "open"}}, Problems: notes{{Topic: "secret"}},
		Extras: mirror.Extras{
			Groups: []mirror.Group{{Name: "secret"}, {Name: "g", Offsets: []mirror.GroupOffset{{Topic: "secret"}},
				Queue: mirror.Queue{Settings: map[string]string{"share.delivery.time.header": "secret"}}}},
			Warnings: notes{{Group: "secret"}, {Group: "g", Text: "secret settings"}},
			LeftOut:  []mirror.LeftOut{{Topics: []string{"secret"}, Groups: []string{"secret"}}}, Unknowns: notes{{Topic: "secret"}},
		},
	}
	if got := string(encode(visible(s, describer{}))); strings.Contains(got, "secret") || !strings.Contains(got, "open") {
		t.Error(got)
	}
}

func TestReportKeepsItsAgesBetweenClocks(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	heardAt := clocktest.Jumped(now.Add(-time.Second), 3*time.Hour)
	sent := report{[]mirror.Progress{{Contact: heardAt}}, &polled{At: heardAt, Heard: heard{Contact: heardAt}}, clocktest.Jumped(now, -5*time.Hour)}
	var got report
	if err := json.Unmarshal(encode(sent.at(sent.Now)), &got); err != nil {
		t.Fatal(err)
	}
	got = got.at(now)
	for _, at := range []time.Time{got.Partitions[0].Contact, got.Polled.At, got.Polled.Heard.Contact} {
		if age := now.Sub(at); age != time.Second {
			t.Errorf("the age is %v, want 1s", age)
		}
	}
	if since := got.Partitions[0].TroubleSince; !since.IsZero() {
		t.Errorf("there is trouble since %v", since)
	}
	if sent.Now = (time.Time{}); sent.at(now).Polled.At != heardAt {
		t.Error("the report of an older version has changed")
	}
}

func TestTimeFromTheFutureHidesNoSilentLeader(t *testing.T) {
	for _, uncleared := range [][]int32{nil, {1}} {
		c := &metadata.Copy{Phase: metadata.Copying, Uncleared: uncleared, FreshAt: time.Now().Add(5 * time.Hour).UnixMilli()}
		if p := new(Job).partitionStatus(Place{}, &metadata.PartitionState{Leader: 1, Copy: c}, nil, heard{}); p.State != mirror.Troubled {
			t.Errorf("with the uncleared replicas %v, the partition is %s", uncleared, p.State)
		}
	}
}
