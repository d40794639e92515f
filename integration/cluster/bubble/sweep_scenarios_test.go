//go:build synctests && long

package bubble

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

const (
	sweepInterval  = 250 * time.Millisecond // of retention and compaction
	sweepSecondDir = "/memory/second"
)

// sweepStep advances a scenario. It is repeated until it returns nil, and again after the fault.
type sweepStep func() error

type sweepScenario struct {
	name     string
	replicas []int32 // nil for a single node
	twoDirs  bool    // otherwise the seed decides
	journal  bool    // it must use the journal, so the brokers are durable
	// prepare runs before the fault. If it ends the first node, that node starts during the fault.
	prepare func(*sweep) sweepStep
}

func sweepScenarios() []sweepScenario {
	return []sweepScenario{
		{name: "clean-startup", prepare: (*sweep).cleanStartup},
		{name: "crash-recovery", prepare: (*sweep).crashRecovery},
		{name: "interrupted-move", twoDirs: true, prepare: (*sweep).interruptedMove},
		{name: "roll", prepare: (*sweep).roll},
		{name: "compaction", prepare: (*sweep).compaction},
		{name: "directory-move", twoDirs: true, prepare: (*sweep).directoryMove},
		{name: "record-deletion", prepare: (*sweep).recordDeletion},
		{name: "retention", prepare: (*sweep).retention},
		{name: "topic-deletion", prepare: (*sweep).topicDeletion},
		{name: "election", replicas: []int32{2, 1}, prepare: (*sweep).election},
		{name: "crash-election", replicas: []int32{1, 2}, prepare: (*sweep).crashElection},
		{name: "truncation", replicas: []int32{1, 2}, prepare: (*sweep).truncation},
		{name: "full-truncation", replicas: []int32{1, 2}, prepare: (*sweep).fullTruncation},
		{name: "move-in", replicas: []int32{2}, prepare: (*sweep).moveIn},
		{name: "move-out", replicas: []int32{1}, prepare: (*sweep).moveOut},
		{name: "journal-append", journal: true, prepare: (*sweep).journalAppend},
		{name: "journal-replay", journal: true, prepare: (*sweep).journalReplay},
		{name: "journal-checkpoint", journal: true, prepare: (*sweep).journalCheckpoint},
		{name: "journal-follower", journal: true, replicas: []int32{2, 1}, prepare: (*sweep).journalAppend},
	}
}

// sweep is one run of a scenario, on a topic with one partition.
type sweep struct {
	*nodes
	sweepModel
	scenario      sweepScenario
	step          sweepStep
	disk          *faultyDisk
	brokers       []*kgo.Broker
	producerID    int64
	flushes       bool // flush.messages is 1
	durable       bool // the first node runs with --durable
	startsInFault bool
}

// newSweep starts the nodes, writes a few segments, and prepares the scenario.
func newSweep(t *testing.T, scenario sweepScenario, seed uint64, disk *faultyDisk) *sweep {
	build, replicas := newNodes, scenario.replicas
	if replicas == nil {
		build, replicas = newSingleNode, []int32{1}
	}
	s := &sweep{scenario: scenario, disk: disk}
	s.nodes = build(t, "auto.leader.rebalance.enable=false", "log.segment.delete.delay.ms=10",
		"log.index.interval.bytes=100", "log.cleaner.min.cleanable.ratio=0", "log.cleaner.dedupe.buffer.size=2000000",
		"transaction.state.log.num.partitions=1",
		fmt.Sprint("log.cleaner.backoff.ms=", sweepInterval.Milliseconds()),
		fmt.Sprint("log.retention.check.interval.ms=", sweepInterval.Milliseconds()))
	s.Random = rand.New(rand.NewPCG(seed, 1))
	if scenario.twoDirs || s.Random.IntN(3) == 0 {
		s.node[0].properties = append(s.node[0].properties, "log.dirs="+dataDir+","+sweepSecondDir)
	}
	s.node[0].inject = disk.inject
	s.durable = s.Random.IntN(4) == 0 || scenario.journal || *sweepDurable
	for i := range s.node {
		s.setDurable(i, s.durable)
	}
	s.StartAll()
	s.awaitJournalFormat()
	for i := range min(2, len(s.node)) {
		s.brokers = append(s.brokers, s.Broker(i))
	}
	s.CreateTopicOn(s.Admin, topic, replicas)
	s.topicID, _ = s.Await(s.Admin, func(p sweepPartition) bool {
		return p.Leader == replicas[0] && len(p.ISR) == len(replicas)
	})
	s.configure("internal.segment.bytes", 400+s.Random.IntN(200))
	if s.Random.IntN(3) == 0 {
		s.flushes = true
		s.configure("flush.messages", 1)
	}
	var err error
	s.producerID, _, err = s.Admin.ProducerID(t.Context())
	s.Check(err)
	s.mustWrite(1 + s.Random.IntN(3))
	if s.Random.IntN(2) == 0 {
		s.abortTransaction()
	}
	s.mustWrite(5)
	if len(s.node) == 1 && s.Random.IntN(2) == 0 {
		s.restart(s.Stop) // the log is idle, and its files are closed
	}
	s.step = scenario.prepare(s)
	return s
}

func (s *sweep) configure(key string, value any) {
	s.AlterConfig(s.Admin, kmsg.ConfigResourceTypeTopic, topic, key, fmt.Sprint(value))
}

// tryConfigure is configure for the time of the fault.
func (s *sweep) tryConfigure(key, value string) error {
	change := []kadm.AlterConfig{{Name: key, Value: &value}}
	results, err := kadm.NewClient(s.Admin).AlterTopicConfigs(s.deadline(), change, topic)
	if err != nil {
		return err
	}
	return results[0].Err
}

// inOrder returns a step that runs each of the steps until it has succeeded once.
func (*sweep) inOrder(steps ...sweepStep) sweepStep {
	return func() error {
		for ; len(steps) > 0; steps = steps[1:] {
			if err := steps[0](); err != nil {
				return err
			}
		}
		return nil
	}
}

// vacated returns nil when the first node has deleted the partition from its first log directory.
func (s *sweep) vacated() error {
	entries, err := s.node[0].disk.ReadDir(dataDir)
	s.Check(err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name, topic) && !strings.HasSuffix(e.Name, "-stray") { // the status reports strays
			return fmt.Errorf("%s still exists", e.Name)
		}
	}
	return nil
}

func (s *sweep) cleanStartup() sweepStep {
	s.retry("deletion", s.recordDeletion())
	s.Stop(0)
	return s.inOrder(s.write)
}

func (s *sweep) crashRecovery() sweepStep {
	s.retry("deletion", func() error { return s.deleteRecords(1) })
	s.mustWrite(2)
	s.crash(0)
	return s.inOrder(s.write)
}

// interruptedMove leaves a log in each directory. Only the new one has the last records.
func (s *sweep) interruptedMove() sweepStep {
	s.flushes = false
	s.configure("flush.messages", 1000)
	s.setDurable(0, false) // the last write must succeed although the new log cannot be flushed
	var replaced atomic.Bool
	s.node[0].inject = func(op vfs.Op) error {
		if op.Kind == vfs.OpRename && op.Path == sweepSecondDir+"/"+topic+"-0" {
			replaced.Store(true)
		}
		if op.Kind == vfs.OpSyncDir && op.Path == sweepSecondDir && replaced.Load() {
			return syscall.EMFILE
		}
		return nil
	}
	s.restart(s.Stop)
	s.mustWrite(1)
	s.retry("move", func() error { return s.moveTo(sweepSecondDir) })
	wait.True(s.T, replaced.Load)
	s.mustWrite(1)
	s.Kill(0)
	if s.vacated() == nil {
		s.T.Fatal("the move was not interrupted")
	}
	s.node[0].inject = s.disk.inject
	s.setDurable(0, s.durable)
	return s.inOrder(s.write)
}

// journalAppend starts without a journal, so the fault can also hit its creation.
func (s *sweep) journalAppend() sweepStep {
	s.configure("internal.segment.bytes", 1<<20) // a roll syncs the segment instead
	s.restart(s.Stop)
	s.Await(s.Admin, func(p sweepPartition) bool { return len(p.ISR) == len(p.Replicas) })
	return s.inOrder(s.write, s.write, s.write)
}

// journalReplay cuts the power while the last records are durable only in the journal.
func (s *sweep) journalReplay() sweepStep {
	s.retry("write", s.journalAppend())
	s.crash(0)
	return s.inOrder(s.write)
}

// journalCheckpoint waits until an idle journal is removed.
func (s *sweep) journalCheckpoint() sweepStep {
	s.retry("write", s.journalAppend())
	wait.Pass(journalCheckpointAge - sweepInterval)
	removed := func() error {
		entries, err := s.node[0].disk.ReadDir(dataDir)
		s.Check(err)
		if slices.ContainsFunc(entries, func(e vfs.Entry) bool { return isJournal(e.Name) }) {
			return errors.New("the journal still exists")
		}
		return nil
	}
	return s.inOrder(removed, s.write)
}

func (s *sweep) roll() sweepStep {
	s.configure("segment.ms", 1)
	return s.inOrder(s.write, s.write)
}

// trimmed returns nil when the first record is gone.
func (s *sweep) trimmed() error {
	records, err := s.read()
	if len(records) > 0 && records[0].offset == 0 {
		return errors.New("the first record still exists")
	}
	return err
}

// freed returns a step that waits until the partition has no file with one of these suffixes.
func (s *sweep) freed(suffixes ...string) sweepStep {
	return func() error {
		entries, err := s.node[0].disk.ReadDir(dataDir + "/" + topic + "-0")
		s.Check(err)
		for _, e := range entries {
			if slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(e.Name, suffix) }) {
				return fmt.Errorf("%s still exists", e.Name)
			}
		}
		return nil
	}
}

func (s *sweep) compaction() sweepStep {
	s.configure("internal.segment.bytes", 1000) // so that segments are merged
	s.compacted = true
	enable := func() error { return s.tryConfigure("cleanup.policy", "compact") }
	return s.inOrder(enable, s.trimmed, s.freed(".cleaned", ".swap", ".deleted"))
}

func (s *sweep) retention() sweepStep {
	s.mustWrite(2)
	s.deletable = s.logEnd - 1
	limit := func(bytes string) sweepStep { return func() error { return s.tryConfigure("retention.bytes", bytes) } }
	return s.inOrder(limit("200"), s.trimmed, s.freed("00000.log", ".deleted"), limit("-1"))
}

func (s *sweep) directoryMove() sweepStep {
	write := s.inOrder(s.write)
	return func() error {
		if err := s.moveTo(sweepSecondDir); err != nil { // a failed move must be requested again
			return err
		}
		if err := write(); err != nil {
			return err
		}
		return s.vacated()
	}
}

func (s *sweep) recordDeletion() sweepStep {
	below := 1 + s.Random.Int64N(s.logEnd)
	return s.inOrder(func() error { return s.deleteRecords(below) })
}

// topicDeletion also reuses the name. The new topic must not inherit records.
func (s *sweep) topicDeletion() sweepStep {
	admin := kadm.NewClient(s.Admin)
	remove := func() error {
		if _, err := admin.DeleteTopic(s.deadline(), topic); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
		return nil
	}
	create := func() error {
		_, err := admin.CreateTopic(s.deadline(), 1, 1, nil, topic)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		resp, err := s.Metadata(s.brokers[0], topic)
		if err != nil {
			return err
		}
		s.sweepModel, s.flushes = sweepModel{topicID: resp.Topics[0].TopicID}, false
		return nil
	}
	if s.Random.IntN(3) == 0 {
		return s.inOrder(remove, create, s.write)
	}
	return s.inOrder(remove, s.vacated, create, s.write)
}

// election elects a replica that has missed a deletion of records.
func (s *sweep) election() sweepStep {
	s.configure("min.insync.replicas", 2)
	wait.Pass(time.Second) // the follower learns the high watermark
	s.Stop(0)
	s.retry("deletion", s.recordDeletion())
	s.Stop(1)
	return func() error { return nil }
}

// crashElection elects the last in-sync replica after its crash.
func (s *sweep) crashElection() sweepStep {
	s.Stop(1)
	return s.crashRecovery()
}

// truncation lets a former leader return with records that were never committed.
func (s *sweep) truncation() sweepStep {
	heal := sync.OnceFunc(s.CutOff(0).End)
	for range 1 + s.Random.IntN(4) {
		_, err := s.produce(s.brokers[0], 1, rawclient.Batch(2, 60))
		s.Check(err)
	}
	s.retry("failover", func() error { return s.partitionIs(func(p sweepPartition) bool { return p.Leader == 2 }) })
	former := s.brokers[0]
	s.brokers[0] = s.brokers[1] // an isolated leader may serve stale data
	s.mustWrite(2)
	return func() error {
		heal()
		err := s.partitionIs(func(p sweepPartition) bool { return len(p.ISR) == 2 })
		if err == nil {
			s.brokers[0] = former
		}
		return err
	}
}

// fullTruncation also moves the leader's log start beyond the end of the follower's log.
func (s *sweep) fullTruncation() sweepStep {
	step := s.truncation()
	s.mustWrite(8)
	s.retry("deletion", func() error { return s.deleteRecords(s.logEnd - 1) })
	return step
}

func (s *sweep) moveIn() sweepStep {
	s.retry("deletion", func() error { return s.deleteRecords(1) })
	return s.inOrder(func() error { return s.reassign(1) }, s.write)
}

func (s *sweep) moveOut() sweepStep {
	return s.inOrder(func() error { return s.reassign(2) }, s.vacated)
}
