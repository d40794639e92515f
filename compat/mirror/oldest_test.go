//go:build system

package mirror

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
	"blumfeld/internal/mirror"
)

// startOldest starts Apache Kafka 2.6 with its ZooKeeper.
func (s *site) startOldest(t *testing.T) cluster {
	const jars = "compat/mirror/target/oldest/*"
	addr, keeper := freeAddr(t), strconv.Itoa(must(process.FreePort())(t))
	s.launch(t, "zookeeper", jvm("-cp", jars, "org.apache.zookeeper.server.ZooKeeperServerMain", s.write(t, "zookeeper.properties",
		"dataDir="+s.path("zookeeper"), "clientPortAddress=127.0.0.1", "clientPort="+keeper, "admin.enableServer=false", "forceSync=no")))
	s.launch(t, "kafka", jvm("-cp", jars, "-Djava.io.tmpdir="+s.dir, "-Dorg.slf4j.simpleLogger.log.kafka.request.logger=debug", "kafka.Kafka",
		s.write(t, "kafka.properties", "broker.id=0", "listeners=PLAINTEXT://"+addr, "log.dirs="+s.path("kafka"), "log.cleaner.enable=false",
			"zookeeper.connect=127.0.0.1:"+keeper, "zookeeper.connection.timeout.ms=120000", "group.initial.rebalance.delay.ms=0",
			"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true",
			"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=1",
			"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1")))
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	check(t, process.Await(ctx, addr))
	return entry{site: s, addrs: []string{addr}}.connect(t)
}

func (s *site) startSingle(t *testing.T, binary string) (*process.Nodes, cluster) {
	nodes := s.form(t, process.Options{Binary: binary, Dir: s.path(filepath.Base(t.Name())), Port: must(process.FreePort())(t)})
	return nodes, entry{site: s, addrs: nodes.Addrs()}.connect(t)
}

// Each case has its own Blumfeld and its own topics.
type oldest struct {
	*site
	source cluster
	hosts  *hosts
}

func TestOldestKafka(t *testing.T) {
	s := newSite(t)
	o := oldest{s, s.startOldest(t), s.hosts()}
	t.Run("colliding-producers", o.collidingProducers) // first, for the lowest ids
	t.Run("old-formats", o.oldFormats)
	t.Run("recreated-topic", o.recreatedTopic)
	t.Run("clients", o.clients)
	t.Run("fence-without-acls", o.fenceWithoutACLs)
}

func (o oldest) mirrorOf(t *testing.T, topics string) cluster {
	_, here := o.startSingle(t, os.Getenv("BLUMFELD"))
	here.mirror(t, "create", "old", topics, "--from", o.source.bootstrap())
	here.mirror(t, "status", "old", "--wait")
	return here
}

// fill writes one batch without a producer id.
func (o oldest) fill(t *testing.T, topic, text string, codec kgo.CompressionCodec) (records []*kgo.Record) {
	client := must(kgo.NewClient(o.source.options(kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(codec), kgo.UnknownTopicRetries(-1))...))(t)
	defer client.Close()
	for i := range 10 {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte(text), 10*i), Timestamp: time.Now().Add(time.Duration(i-10) * time.Second)})
	}
	records[3].Key, records[4].Value = nil, nil
	check(t, client.ProduceSync(t.Context(), records...).FirstErr())
	return records
}

// oldFormats copies a log that has grown through all three formats, with each codec.
func (o oldest) oldFormats(t *testing.T) {
	o.source.create(t, "formats", 1, "message.format.version=0.9.0")
	var want []*kgo.Record
	for magic, version := range []string{"0.9.0", "0.10.2-IV0", "2.6-IV0"} {
		o.source.configure(t, "formats", "message.format.version", version)
		for number, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression()} {
			wait.Until(t, fmt.Sprint("Kafka stores format ", magic, " with codec ", number), func() bool { // the log learns of its configuration later
				records := o.fill(t, "formats", version, codec)
				storedMagic, storedCodec := lastFormat(must(os.ReadFile(o.path("kafka/formats-0/00000000000000000000.log")))(t))
				for _, r := range records {
					if want = append(want, r); storedMagic == 0 {
						r.Timestamp = time.UnixMilli(-1)
					}
				}
				return storedMagic == magic && storedCodec == number
			})
		}
	}
	here := o.mirrorOf(t, "formats")
	t.Run("idle-sessions", func(t *testing.T) {
		awaitIdleSession(t, o.path("kafka.log"), `session_epoch=[1-9]\d*,topics=\[\].*responses=\[\]`)
	})
	here.promote(t, o.source)
	want = append(want, &kgo.Record{Topic: "formats", Value: []byte("here")})
	check(t, here.client.ProduceSync(t.Context(), want[len(want)-1]).FirstErr())
	content := func(r *kgo.Record) string {
		return fmt.Sprintln(brief(r), r.Key, r.Key == nil, r.Value == nil, r.Timestamp.UnixMilli())
	}
	check(t, compare(each(here.read(t, "formats", everything), content), each(want, content)))
}

// lastFormat reads the last entry of a segment.
func lastFormat(segment []byte) (magic, codec int) {
	for ; len(segment) > 0; segment = segment[12+binary.BigEndian.Uint32(segment[8:]):] {
		if magic, codec = int(segment[16]), int(segment[17]&7); magic == 2 {
			codec = int(segment[22] & 7)
		}
	}
	return magic, codec
}

// recreatedTopic gives the mirror no hint but the records: the topic has no id, the same leader epoch, and a longer log.
func (o oldest) recreatedTopic(t *testing.T) {
	o.source.create(t, "twice", 1)
	first := o.fill(t, "twice", "1", kgo.NoCompression())
	here := o.mirrorOf(t, "twice")
	wait.For(t, func() error { return sameLog(t, o.source, here, "twice") })
	here.mirror(t, "pause", "old")
	must(o.source.admin.DeleteTopic(t.Context(), "twice"))(t)
	o.source.create(t, "twice", 1)
	for range 2 {
		o.fill(t, "twice", "2", kgo.NoCompression())
	}
	here.mirror(t, "resume", "old")
	wait.Until(t, "the partition stops", func() bool {
		status, err := command[mirror.Status](t, here, "status", "old")
		return err != nil && status.State == mirror.Stopped
	})
	check(t, compare(each(here.read(t, "twice", everything), brief), each(first, brief)))
	here.mirror(t, "resync", "old", "--yes")
	here.promote(t, o.source)
	check(t, sameLog(t, o.source, here, "twice"))
}

// fenceWithoutACLs fences a topic that is open to all. A lone denial would lock out the mirror too.
func (o oldest) fenceWithoutACLs(t *testing.T) {
	o.source.create(t, "open", 1)
	o.fill(t, "open", "x", kgo.ZstdCompression())
	here := o.mirrorOf(t, "open")
	here.promote(t, o.source, "--fence", o.source.file(t))
	if err := o.source.connect(t).client.ProduceSync(t.Context(), &kgo.Record{Topic: "open"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a write behind the fence gets %v", err)
	}
	check(t, sameLog(t, o.source, here, "open"))
	here.mirror(t, "unfence", "old", "--from-config", o.source.file(t))
	check(t, compare(o.source.acls(t, 0, nil), nil))

	o.fill(t, "open", "forgotten", kgo.NoCompression())
	wait.Until(t, "the status says that the source has grown", func() bool {
		status, err := command[mirror.Status](t, here, "status", "old")
		return err != nil && slices.ContainsFunc(append(status.Warnings, status.Problems...), func(n mirror.Note) bool { return n.Topic == "open" }) &&
			status.Topics[0].Partitions[0].Lag == 10
	})
}

// clients are stopped at Kafka, and started at Blumfeld.
func (o oldest) clients(t *testing.T) {
	start := func(c cluster, life string) fleet {
		f := slices.DeleteFunc(newFleet("orders", producer, transactor, consumer), func(a *app) bool { return a.protocol != "" })
		for _, a := range f {
			a.life = life
		}
		o.hosts.start(c.entry, f).work(t)
		return f
	}
	o.source.create(t, "orders", partitions)
	first := start(o.source, "")
	here := o.mirrorOf(t, "orders")
	first.only(consumer).await(t, "commit", func(a *app) bool { return o.source.commits(t, a) == offsets{} })
	first.only(consumer).stop(t)
	first.only(producer, transactor).work(t)
	first.stop(t)
	here.promote(t, o.source)
	check(t, sameLog(t, o.source, here, "orders"))
	second := start(here, "-again")
	second.only(producer, transactor).stop(t)
	for _, a := range slices.Concat(first, second).only(producer, transactor) {
		here.checkWrites(t, a, "orders")
	}
	for _, a := range second.only(consumer) {
		here.checkReads(t, a, o.source.commits(t, a))
	}
}

// collidingProducers begins with a Blumfeld of format 4, which counts producer ids from 0, like Kafka. If its producers kept their ids, their
// first records in the moved topic would look like repetitions, and be acknowledged but dropped.
func (o oldest) collidingProducers(t *testing.T) {
	old := regexp.MustCompile(`(?m)^format-4 (.*)`).FindStringSubmatch(output(t, "compat/promises/install"))[1]
	nodes, here := o.startSingle(t, filepath.Join(old, "blumfeld"))
	here.create(t, "own", partitions)
	apps := o.hosts.start(here.entry, newFleet("own", producer, transactor))
	defer apps.stop(t)
	apps.work(t)
	check(t, nodes.Stop(0))
	nodes.Options[0].Binary = os.Getenv("BLUMFELD")
	check(t, nodes.Form(t.Context()))
	apps.work(t)

	o.source.create(t, "moved", partitions)
	taken := make(map[int64]bool)
	for range 2 * len(apps) {
		client := o.source.connect(t).client
		for p := range int32(partitions) {
			taken[must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "moved", Partition: p, Value: []byte("x")}).First())(t).ProducerID] = true
		}
	}
	for _, r := range here.read(t, "own", committed) {
		if !taken[r.ProducerID] {
			t.Fatalf("no producer of the source collides with %s", whole(r))
		}
	}
	here.mirror(t, "create", "old", "moved", "--from", o.source.bootstrap())
	apps.work(t)
	here.promote(t, o.source)
	check(t, sameLog(t, o.source, here, "moved"))
	for _, a := range apps {
		if a.heard("failed") != nil {
			t.Errorf("the mirror has disturbed %s in its own topic: %s", a.name(), a.troubles())
		}
		a.tell("topic", "moved")
	}
	apps.work(t)
	apps.stop(t)
	for _, a := range apps {
		t.Run(a.name(), func(t *testing.T) {
			t.Log(a.troubles())
			here.checkWrites(t, a, "own", "moved")
			if a.heard("failed") != nil && (a.library != librdkafka || a.kind != transactor) { // see FINDINGS.md
				t.Error("it has needed a restart")
			}
		})
	}
}
