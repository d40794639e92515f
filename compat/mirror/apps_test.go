//go:build system

package mirror

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"blumfeld/integration/wait"
)

const java, librdkafka, franz = "java", "librdkafka", "franz"

// The kinds of applications.
const (
	producer   = "producer"   // idempotent; in each round it writes NAME/ROUND to each partition
	transactor = "transactor" // the same in transactions, of which it aborts every third
	consumer   = "consumer"   // reads committed records in a group, with automatic commits
	streams    = "streams"    // counts the records of each key exactly once, and writes each count to NAME-out
)

const (
	partitions = 3
	pause      = 300 * time.Millisecond
	timeout    = 15 * time.Second // of sessions and transactions
)

// An app is a running client. Each line to and from its process begins with its name. The commands, with tabs between the words, are
// `KIND TOPIC KEY=VALUE…`, `topic TOPIC` and `stop`. The events are:
//
//	record TOPIC PARTITION OFFSET VALUE   acknowledged or consumed
//	committed ROUND
//	end PARTITION                         with enable.partition.eof
//	error TEXT                            the app goes on with the same client
//	failed TEXT                           the app makes a new client, as after a restart
//	stopped
type app struct {
	library, kind, topic string
	protocol             string // of its group; empty for the classic one
	life                 string // tells it from an earlier app with the same id
	tell                 func(words ...string)

	mu     sync.Mutex
	events map[string][]string
}

// id is the group or the transactional id.
func (a *app) id() string {
	if a.protocol != "" {
		return a.topic + "-" + a.library + "-" + a.kind + "-new"
	}
	return a.topic + "-" + a.library + "-" + a.kind
}

func (a *app) name() string { return a.id() + a.life }

func (a *app) hear(event, text string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events[event] = append(a.events[event], text)
}

func (a *app) heard(event string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clip(a.events[event])
}

func (a *app) troubles() string {
	return fmt.Sprintf("errors %.400q, restarts %.400q", slices.Compact(slices.Sorted(slices.Values(a.heard("error")))), slices.Compact(slices.Clone(a.heard("failed"))))
}

func (a *app) properties(e entry) []string {
	all, ms := append(e.properties(a.library), "client.id="+a.name(), "reconnect.backoff.max.ms=2000"), fmt.Sprint(timeout.Milliseconds())
	switch a.kind {
	case producer:
		return append(all, "enable.idempotence=true", "compression.type=lz4")
	case transactor:
		return append(all, "transactional.id="+a.id(), "transaction.timeout.ms="+ms)
	case consumer:
		all = append(all, "group.id="+a.id(), "auto.offset.reset=earliest", "isolation.level=read_committed", "auto.commit.interval.ms=1000")
	case streams:
		all = append(all, "application.id="+a.id(), "processing.guarantee=exactly_once_v2", "commit.interval.ms=1000", "transaction.timeout.ms="+ms,
			"statestore.cache.max.bytes=0", "state.dir="+e.site.path("state"))
	}
	if a.protocol != "" {
		return append(all, "group.protocol="+a.protocol)
	}
	return append(all, "session.timeout.ms="+ms, "heartbeat.interval.ms=1000")
}

type fleet []*app

// newFleet returns each kind of app in each library, and with each protocol of groups.
func newFleet(topic string, kinds ...string) (f fleet) {
	for _, kind := range kinds {
		for _, library := range []string{java, librdkafka, franz} {
			if kind == streams && library != java {
				continue
			}
			f = append(f, &app{library: library, kind: kind, topic: topic})
			if kind == streams || kind == consumer && library != franz {
				f = append(f, &app{library: library, kind: kind, topic: topic, protocol: kind})
			}
		}
	}
	return f
}

func (f fleet) only(kinds ...string) fleet {
	return slices.DeleteFunc(slices.Clone(f), func(a *app) bool { return !slices.Contains(kinds, a.kind) })
}

// await waits until `lacks` is false for all apps.
func (f fleet) await(t *testing.T, what string, lacks func(*app) bool) {
	t.Helper()
	wait.For(t, func() (err error) {
		for _, a := range f {
			if lacks(a) {
				err = errors.Join(err, fmt.Errorf("%s does not %s: %s", a.name(), what, a.troubles()))
			}
		}
		return err
	})
}

// work waits until the producers and consumers have done some more rounds.
func (f fleet) work(t *testing.T) {
	t.Helper()
	done := func(a *app) int {
		if a.kind == transactor {
			return len(a.heard("committed"))
		}
		return len(a.heard("record")) / partitions
	}
	before := make(map[*app]int)
	for _, a := range f {
		before[a] = done(a)
	}
	f.only(producer, transactor, consumer).await(t, "go on", func(a *app) bool { return done(a) < before[a]+4 })
}

func (f fleet) stop(t *testing.T) {
	t.Helper()
	for _, a := range f {
		a.tell("stop")
	}
	f.await(t, "stop", func(a *app) bool { return a.heard("stopped") == nil })
}

// hosts has one process for each library in another language.
type hosts struct {
	commands map[string]io.Writer
	apps     sync.Map // by name
}

func (s *site) hosts() *hosts {
	t, h := s.t, &hosts{commands: make(map[string]io.Writer)}
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	for library, cmd := range map[string]*exec.Cmd{
		java: jvm("-Djava.io.tmpdir="+s.dir, "-Dlog4j2.configurationFile=compat/kafka/log4j2.properties", "-Dlevel=INFO",
			"-cp", "compat/mirror/target:"+output(t, "compat/kafka/kafka", "jars")+"/*", "Apps"),
		librdkafka: exec.Command(output(t, "compat/python/install", "where")+"/bin/python", "compat/mirror/apps.py"),
	} {
		h.commands[library] = must(cmd.StdinPipe())(t)
		lines := bufio.NewScanner(must(cmd.StdoutPipe())(t))
		s.launch(t, library, cmd)
		reading.Go(func() {
			for lines.Scan() {
				name, rest, _ := strings.Cut(lines.Text(), " ")
				event, text, _ := strings.Cut(rest, " ")
				if a, ok := h.apps.Load(name); ok {
					a.(*app).hear(event, text)
				}
			}
		})
	}
	return h
}

func (h *hosts) start(e entry, f fleet, properties ...string) fleet {
	for _, a := range f {
		a.events = make(map[string][]string)
		if a.library == franz {
			startFranz(e, a)
			continue
		}
		h.apps.Store(a.name(), a)
		a.tell = func(words ...string) {
			fmt.Fprintf(h.commands[a.library], "%s\t%s\n", a.name(), strings.Join(words, "\t"))
		}
		a.tell(slices.Concat([]string{a.kind, a.topic}, a.properties(e), properties)...)
	}
	return f
}
