package main

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"blumfeld/integration/process"
)

type testCase struct {
	name string
	run  func(*trial)
	only []string // libraries; nil means all
}

func cases() []testCase {
	withPollTimer := []string{java, librdkafka}
	return []testCase{
		{"slow-classic", func(t *trial) { slow(t, "session.timeout.ms=6000", "heartbeat.interval.ms=1000") }, withPollTimer},
		{"slow-new-protocol", func(t *trial) { slow(t, "group.protocol=consumer") }, withPollTimer},
		{"slow-in-rebalance", slowInRebalance, []string{franz}},
		{"dead", dead, nil},
		{"stuck", stuck, nil},
		{"without-partition", withoutPartition, nil},
		{"started-at-end", startedAtEnd, nil},
		{"missing-topic", missingTopic, nil},
		{"unwritten-topic", unwrittenTopic, nil},
		{"overtaken", overtaken, nil},
		{"blocking-transaction", blockingTransaction, nil},
		{"fencing", fencing, nil},
		{"no-idempotence", noIdempotence, nil},
		{"short-lived", shortLived, nil},
		{"refused", refused, nil},
		{"hot-partition", hotPartition, nil},
		{"advertised-address", advertisedAddress, nil},
	}
}

func slow(t *trial, settings ...string) {
	t.topic(1, 100)
	work := app{PauseMs: 9000}
	sick := t.consumer(work, append(settings, "max.poll.interval.ms=6000")...)
	t.finds(problem, "slow_consumer", "max.poll.interval.ms")
	t.stop(sick)
	t.cured(t.consumer(work, append(settings, "max.poll.interval.ms=300000")...))
}

// franz-go has no timer between polls. Its slow member drops out only when a second one joins.
func slowInRebalance(t *trial) {
	t.topic(1, 100)
	pair := func(timeout string) (first, second instance) {
		first = t.consumer(app{PauseMs: 12_000}, timeout)
		t.await(began, first)
		return first, t.consumer(app{PauseMs: 12_000}, timeout)
	}
	first, second := pair("max.poll.interval.ms=4000")
	t.finds(problem, "slow_consumer", "RebalanceTimeout")
	t.stop(first, second)
	first, _ = pair("max.poll.interval.ms=300000")
	t.cured(first)
}

func dead(t *trial) {
	t.topic(1, 1)
	shared := t.host
	doomed, err := startHost(t.library)
	t.must(err)
	defer doomed.kill()
	t.host = doomed
	t.await(done, t.consumer(app{}, "session.timeout.ms=6000"))
	doomed.kill()
	t.finds(problem, "dead_consumer", t.setting("session.timeout.ms", "session.timeout.ms", "SessionTimeout"))
	t.host = shared
	t.write(1)
	t.cured(t.consumer(app{}, "session.timeout.ms=45000"))
}

func stuck(t *trial) {
	t.topic(1, 10)
	sick := t.consumer(app{NeverCommit: true})
	t.finds(advice, "stuck_consumer", t.setting("enable.auto.commit", "enable.auto.commit", "CommitRecords"))
	t.stop(sick)
	if t.library == franz {
		t.cured(t.consumer(app{}))
	} else {
		t.cured(t.consumer(app{NeverCommit: true}, "enable.auto.commit=true"))
	}
}

func withoutPartition(t *trial) {
	t.topic(1, 1)
	refresh := t.setting("metadata.max.age.ms", "topic.metadata.refresh.interval.ms", "metadata.max.age.ms") + "=5000"
	first, second := t.consumer(app{}, refresh), t.consumer(app{}, refresh)
	t.finds(advice, "idle_consumer", "partitions")
	t.blumfeld("topic", "add-partitions", t.name, "1")
	t.producer(app{Keys: keys(10), PauseMs: 2000}, refresh)
	t.cured(first, second)
}

func startedAtEnd(t *trial) {
	t.topic(1, 10)
	sick := t.consumer(app{}, "auto.offset.reset=latest")
	t.finds(advice, "started_at_end", t.setting("auto.offset.reset", "auto.offset.reset", "ConsumeResetOffset"))
	t.stop(sick)
	t.cured(t.consumer(app{}, "auto.offset.reset=earliest"))
}

func misspelt(topic string) string { return strings.Replace(topic, "topic", "topik", 1) }

func missingTopic(t *trial) { wrongTopic(t, "missing_topic") }

func unwrittenTopic(t *trial) {
	t.blumfeld("topic", "create", misspelt(t.name))
	wrongTopic(t, "unwritten_topic")
}

func wrongTopic(t *trial, kind string) {
	t.topic(1, 10)
	sick := t.consumer(app{Topic: misspelt(t.name)})
	t.finds(problem, kind, t.name)
	t.stop(sick)
	t.cured(t.consumer(app{}))
}

func overtaken(t *trial) {
	t.topic(1, 1)
	first := t.consumer(app{})
	t.await(done, first)
	t.stop(first)
	t.write(10)
	t.blumfeld("topic", "alter", t.name, "--yes", "retention.ms=1")
	t.finds(advice, "overtaken_offsets", "retention.ms")
	late := t.consumer(app{})
	t.finds(problem, "overtaken_offsets", "retention.ms")
	t.stop(late)
	t.blumfeld("topic", "alter", t.name, "--yes", "retention.ms=86400000")
	t.blumfeld("group", "reset", t.name, "--to", "earliest", "--yes")
	t.producer(app{PauseMs: 1000})
	t.cured(t.consumer(app{}))
}

func blockingTransaction(t *trial) {
	t.topic(1, 0)
	hang := func(timeout string) instance {
		p := t.producer(app{NeverCommit: true}, "transactional.id="+t.name, timeout)
		t.await(began, p)
		t.write(1)
		return p
	}
	sick := hang("transaction.timeout.ms=600000")
	reader := t.consumer(app{}, "isolation.level=read_committed")
	t.finds(problem, "blocking_transaction", t.setting("transaction.timeout.ms", "transaction.timeout.ms", "TransactionTimeout"))
	t.stop(sick)
	hang("transaction.timeout.ms=5000")
	t.cured(reader)
}

func fencing(t *trial) {
	t.topic(1, 0)
	id := "transactional.id=" + t.name
	first, second := t.producer(app{}, id), t.producer(app{}, id)
	t.finds(problem, "fencing_producers", t.setting("transactional.id", "transactional.id", "TransactionalID"))
	t.stop(second)
	t.cured(first, t.producer(app{}, id+"-second"))
}

func noIdempotence(t *trial) {
	t.topic(1, 0)
	sick := t.producer(app{}, "enable.idempotence=false")
	t.finds(advice, "no_idempotence", t.setting("enable.idempotence", "enable.idempotence", "DisableIdempotentWrite"))
	t.stop(sick)
	t.cured(t.producer(app{}, "enable.idempotence=true"))
}

func shortLived(t *trial) {
	t.topic(1, 0)
	sick := t.producer(app{Renew: true})
	t.finds(advice, "short_lived_producers", "one producer")
	t.stop(sick)
	t.cured(t.producer(app{}))
}

func refused(t *trial) {
	t.blumfeld("topic", "create", t.name, "--config", "max.message.bytes=1000")
	large := t.producer(app{Bytes: 2000})
	t.finds(problem, "refused_records", t.setting("max.request.size", "message.max.bytes", "ProducerBatchMaxBytes"))
	t.until(func() error { return t.site.command(t.ctx, "", "cluster", "status") }) // the cluster itself is well
	t.blumfeld("topic", "alter", t.name, "--yes", "max.message.bytes=10000")
	t.cured(large)
}

func keys(n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprint("customer-", i))
	}
	return list
}

func hotPartition(t *trial) {
	t.topic(4, 0)
	sick := t.producer(app{Keys: slices.Repeat(keys(1), 50)})
	t.finds(advice, "hot_partition", "key")
	t.stop(sick)
	t.cured(t.producer(app{Keys: keys(50)}))
}

// The case holds the wrong port itself and hangs up, as a container's port without a server behind it does. So no client meets a stranger.
func advertisedAddress(t *trial) {
	wrong, err := net.Listen("tcp", "127.0.0.1:0")
	t.must(err)
	var hangingUp sync.WaitGroup
	defer hangingUp.Wait()
	defer wrong.Close()
	hangingUp.Go(func() {
		for conn, err := wrong.Accept(); err == nil; conn, err = wrong.Accept() {
			conn.Close()
		}
	})
	port, err := process.FreePort()
	t.must(err)
	node := process.NewNodes(process.Options{Binary: t.site.binary, Dir: t.dir, Port: port})
	t.site = &site{binary: t.site.binary, addr: node.Addrs()[0]}
	advertise := func(addr string) {
		t.must(node.Stop(0))
		node.Options[0].Args = process.Overrides("advertised.listeners=PLAINTEXT://" + addr)
		t.must(node.Start(t.ctx, 0))
	}
	t.must(node.Start(t.ctx, 0))
	defer func() { t.must(node.Stop(0)) }()
	t.topic(1, 1)
	advertise(wrong.Addr().String())
	defer func() { t.stop(t.apps...) }() // while both ports are still ours
	sick := t.consumer(app{})
	t.finds(problem, "unreachable_address", "advertised.listeners")
	t.stop(sick)
	advertise(t.site.addr)
	t.cured(t.consumer(app{}))
}
