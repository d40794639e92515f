package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
)

// mirrorRow comes last on its brokers, because their sources and MirrorMaker keep running.
func mirrorRow() row {
	p := defaultLoad.with(func(p *produceLoad) { p.partitions, p.batch, p.payload, p.lz4 = 12, 128<<10, prose, true })
	return row{name: "copy a backlog from Apache Kafka", run: p.copyBacklog, fills: true}
}

// mirrorSite is an Apache Kafka from which one broker gets a copy.
type mirrorSite struct {
	source *broker
	maker  *broker // MirrorMaker, if the destination is Apache Kafka
	topic  string  // of copyBacklog
	end    int64   // of each of its partitions
}

func (b *broker) mirrorSite(ctx context.Context, l load) (*mirrorSite, error) {
	if b.site != nil {
		return b.site, nil
	}
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	n := kafkaNode{launcher: l.kafka, state: b.dir + "-source", port: port,
		properties: []string{deletionDelay, "log.retention.check.interval.ms=500", "log.initial.task.delay.ms=500"}}
	if _, err := n.command(ctx, "install"); err != nil {
		return nil, err
	}
	b.site = &mirrorSite{source: n.broker()}
	b.companions = append(b.companions, b.site.source)
	return b.site, b.site.source.start(ctx)
}

func (b *broker) mirror(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, b.binary, append(append([]string{"mirror"}, args...), "-b", b.addr)...).CombinedOutput(); err != nil {
		return fmt.Errorf("mirror %s: %w\n%s", args[0], err, out)
	}
	return nil
}

// makerProperties tune MirrorMaker for throughput, and let it copy nothing but records. Its session outlasts a pause.
const makerProperties = `clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=%s
tasks.max=%d
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
emit.heartbeats.enabled=false
offset.lag.max=1000000000
offset-syncs.topic.replication.factor=1
sync.topic.acls.enabled=false
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
b.plugin.discovery=service_load
b.session.timeout.ms=60000
a.consumer.max.poll.records=2000
a.consumer.receive.buffer.bytes=-1
b.producer.compression.type=lz4
b.producer.batch.size=262144
b.producer.linger.ms=10
b.producer.send.buffer.bytes=-1
`

// startMaker writes MirrorMaker's errors to standard error.
func (s *mirrorSite) startMaker(l load, b *broker) error {
	file := filepath.Join(s.source.dir, "mirror-maker.properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, makerProperties, s.source.addr, b.addr, s.topic, runtime.NumCPU()), 0o600); err != nil {
		return err
	}
	cmd := exec.Command(l.kafka, "tool", "connect-mirror-maker", file, "--clusters", "b")
	cmd.Env = append(cmd.Environ(), "KAFKA_HEAP_OPTS=-Xms2G -Xmx2G", "KAFKA_OPTS=-Dlevel=ERROR "+os.Getenv("KAFKA_OPTS"))
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	s.maker = &broker{pid: cmd.Process.Pid, kill: func(context.Context) error { return errors.Join(cmd.Process.Kill(), cmd.Wait()) }}
	b.companions = append([]*broker{s.maker}, b.companions...)
	return nil
}

// begin returns when the first records have arrived.
func (s *mirrorSite) begin(ctx context.Context, l load, b *broker, p produceLoad) (err error) {
	if s.topic, err = newTopic(ctx, s.source.addr, int32(p.partitions)); err != nil {
		return err
	}
	if s.end, err = p.fillEvenly(ctx, s.source.addr, s.topic, 0); err != nil {
		return err
	}
	if b.binary == "" {
		err = s.startMaker(l, b)
	} else {
		err = b.mirror(ctx, "create", s.topic, s.topic, "--from", s.source.addr, "--follow-start", s.topic)
	}
	if err != nil {
		return err
	}
	return p.awaitEnds(ctx, b.addr, s.topic, s.end)
}

// copyBacklog pauses the copy while the source gets records. So the producer takes no CPU from it, and MirrorMaker stays warm.
func (p produceLoad) copyBacklog(ctx context.Context, l load, b *broker) ([]measured, error) {
	s, err := b.mirrorSite(ctx, l)
	if err == nil && s.topic == "" {
		err = s.begin(ctx, l, b, p)
	}
	if err != nil {
		return nil, err
	}
	steer := func(command string, _ syscall.Signal) error { return b.mirror(ctx, command, s.topic) }
	if s.maker != nil {
		steer = func(_ string, signal syscall.Signal) error { return process.Signal(s.maker.pid, signal) }
	}
	if err := steer("pause", process.SIGSTOP); err != nil {
		return nil, err
	}
	added, err := p.fillEvenly(ctx, s.source.addr, s.topic, l.bytes)
	if err != nil {
		return nil, err
	}
	s.end += added
	c, err := b.costOf(func() error {
		if err := steer("resume", process.SIGCONT); err != nil {
			return err
		}
		return p.awaitEnds(ctx, b.addr, s.topic, s.end)
	})
	if err != nil {
		return nil, err
	}
	return []measured{c.speedOf(int(added) * p.partitions * p.record)}, errors.Join(p.checkCopy(ctx, b.addr, s.topic, s.end-added, s.end), s.empty(ctx))
}

// empty frees the source's disk.
func (s *mirrorSite) empty(ctx context.Context) error {
	a, err := kadm.NewOptClient(process.ClientOptions(s.source.addr)...)
	if err != nil {
		return err
	}
	defer a.Close()
	ends, err := a.ListEndOffsets(ctx, s.topic)
	if err == nil {
		_, err = a.DeleteRecords(ctx, ends.Offsets())
	}
	return err
}

// fillEvenly produces about n bytes of values, and returns the number of records that each partition has got.
func (p produceLoad) fillEvenly(ctx context.Context, addr, topic string, n int) (int64, error) {
	rounds := max(1, n/(pumps*p.partitions*p.records()*p.record))
	err := p.pump(ctx, addr, topic, rounds*p.partitions)
	return int64(rounds * pumps * p.records()), err
}

// awaitEnds asks less often as time passes, so that the answers cost the slower side no more than the faster.
func (p produceLoad) awaitEnds(ctx context.Context, addr, topic string, end int64) error {
	a, err := kadm.NewOptClient(process.ClientOptions(addr)...)
	if err != nil {
		return err
	}
	defer a.Close()
	for began := time.Now(); ; {
		ends, err := a.ListEndOffsets(ctx, topic)
		done := 0
		for _, at := range ends[topic] {
			if at.Offset > end {
				return fmt.Errorf("partition %d of the copy ends at %d, but the source at %d", at.Partition, at.Offset, end)
			} else if at.Offset == end {
				done++
			}
		}
		if done == p.partitions {
			return nil
		}
		if ended := sleep(ctx, max(10*time.Millisecond, time.Since(began)/30)); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// checkCopy compares each value, and its codec.
func (p produceLoad) checkCopy(ctx context.Context, addr, topic string, from, to int64) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().At(from)), kgo.FetchMaxWait(50*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	values := p.payload.values(p.records(), p.record)
	for left := int(to-from) * p.partitions; left > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if left--; !bytes.Equal(r.Value, values[int(r.Offset)%len(values)]) || p.lz4 != (r.Attrs.CompressionType() == lz4Codec) {
				return fmt.Errorf("offset %d of partition %d differs from the source", r.Offset, r.Partition)
			}
		}
	}
	return nil
}
