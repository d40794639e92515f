//go:build system

package tier

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/compat/broker"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/protocol/batch"
)

// TestSameAnswersAsKafka takes a topic through its life, in Blumfeld with a folder and in Apache Kafka with LocalTieredStorage.
func TestSameAnswersAsKafka(t *testing.T) {
	t.Chdir("../..") // for the script that starts Kafka
	quick := []string{"remote.log.manager.task.interval.ms=200", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0"}
	folder := t.TempDir()
	ours, err := broker.Blumfeld(os.Getenv("BLUMFELD"), t.TempDir(), append(quick, "blumfeld.tier=file://"+folder, "blumfeld.tier.upload.ms=3600000")...)
	if err != nil {
		t.Fatal(err)
	}
	// A new leader uploads all that it finds, also from the active segment. So the writes wait for its first manifest.
	got := compareScenario(t, ours, func() bool {
		found, _ := filepath.Glob(folder + "/*/topics/*/0/manifests/*.json")
		return len(found) > 0
	})
	theirs, err := broker.Kafka(t.TempDir(), append(quick, "remote.log.storage.system.enable=true", "rsm.config.dir="+t.TempDir(),
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.storage.manager.class.path="+kafkaFixtures(t), "remote.log.metadata.manager.listener.name=PLAINTEXT",
		"rlmm.config.remote.log.metadata.topic.replication.factor=1", "rlmm.config.remote.log.metadata.topic.min.isr=1",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1")...)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range compareScenario(t, theirs, func() bool { return true }) {
		if got[i] != want {
			t.Errorf("\nKafka:    %s\nBlumfeld: %s", want, got[i])
		}
	}
	t.Logf("%d answers", len(got))
}

// kafkaFixtures returns the jar that has LocalTieredStorage.
func kafkaFixtures(t *testing.T) string {
	run := func(name string, args ...string) string {
		out, err := exec.CommandContext(t.Context(), name, args...).Output()
		if err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	run("compat/kafka/kafka", "install")
	dir, version := filepath.Join(run("compat/kafka/kafka", "jars"), "fixtures"), run("compat/kafka/kafka", "version")
	jar := filepath.Join(dir, "kafka-storage-"+version+"-test-fixtures.jar")
	if _, err := os.Stat(jar); err != nil {
		run("mvn", "-q", "-B", "-ntp", "-f", "compat/kafka/pom.xml", "dependency:copy", "-DoutputDirectory="+dir,
			"-Dartifact=org.apache.kafka:kafka-storage:"+version+":jar:test-fixtures")
	}
	return jar
}

const compareTopic = "compared"

// comparer notes the answers of one broker.
type comparer struct {
	*testing.T
	cl      *kgo.Client
	id      [16]byte
	zero    time.Time // of offset 0; each further record is an hour younger
	end     int64
	answers []string
}

func compareScenario(t *testing.T, b broker.Broker, ready func() bool) []string {
	c := &comparer{T: t, zero: time.Now().Add(-100 * time.Hour)}
	defer b.Stop()
	c.check(b.Start(t.Context()))
	var err error
	c.cl, err = kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	c.check(err)
	defer c.cl.Close()
	created, err := kadm.NewClient(c.cl).CreateTopic(t.Context(), 1, 1, map[string]*string{
		"remote.storage.enable": new("true"), "internal.segment.bytes": new("1500"), "remote.copy.lag.ms": new("-1"),
	}, compareTopic)
	c.check(err)
	c.id = created.ID
	wait.Until(t, "the tier is ready", ready)
	c.stage("empty", 0, 0, -1)
	c.rules()
	c.write(6)
	c.stage("not uploaded", 0, 0, -1)
	c.alter(false, "remote.copy.lag.ms=0")
	c.stage("in both tiers", 0, 0, 49)
	c.alter(false, "local.retention.bytes=2000")
	c.stage("local retention", 0, 40, 49)
	c.write(1)
	c.stage("a further write", 0, 50, 59)
	for _, offset := range []int64{5, 3, 71} {
		c.deleteBefore(offset)
	}
	c.stage("DeleteRecords in the bucket", 5, 50, 59)
	c.alter(false, "retention.bytes=6500")
	c.stage("retention by size", 10, 50, 59)
	c.alter(false, fmt.Sprint("retention.ms=", (75*time.Hour).Milliseconds()))
	c.stage("retention by time", 20, 50, 59)
	c.alter(false, "remote.log.copy.disable=true retention.bytes local.retention.bytes")
	c.stage("no more copies", 20, 50, 59)
	c.alter(false, "remote.storage.enable=false remote.log.delete.on.disable=true")
	c.stage("switched off", 50, 50, -1)
	c.deleteBefore(55)
	c.stage("DeleteRecords on the disk", 55, 55, -1)
	return c.answers
}

func (c *comparer) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *comparer) note(format string, args ...any) {
	c.answers = append(c.answers, fmt.Sprintf(format, args...))
}

func (c *comparer) rules() {
	for _, change := range []string{
		"cleanup.policy=compact", "cleanup.policy=delete,compact", "cleanup.policy=", "cleanup.policy=compact local.retention.ms=-1",
		"local.retention.ms=-1", "retention.ms=-1 local.retention.ms=-1", "retention.ms=5 local.retention.ms=6", "retention.ms=5 local.retention.ms=5",
		"retention.bytes=0 local.retention.bytes=-1", "retention.bytes=5 local.retention.bytes=6 local.retention.ms=-1", "retention.bytes=-7 local.retention.bytes=6",
		"remote.copy.lag.ms=604800001", "local.retention.ms=0 remote.copy.lag.ms=1", "retention.ms=-1 remote.copy.lag.ms=9", "remote.copy.lag.bytes=9",
		"retention.bytes=8 remote.copy.lag.bytes=9 remote.copy.lag.ms=604800001",
		"remote.log.copy.disable=true", "remote.log.copy.disable=true local.retention.ms=5", "remote.log.copy.disable=true local.retention.ms=604800000",
		"remote.log.copy.disable=true local.retention.ms=5 local.retention.bytes=5",
		"remote.storage.enable=false", "remote.storage.enable", "remote.storage.enable remote.log.delete.on.disable=true cleanup.policy=compact",
	} {
		c.alter(true, change)
	}
	all, err := kadm.NewClient(c.cl).DescribeBrokerConfigs(c.Context(), 1)
	c.check(err)
	for _, e := range all[0].Configs {
		if e.Key == "remote.log.storage.system.enable" {
			c.note("%s=%s from %v", e.Key, e.MaybeValue(), e.Source)
		}
	}
}

// alter sets each key=value, and removes each bare key.
func (c *comparer) alter(validateOnly bool, change string) {
	var list []kadm.AlterConfig
	for word := range strings.FieldsSeq(change) {
		if key, value, ok := strings.Cut(word, "="); ok {
			list = append(list, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
		} else {
			list = append(list, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		}
	}
	send := kadm.NewClient(c.cl).AlterTopicConfigs
	if validateOnly {
		send = kadm.NewClient(c.cl).ValidateAlterTopicConfigs
	}
	out, err := send(c.Context(), list, compareTopic)
	c.check(err)
	c.note("%s: %v, %s", change, out[0].Err, out[0].ErrMessage)
}

func (c *comparer) timeOf(offset int64) int64 {
	return c.zero.Add(time.Duration(offset) * time.Hour).UnixMilli()
}

// write adds batches of ten records and about 1,200 bytes. Each fills a segment.
func (c *comparer) write(batches int) {
	for range batches {
		b := batch.NewBuilder()
		for range 10 {
			b.Add(batch.Record{Timestamp: c.timeOf(c.end), Value: fmt.Appendf(nil, "%0100d", c.end)})
			c.end++
		}
		in := rawclient.Produce(compareTopic, 0, -1, b.Build())
		in.Topics[0].TopicID = c.id
		out, err := in.RequestWith(c.Context(), c.cl)
		c.check(err)
		p := out.Topics[0].Partitions[0]
		c.note("Produce: error %d, offset %d, start %d", p.ErrorCode, p.BaseOffset, p.LogStartOffset)
	}
}

func (c *comparer) deleteBefore(offset int64) {
	var before kadm.Offsets
	before.AddOffset(compareTopic, 0, offset, -1)
	out, err := kadm.NewClient(c.cl).DeleteRecords(c.Context(), before)
	c.check(err)
	c.note("DeleteRecords %d: %+v", offset, out[compareTopic][0])
}

func (c *comparer) listOffset(timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	in := &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: 30000, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: compareTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}}
	out, err := in.RequestWith(c.Context(), c.cl.SeedBrokers()[0])
	c.check(err)
	p := out.Topics[0].Partitions[0]
	if p.Timestamp > 0 {
		p.Timestamp -= c.timeOf(0)
	}
	return p
}

// stage waits for three offsets, and then asks all questions.
func (c *comparer) stage(name string, start, localStart, lastUploaded int64) {
	c.Helper()
	wait.For(c, func() error {
		if got := [...]int64{c.listOffset(-2).Offset, c.listOffset(-4).Offset, c.listOffset(-5).Offset}; got != [...]int64{start, localStart, lastUploaded} {
			return fmt.Errorf("%s: the offsets are %v", name, got)
		}
		return kerr.ErrorForCode(c.listOffset(c.timeOf(0)).ErrorCode) // Kafka loads its remote metadata late
	})
	for special := int64(-1); special >= -6; special-- {
		c.note("%s: ListOffsets %d: %+v", name, special, c.listOffset(special))
	}
	for _, offset := range []int64{0, 4, 5, 19, 20, 39, 40, 49, 50, 59, c.end, c.end + 1} {
		c.note("%s: ListOffsets for the time of %d: %+v", name, offset, c.listOffset(c.timeOf(offset)))
		c.note("%s: Fetch %d: %s", name, offset, c.fetch(offset))
	}
	dirs, err := kadm.NewClient(c.cl).DescribeBrokerLogDirs(c.Context(), 1, kadm.TopicsSet{compareTopic: {0: {}}})
	c.check(err)
	c.note("%s: DescribeLogDirs: %d bytes", name, dirs.Size())
}

// fetch describes the first batch of an answer. How many follow is the broker's choice.
func (c *comparer) fetch(offset int64) string {
	in := rawclient.Fetch(compareTopic, 0, offset, 1, 100*time.Millisecond)
	in.Topics[0].TopicID, in.IsolationLevel = c.id, 1
	var p kmsg.FetchResponseTopicPartition
	wait.Until(c, "the download has ended", func() bool {
		out, err := in.RequestWith(c.Context(), c.cl)
		c.check(err)
		p = out.Topics[0].Partitions[0]
		return p.ErrorCode != 0 || len(p.RecordBatches) > 0 || offset == c.end
	})
	text := fmt.Sprintf("error %d, offsets %d, %d, %d, aborted %v", p.ErrorCode, p.LogStartOffset, p.LastStableOffset, p.HighWatermark, p.AbortedTransactions)
	if len(p.RecordBatches) > 0 {
		b, _, err := batch.Next(p.RecordBatches)
		c.check(err)
		text += fmt.Sprintf(", batch %d to %d of %d bytes in epoch %d: %v", b.BaseOffset(), b.LastOffset(), len(b), b.LeaderEpoch(), b.Validate())
	}
	return text
}
