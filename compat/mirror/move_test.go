//go:build system

package mirror

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
	"blumfeld/internal/mirror"
)

// A move has one topic for each way in which clients reach the new cluster.
type move struct {
	*secured
	hosts *hosts

	crossing fleet // keep running: "addresses" keeps the addresses of all brokers, and "bootstrap" only the first one
	fenced   fleet // "fenced": meet --fence
	again    fleet // the same after their restart
	keyed    fleet // "compacted"

	start map[string]offsets // by group: its commits at the source
	// before has the numbers of an app's records and restarts when the gates opened to Blumfeld.
	before map[*app]struct{ records, restarts int }
}

func TestMove(t *testing.T) {
	m := &move{secured: startSecured(t), start: make(map[string]offsets), before: make(map[*app]struct{ records, restarts int })}
	m.hosts = m.site.hosts()
	step(t, "load-at-kafka", m.load)
	t.Run("missing-rights", m.missingRights)
	step(t, "create", m.create)
	t.Run("latest", m.latest)
	step(t, "kills", m.kills)
	t.Run("later-changes", m.laterChanges)
	t.Run("share-groups-and-deletions", m.followedGroups)
	step(t, "acls", m.confirmACLs)
	t.Run("fence", m.fence)
	step(t, "promote", m.promote)
	t.Run("same-logs", m.sameLogs)
	t.Run("same-commits", func(t *testing.T) { m.sameCommits(t, m.crossing) })
	t.Run("cross-over", m.crossOver)
	t.Run("clients", m.checkClients)
}

func (m *move) load(t *testing.T) {
	m.crossing = newFleet("addresses", producer, transactor, consumer, streams)
	for _, topic := range []string{"addresses", "bootstrap", "fenced"} {
		m.source.create(t, topic, partitions, "max.message.bytes=2000000")
	}
	m.source.create(t, "compacted", partitions, "cleanup.policy=compact", "segment.ms=3000", "min.cleanable.dirty.ratio=0.01")
	m.source.create(t, "tail", partitions)
	for _, a := range m.crossing.only(streams) {
		m.source.create(t, a.name()+"-out", 1)
	}
	check(t, must(m.source.admin.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "mirror", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "mirror-secret"}}))(t).Error())
	allow := func(user string, operations ...kadm.ACLOperation) *kadm.ACLBuilder {
		return kadm.NewACLs().Allow("User:" + user).Operations(operations...).ResourcePatternType(kadm.ACLPatternLiteral)
	}
	names := []string{"addresses", "bootstrap", "fenced", "compacted"}
	m.grant(t, allow("app", kadm.OpAll).Topics(names...).Groups(names...).TransactionalIDs(names...).ResourcePatternType(kadm.ACLPatternPrefixed),
		allow("guest", kadm.OpDescribe).Topics("addresses"), allow("guest", kadm.OpDescribeConfigs).Clusters(),
		allow("mirror", kadm.OpRead, kadm.OpDescribeConfigs).Topics("*"), allow("mirror", kadm.OpDescribe).Groups("*").Clusters())
	m.setKey(t, []byte("deleted later"))

	m.hosts.start(m.through(m.kept...), m.crossing[:1]).work(t) // the JVM loads its classes faster without a load
	m.hosts.start(m.through(m.kept...), m.crossing[1:]).work(t)
	m.crossing = append(m.crossing, m.hosts.start(m.through(m.name), newFleet("bootstrap", producer, consumer))...)
	m.fenced = m.hosts.start(m.source.as("app"), newFleet("fenced", producer, consumer))
	m.keyed = m.hosts.start(m.source.as("app"), fleet{{library: franz, kind: transactor, topic: "compacted"}})
	m.work(t)
	wait.Until(t, "Kafka has compacted", func() bool { return m.source.read(t, "compacted", everything)[1].Offset > 1 })
}

func (m *move) setKey(t *testing.T, value []byte) {
	check(t, m.source.client.ProduceSync(t.Context(), &kgo.Record{Topic: "compacted", Key: []byte("rare"), Value: value}).FirstErr())
}

func (m *move) work(t *testing.T) {
	t.Helper()
	slices.Concat(m.crossing, m.fenced, m.keyed).work(t)
}

func (m *move) missingRights(t *testing.T) {
	plan, err := command[mirror.Plan](t, m.here, "create", "refused", "addresses", "--from", m.source.bootstrap(), "--from-config", m.source.as("guest").file(t))
	if err == nil || plan.Created || !strings.Contains(strings.ToLower(fmt.Sprint(plan.Problems)), "read") {
		t.Errorf("a user without Read gets the plan %+v, %v", plan, err)
	}
}

func (m *move) create(t *testing.T) {
	m.here.mirror(t, "create", "old", "--from", m.source.bootstrap(), "--from-config", m.source.as("mirror").file(t), "--follow-start", "*-repartition")
	m.here.mirror(t, "status", "old", "--wait")
	m.here.awaitReplicas(t)
}

// latest starts a consumer at the end of the copy. librdkafka skips the next records if it gets a leader epoch above theirs.
func (m *move) latest(t *testing.T) {
	write := func() {
		for p := range int32(partitions) {
			check(t, m.source.client.ProduceSync(t.Context(), &kgo.Record{Topic: "tail", Partition: p, Value: []byte("x")}).FirstErr())
		}
		wait.For(t, func() error { return sameLog(t, m.source, m.here, "tail") })
	}
	write()
	tail := m.hosts.start(m.here.entry, fleet{{library: librdkafka, kind: consumer, topic: "tail"}}, "auto.offset.reset=latest", "enable.partition.eof=true")
	tail.await(t, "find the ends", func(a *app) bool { return len(a.heard("end")) < partitions })
	write()
	m.here.checkReads(t, tail[0], offsets{1, 1, 1})
	tail.stop(t)
}

// kills ends each Blumfeld in turn: while a Kafka dies, while that is dead, and while it returns.
func (m *move) kills(t *testing.T) {
	for i, meanwhile := range []func(){
		func() {
			check(t, m.kafkas[1].Kill(t.Context()))
			m.kept[1].refuse()
			m.gone[1].refuse()
		},
		func() { m.setKey(t, nil) },
		func() {
			m.kept[1].listen(t)
			m.gone[1].listen(t)
			check(t, m.kafkas[1].Start(t.Context(), m.properties[1]...))
		},
	} {
		check(t, m.blumfelds.Kill(i))
		meanwhile()
		m.work(t)
		written := len(m.source.read(t, "addresses", everything))
		wait.Until(t, "two Blumfelds go on copying", func() bool { return len(m.here.read(t, "addresses", everything)) >= written })
		check(t, m.blumfelds.Start(t.Context(), i))
		m.here.awaitReplicas(t)
	}
	m.source.awaitReplicas(t)
	if !slices.ContainsFunc(m.here.read(t, "addresses", everything), func(r *kgo.Record) bool { return r.LeaderEpoch > 0 }) {
		t.Error("the copy has no record of a new leader")
	}
}

func (m *move) laterChanges(t *testing.T) {
	m.source.create(t, "later", 1, "message.timestamp.type=LogAppendTime")
	check(t, m.source.client.ProduceSync(t.Context(), &kgo.Record{Topic: "later", Value: []byte("x")}).FirstErr())
	check(t, must(m.source.admin.CreatePartitions(t.Context(), 1, "tail"))(t).Error())
	m.source.configure(t, "bootstrap", "retention.bytes", "123456789")
	m.source.configure(t, "bootstrap", "max.message.bytes", "3000000")

	m.here.awaitConfig(t, "later", "message.timestamp.type", "LogAppendTime")
	m.here.awaitConfig(t, "bootstrap", "max.message.bytes", "3000000")
	m.here.awaitConfig(t, "bootstrap", "retention.bytes", "-1") // the source cannot make the copy delete more
	m.here.awaitConfig(t, "addresses", "max.message.bytes", "2000000")
	m.here.awaitConfig(t, "addresses", "retention.ms", "3600000000") // a default of the source
	m.here.awaitConfig(t, "compacted", "cleanup.policy", "compact")
}

func (m *move) followedGroups(t *testing.T) {
	wait.For(t, func() error {
		out, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: "workers", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "later", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 1}}},
		}}).RequestWith(t.Context(), m.source.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(out.ErrorCode)
	})
	check(t, m.source.admin.CommitAllOffsets(t.Context(), "brief", kadm.Offsets{"later": {0: {Topic: "later", At: 1, LeaderEpoch: -1}}}))
	await := func(want ...mirror.Group) {
		wait.For(t, func() error {
			status, err := command[mirror.Status](t, m.here, "status", "old")
			groups := slices.DeleteFunc(status.Groups, func(g mirror.Group) bool { return g.Name != "brief" && g.Name != "workers" })
			if got := fmt.Sprint(groups); got != fmt.Sprint(want) || len(status.Unknowns) > 0 {
				return fmt.Errorf("the groups are %s, want %v; unknown: %v", got, want, status.Unknowns)
			}
			return err
		})
	}
	copied := []mirror.GroupOffset{{Topic: "later", Source: 1, Here: 1}}
	await(mirror.Group{Name: "brief", Offsets: copied}, mirror.Group{Name: "workers", Share: true, Offsets: copied})
	check(t, must(m.source.admin.DeleteGroups(t.Context(), "brief", "workers"))(t).Error())
	await()
}

func (m *move) confirmACLs(t *testing.T) {
	wait.For(t, func() error {
		return compare(m.here.acls(t, 1, new("User:guest")), []string{"TOPIC LITERAL addresses User:guest * DESCRIBE ALLOW\n"})
	})
	m.here.mirror(t, "acls", "old", "--confirm", "--yes")
	wait.For(t, func() error { return compare(m.here.acls(t, 1, nil), m.source.acls(t, 1, nil)) })
}

// fence moves one topic, whose clients still reach Kafka.
func (m *move) fence(t *testing.T) {
	acls := m.source.acls(t, 1, nil)
	m.here.promote(t, m.source, "fenced", "--fence", m.source.file(t))
	m.fenced.only(producer).await(t, "meet the fence", func(a *app) bool { return !strings.Contains(strings.ToLower(a.troubles()), "authoriz") })
	m.fenced.stop(t)
	check(t, sameLog(t, m.source, m.here, "fenced"))
	m.sameCommits(t, m.fenced)

	m.again = newFleet("fenced", producer, consumer)
	for _, a := range m.again {
		a.life = "-again"
	}
	m.hosts.start(m.here.as("app"), m.again)
	slices.Concat(m.again, m.crossing).work(t)
	m.again.only(producer).stop(t)
	check(t, compare(m.here.acls(t, 1, nil), acls))
	m.here.mirror(t, "unfence", "old", "--from-config", m.source.file(t))
	wait.For(t, func() error { return compare(m.source.acls(t, 1, nil), acls) })
}

// promote cuts the clients off in the middle of their work. Producers lack acknowledgements, and will repeat these records at Blumfeld.
func (m *move) promote(t *testing.T) {
	slices.Concat(m.keyed, m.fenced).stop(t)
	for _, a := range m.crossing.only(streams) {
		wait.Until(t, a.name()+" has results", func() bool { return len(m.source.read(t, a.name()+"-out", committed)) > 0 })
	}
	gates := slices.Concat(m.kept, m.gone, []*gate{m.name})
	for _, g := range gates {
		g.mute.Store(true)
	}
	wait.Until(t, "most producers lack an acknowledgement", func() bool {
		producers := m.crossing.only(producer)
		return len(slices.DeleteFunc(producers, func(a *app) bool {
			others := func(r *kgo.Record) bool { return !bytes.HasPrefix(r.Value, []byte(a.name()+"/")) }
			return len(slices.DeleteFunc(m.source.read(t, a.topic, everything), others)) <= len(a.heard("record"))
		})) > len(producers)/2
	})
	for _, g := range gates {
		g.lead("")
	}
	t.Run("idle-sessions", func(t *testing.T) {
		m.logRequests(t, 1)
		awaitIdleSession(t, filepath.Join(m.kafkas[0].Dir(), "server.log"), `"sessionEpoch":[1-9]\d*,"topics":\[\].*"responses":\[\].*User:mirror`)
	})
	proof := m.here.promote(t, m.source)
	for _, a := range m.crossing.only(consumer, streams) {
		if !bytes.Contains(must(json.Marshal(proof.Groups))(t), []byte(strconv.Quote(a.id()))) {
			t.Errorf("the proof lacks the group %s", a.id())
		}
	}
}

func (m *move) sameLogs(t *testing.T) {
	copies := must(m.here.admin.ListTopics(t.Context()))(t)
	for name, topic := range must(m.source.admin.ListTopics(t.Context()))(t) {
		var err error
		switch c := copies[name]; {
		case c.ID != topic.ID || len(c.Partitions) != len(topic.Partitions):
			err = fmt.Errorf("the copy is %+v, want %+v", c, topic)
		case name == "compacted":
			err = compare(m.here.table(t, name), m.source.table(t, name))
		case name != "fenced": // has grown here
			err = sameLog(t, m.source, m.here, name)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func (m *move) sameCommits(t *testing.T, f fleet) {
	for _, a := range f.only(consumer, streams) {
		want := m.source.commits(t, a)
		if got := m.here.commits(t, a); got != want || slices.Contains(want[:], 0) {
			t.Errorf("%s has the offsets %v, and %v at the source", a.id(), got, want)
		}
		m.start[a.id()] = want
	}
}

func (m *move) crossOver(t *testing.T) {
	for _, k := range m.kafkas {
		check(t, k.Kill(t.Context()))
	}
	for _, a := range m.crossing {
		m.before[a] = struct{ records, restarts int }{len(a.heard("record")), len(a.heard("failed"))}
		t.Logf("%s at Kafka: %s", a.name(), a.troubles())
	}
	for i, g := range m.kept {
		g.lead(m.keptHere[i])
	}
	m.name.lead(m.here.addrs[0])
	defer m.crossing.only(producer, transactor).stop(t)
	m.crossing.work(t)
}

func (m *move) checkClients(t *testing.T) {
	var checks sync.WaitGroup // a client that hangs must not delay the verdict on the others
	for _, a := range slices.Concat(m.crossing, m.fenced.only(producer), m.again) {
		checks.Go(func() { t.Run(a.name(), func(t *testing.T) { m.checkClient(t, a) }) })
	}
	checks.Wait()
}

func (m *move) checkClient(t *testing.T, a *app) {
	defer func() { t.Log(a.troubles()) }()
	before, crossed := m.before[a]
	switch {
	case a.kind == streams:
		m.here.checkCounts(t, a)
	case a.kind != consumer:
		m.here.checkWrites(t, a, a.topic)
	case !crossed:
		m.here.checkReads(t, a, m.start[a.id()])
	default:
		m.here.checkReads(t, a, offsets{})
		for _, event := range a.heard("record")[before.records:] {
			if r := parse(t, event); r.Offset < m.start[a.id()][r.Partition] {
				t.Fatalf("it had committed %v, and reads %s", m.start[a.id()], event)
			}
		}
	}
	if crossed && (a.kind == producer || a.kind == consumer) && len(a.heard("failed")) > before.restarts {
		t.Error("it has needed a restart")
	}
}
