//go:build synctests && long

package commands

import (
	"context"
	"fmt"
	"html"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

// describeWorkers describes the group that the tests in this file use. It consumes the topic jobs.
func describeWorkers(more ...string) []string {
	return append([]string{"group", "describe", "workers"}, more...)
}

// configureWorkers sets group properties, and a window of 100 records.
func (c *target) configureWorkers(settings string) {
	c.t.Helper()
	const common = "share.auto.offset.reset=earliest share.partition.max.record.locks=100 "
	// A new cluster accepts queue settings only when all nodes have announced their formats.
	c.until(strings.Fields("cluster config set --yes --group workers " + common + settings))
}

// startWorker starts a member that processes one record at a time. The result stops it.
func (c *target) startWorker(process func(*kgo.Record) kgo.AckStatus) (stop func()) {
	client := c.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ClientID("worker"),
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	ctx, cancel := context.WithCancel(c.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(process(r)) })
		}
	}()
	stop = func() {
		cancel()
		<-done
		client.Close()
	}
	c.t.Cleanup(stop)
	return stop
}

func acceptAfter(work time.Duration) func(*kgo.Record) kgo.AckStatus {
	return func(*kgo.Record) kgo.AckStatus {
		<-time.After(work) // wait.Pass cannot run concurrently
		return kgo.AckAccept
	}
}

func releaseKey(key string) func(*kgo.Record) kgo.AckStatus {
	return func(r *kgo.Record) kgo.AckStatus {
		if string(r.Key) == key {
			return kgo.AckRelease
		}
		return kgo.AckAccept
	}
}

// jobsWithKeys returns n records for a partition that use the keys in turn.
func jobsWithKeys(partition int32, n int, keys ...string) (records []*kgo.Record) {
	for i := range n {
		records = append(records, &kgo.Record{Partition: partition, Key: []byte(keys[i%len(keys)])})
	}
	return records
}

// jobsDueAt returns n records with the header due.
func jobsDueAt(n int, due string) []*kgo.Record {
	records := jobsWithKeys(0, n, "k")
	for _, r := range records {
		r.Headers = []kgo.RecordHeader{{Key: "due", Value: []byte(due)}}
	}
	return records
}

// wantOnPages checks regular expressions against the concatenation of a page from all brokers.
func (c *target) wantOnPages(brokers []string, path string, patterns ...string) {
	c.t.Helper()
	var pages string
	for _, broker := range brokers {
		pages += html.UnescapeString(c.page(broker, path))
	}
	for _, p := range patterns {
		if !regexp.MustCompile("(?m)" + p).MatchString(pages) {
			c.t.Fatalf("%s: nothing matches %s in\n%s", path, p, pages)
		}
	}
}

func (c *target) wantMetrics(patterns ...string) {
	c.t.Helper()
	c.wantOnPages(c.brokers, "/metrics", patterns...)
}

func (c *target) wantOnGroupPage(patterns ...string) {
	c.t.Helper()
	c.wantOnPages(c.brokers[:1], "/console/group?name=workers", patterns...)
}

func TestQueueStatusOfAStuckKey(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		const key = "<b>\x1b[2J"
		writer := c.writer(c.recordsTopic("jobs", 3))
		c.configureWorkers("share.ordering=key share.retry.backoff.ms=600000")
		c.writeWith(writer, jobsWithKeys(1, 8, "good", key)...)
		c.startWorker(releaseKey(key))
		c.until(describeWorkers(),
			`^Settings: +share.ordering=key share.retry.backoff.max.ms=900000 share.retry.backoff.ms=600000$`,
			`^jobs +0 +0 +0 +0 +0 +0 +100$`, `^jobs +1 +0 +0 +1 +3 +0 +100$`, `^jobs +2 +0 +0 +0 +0 +0 +100$`,
			`^jobs +1 +1 +3 +waiting +1 +\S+ +\d+m\d+s +- +"<b>\\x1b\[2J"$`)
		c.diagnoses("")

		wait.Pass(30 * time.Second)
		c.diagnoses("stuck_key")
		c.run("doctor").want(0, `stuck at offset 1 of jobs-1`, `blocks 3 later records`,
			`blumfeld consume jobs --partition 1 --from 1 --count 1$`)
		c.do("consume jobs --partition 1 --from 1 --count 1 --json").want(0, `"offset":1,`)
		c.run(describeWorkers("--json")...).want(0, `"queue":\{"settings":\{"share.ordering":"key",`,
			`"partition":1,"status":"loaded",.*"ready":0,"in_flight":0,"waiting":1,"blocked":3,`,
			`"offset":1,"state":"waiting","blocked":3,"deliveries":1,[^{]*`+
				`"stuck":true,"key":\{"text":"[^"]+","size":7\}`)
		c.wantOnGroupPage(`share.ordering=key`, `href="record\?name=jobs&partition=1&offset=1"`, `\(stuck\)`)
		if page := c.page(c.brokers[0], "/console/group?name=workers"); !strings.Contains(page, `&lt;b&gt;\x1b[2J`) {
			t.Errorf("the page does not have the escaped key:\n%s", page)
		}
		c.wantMetrics(`^blumfeld_queue_records\{group="workers",state="blocked",topic="jobs"\} 3$`,
			`^blumfeld_queue_oldest_blocker_offset\{group="workers",partition="1",topic="jobs"\} 1$`,
			`^blumfeld_queue_oldest_blocker_age_seconds\{group="workers",topic="jobs"\} [3-5]\d`,
			`^blumfeld_queue_retrying_records\{group="workers",topic="jobs"\} 1$`,
			`^blumfeld_queue_memory_bytes [1-9]`, `^blumfeld_queue_memory_limit_bytes 1.34`)

		c.writeWith(writer, jobsWithKeys(1, 300, "good", key)...)
		c.until(describeWorkers(), `^jobs +1 +0 +0 +1 +99 +\d+ +100 \(full\)$`,
			`^The window of jobs-1 is full: the record at offset 1 is stuck`)
		c.diagnoses("!full_window !stuck_key")
		c.wantMetrics(`^blumfeld_queue_full_windows\{cause="stuck_key",group="workers",topic="jobs"\} 1$`)
	})
}

// In an SQS FIFO queue, one key's backlog hides all other keys without an error.
func TestQueueStatusNamesAHotKey(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("jobs", 1)),
			slices.Concat(jobsWithKeys(0, 300, "hot"), jobsWithKeys(0, 10, "a", "b"))...)
		c.configureWorkers("share.ordering=key")
		c.startWorker(acceptAfter(5 * time.Second))
		c.startWorker(acceptAfter(5 * time.Second))
		const cause = `The window of jobs-0 is full: one key's backlog fills it, with 99 records behind offset \d+`
		c.until(describeWorkers(), cause, `^jobs +0 +\d+ +99 +in-flight +1 +\S+ +- +\S{10,} +"hot"$`)
		c.run(describeWorkers("--json")...).want(0, `"cause":"hot_key"`)
		c.diagnoses("full_window").want(0, cause, "higher cardinality")
		c.wantOnGroupPage(cause)
	})
}

func TestQueueStatusNamesHeaderTimes(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		writer := c.writer(c.recordsTopic("jobs", 1))
		c.configureWorkers("share.delivery.time.header=due")
		inAnHour := strconv.FormatInt(time.Now().Add(time.Hour).UnixMilli(), 10)
		c.writeWith(writer, jobsDueAt(90, inAnHour)...)
		c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +90 +0 +0 +100$`)
		c.diagnoses("")

		c.writeWith(writer, slices.Concat(jobsDueAt(10, inAnHour), jobsWithKeys(0, 5, "due now"))...)
		const cause = `is full: its records are waiting for the times in their headers, and the next is due in 59m`
		c.until(describeWorkers(), `^jobs +0 +0 +0 +100 +0 +5 +100 \(full\)$`, cause, `holds back 5 records`)
		c.diagnoses("full_window")
		c.run("doctor").want(0, cause, "separate topic")
		c.wantMetrics(`^blumfeld_queue_full_windows\{cause="header_times",group="workers",topic="jobs"\} 1$`)
	})
}

func TestQueueStatusNamesExhaustedMemory(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		writer := c.writer(c.recordsTopic("jobs", 3))
		for partition := range int32(3) {
			c.writeWith(writer, jobsWithKeys(partition, 5000, "a", "b")...)
		}
		c.configureWorkers("share.ordering=key share.retry.backoff.ms=600000")
		c.until(strings.Fields("cluster config set --yes --group workers share.partition.max.record.locks=4000"))
		c.startWorker(func(*kgo.Record) kgo.AckStatus { return kgo.AckRelease })
		c.until(describeWorkers(), `is full: the broker's queue memory is exhausted, which reduced it from 4000 to \d+`)
		c.run("doctor").want(call.Unwell, "Raise the broker's blumfeld.share.queue.memory.bytes")
		c.wantMetrics(`^blumfeld_queue_full_windows\{cause="memory",group="workers",topic="jobs"\} [1-3]$`)
	}, "blumfeld.share.queue.memory.bytes=4194304")
}

func TestQueueStatusFollowsTheLeader(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.CreateTopic(c.client(), "jobs", 1)
		c.writeWith(c.writer("jobs"), jobsWithKeys(0, 3, "bad")...)
		c.configureWorkers("share.ordering=key share.retry.backoff.ms=600000")
		c.startWorker(releaseKey("bad"))
		const blocker = `^jobs +0 +0 +2 +waiting +1 .* "bad"$`
		c.until(describeWorkers(), blocker)

		c.nodes.Kill(c.nodes.Leader("jobs"))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +1 +2 +0 +100$`, blocker)
		wait.Pass(30 * time.Second)
		c.run("doctor").want(call.Unwell, `stuck at offset 0 of jobs-0`) // the exit code is for the lost broker
	})
}

func TestQueueStatusOfHealthyQueues(t *testing.T) {
	for name, settings := range map[string]string{
		"backlog":     "share.ordering=key share.retry.backoff.ms=1000",
		"fixed delay": "share.ordering=key share.delivery.delay.ms=3600000 share.delivery.time.header=due",
	} {
		t.Run(name, func(t *testing.T) {
			eachOwn(t, func(t *testing.T, c *target) {
				c.writeWith(c.writer(c.recordsTopic("jobs", 1)), jobsWithKeys(0, 1000, "a", "b")...)
				c.configureWorkers(settings)
				c.startWorker(acceptAfter(3 * time.Second))
				c.startWorker(acceptAfter(3 * time.Second))
				wait.Pass(90 * time.Second)
				if r := c.until(describeWorkers(), `100 \(full\)$`); strings.Contains(r.out, "The window") {
					t.Errorf("the output names a cause:\n%s", r.out)
				}
				c.diagnoses("")
				c.wantMetrics(`^blumfeld_queue_full_windows\{cause="none",group="workers",topic="jobs"\} 1$`)
			})
		})
	}
}

// Pulsar's retention deleted delayed records silently.
func TestQueueStatusReportsDeletedRecords(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("jobs", 1)), jobsWithKeys(0, 7, "k")...)
		c.configureWorkers("share.delivery.delay.ms=3600000")
		c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +7 +0 `)
		c.diagnoses("")

		c.do("topic alter jobs retention.ms=1s --yes").want(0)
		wait.Pass(time.Minute)
		const loss = `Retention or DeleteRecords removed 7 records from jobs-0 before the group finished them`
		c.until(describeWorkers(), `^jobs +0 +0 +0 +0 +0 `, loss)
		c.diagnoses("!delay_exceeds_retention !deleted_queue_records").want(call.Unwell, loss)
		c.wantOnGroupPage(loss)
		c.wantMetrics(`^blumfeld_queue_deleted_records_total 7$`)

		c.do("topic alter jobs retention.ms=1d --yes").want(0)
		wait.Pass(10 * time.Second)
		c.diagnoses("", "--since", "5s")
	}, "log.retention.check.interval.ms=1000")
}

func TestQueueStatusReportsRecordsDeletedWithoutMembers(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("jobs", 1)), jobsWithKeys(0, 7, "k")...)
		c.configureWorkers("share.delivery.delay.ms=3600000")
		stop := c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +7 +0 `)
		stop()
		c.until(describeWorkers(), `not loaded$`)

		c.do("topic trim jobs --before 4 --yes").want(0)
		c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +3 +0 `, `removed 4 records from jobs-0`)
		c.diagnoses("!deleted_queue_records")
	})
}

func TestQueueStatusReportsInvalidDueTimes(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		inSeconds := strconv.FormatInt(time.Now().Add(time.Hour).Unix(), 10)
		c.writeWith(c.writer(c.recordsTopic("jobs", 1)), jobsDueAt(2, inSeconds)...)
		c.configureWorkers("share.delivery.time.header=due")
		c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `ignored the invalid due time of 2 records in jobs-0`)
		c.diagnoses("!invalid_due_times").want(call.Unwell, "decimal milliseconds")
		c.wantMetrics(`^blumfeld_queue_invalid_due_times_total 2$`)
	})
}

func TestQueueSettingsOnAnotherKindOfGroup(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("jobs", 1)), jobsWithKeys(0, 1, "k")...)
		c.configureWorkers("share.ordering=key share.retry.backoff.ms=1000")
		consumer := c.polling("worker", "jobs", kgo.ConsumerGroup("workers"))
		c.until(describeWorkers(), `^State: +Stable$`, `^Settings: .*\(no effect, because this is not a share group\)$`)
		c.diagnoses("!ignored_queue_settings").want(call.Unwell, "It is a classic group with share.ordering=key")
		c.wantOnGroupPage("These settings have no effect")

		wait.Pass(10 * time.Second)
		consumer.Close()
		c.until(describeWorkers(), `^State: +Empty$`)
		advice := c.diagnoses("ignored_queue_settings").out
		remedy := regexp.MustCompile(`run: blumfeld ([^"]*)`).FindStringSubmatch(advice)
		c.do(remedy[1] + " --yes").want(0)
		c.diagnoses("")
	})
}

func TestQueueDelayExceedsRetention(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.writeWith(c.writer(c.recordsTopic("jobs", 1, "retention.ms=3600000")), jobsWithKeys(0, 1, "k")...)
		c.configureWorkers("share.delivery.delay.ms=7200000")
		stop := c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0 +0 +0 +1 +0 `)
		stop() // the findings about settings need no members
		c.diagnoses("!delay_exceeds_retention").want(call.Unwell,
			"delay.ms is 2h0m0s, but the topic's retention.ms is 1h0m0s")

		c.configureWorkers("share.delivery.delay.ms=1800000")
		c.diagnoses("")
		c.configureWorkers("share.retry.backoff.ms=300000") // 5, 10, 15 and 15 minutes
		c.diagnoses("delay_exceeds_retention").want(0, "waits 1h15m0s in total before delivery 5")
		c.do("topic alter jobs cleanup.policy=compact --yes").want(0)
		c.diagnoses("")
	})
}

func TestQueueStatusUnknownIsNotZero(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.recordsTopic("jobs", 3)
		c.configureWorkers("share.ordering=key")
		stop := c.startWorker(acceptAfter(0))
		c.until(describeWorkers(), `^jobs +0( +0){5} +100$`, `^jobs +1( +0){5} +100$`, `^jobs +2( +0){5} +100$`)
		stop()
		c.until(describeWorkers(), `^jobs +0( +-){5} +not loaded$`, `^jobs +1( +-){5} +not loaded$`,
			`^jobs +2( +-){5} +not loaded$`, `^Not loaded: `)
		c.run(describeWorkers("--json")...).want(0, `\{"topic":"jobs","partition":0,"status":"not_loaded"\}`)
		c.wantOnGroupPage(`not loaded</td>`)

		topics, err := kadm.NewClient(c.client()).ListTopics(t.Context(), "jobs")
		c.nodes.Check(err)
		coordinator := c.nodes.Coordinator(c.client(), "workers")
		partitions := topics["jobs"].Partitions.Sorted()
		ledElsewhere := func(p kadm.PartitionDetail) bool { return p.Leader != coordinator }
		lost := partitions[slices.IndexFunc(partitions, ledElsewhere)]
		c.nodes.Kill(int(lost.Leader) - 1)
		unknown := regexp.MustCompile(fmt.Sprintf(`(?m)^jobs +%d( +-){5} +unknown$(?s:.*)^Unknown: `, lost.Partition))
		wait.For(t, func() error {
			if r := c.run(describeWorkers()...); !unknown.MatchString(r.out) {
				return fmt.Errorf("partition %d is not unknown:\n%s%s", lost.Partition, r.out, r.err)
			}
			return nil
		})
	})
}

// An isolated leader delivers nothing, and another broker may have replaced it.
func TestQueueStatusOfAnIsolatedLeader(t *testing.T) {
	own(t, false, func(t *testing.T, c *target) {
		c.nodes.CreateTopic(c.client(), "jobs", 3)
		for partition := range int32(3) {
			c.writeWith(c.writer("jobs"), jobsWithKeys(partition, 2, "bad")...)
		}
		c.configureWorkers("share.ordering=key share.retry.backoff.ms=600000")
		c.startWorker(releaseKey("bad"))
		const counts = ` +0 +0 +1 +1 +0 +100$`
		c.until(describeWorkers(), `^jobs +0`+counts, `^jobs +1`+counts, `^jobs +2`+counts)

		survivor := int(c.nodes.Coordinator(c.client(), "workers")) - 1
		c.nodes.Kill((survivor + 1) % 3)
		c.nodes.Kill((survivor + 2) % 3)
		c.brokers = c.brokers[survivor : survivor+1]
		wait.Pass(time.Minute)

		const unknown = `( +-){5} +unknown$`
		c.run(describeWorkers()...).want(call.Unreachable, `^jobs +0`+unknown, `^jobs +1`+unknown, `^jobs +2`+unknown)
		if page := c.page(c.brokers[0], "/console/group?name=workers"); strings.Count(page, "unknown</td>") != 3 {
			t.Errorf("the console does not show three unknown partitions:\n%s", page)
		}
		if page := c.page(c.brokers[0], "/metrics"); strings.Contains(page, `blumfeld_queue_records{`) {
			t.Error("the metrics have record counts")
		}
		c.run("doctor").want(call.Unwell, `queues of broker \d`)
	})
}

func TestPlainShareGroupHasNoQueueStatus(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		c.recordsTopic("jobs", 1)
		c.startWorker(acceptAfter(0))
		out := c.until(describeWorkers(), `^jobs +0 `).out + c.run(describeWorkers("--json")...).want(0).out
		if regexp.MustCompile(`(?i)queue|settings`).MatchString(out) {
			t.Errorf("the output mentions a queue:\n%s", out)
		}
	})
}

func TestQueueStatusObeysACLs(t *testing.T) {
	eachGuarded(t, func(t *testing.T, g guarded) {
		g.runAs(pipes("apples\n"), "user", "create", "alice").want(0)
		alice := []string{"--command-config", g.login("alice", "apples")}
		g.writeWith(g.writer(g.recordsTopic("jobs", 1)), jobsWithKeys(0, 3, "secret")...)
		g.configureWorkers("share.ordering=key share.retry.backoff.ms=600000")
		g.startWorker(releaseKey("secret"))
		g.until(describeWorkers(), `waiting .* "secret"$`)
		wait.Pass(30 * time.Second)
		g.diagnoses("stuck_key")

		g.do("acl add alice describe topic:jobs").want(0)
		g.diagnoses("", alice...)
		g.run(describeWorkers(alice...)...).want(call.Denied)

		g.do("acl add alice describe group:workers").want(0)
		out := g.until(describeWorkers(alice...), `^jobs +0 +0 +2 +waiting .* -$`).out
		out += g.run(describeWorkers(append(alice, "--json")...)...).want(0, `"key":null`).out
		if out += g.diagnoses("stuck_key", alice...).out; strings.Contains(out, "secret") {
			t.Errorf("alice sees the key without Read permission:\n%s", out)
		}

		if strings.Contains(out, "600000") || !strings.Contains(out, "hidden without DescribeConfigs") {
			t.Errorf("the settings are not hidden without DescribeConfigs permission:\n%s", out)
		}

		g.do("topic alter jobs retention.ms=30m --yes").want(0)
		g.do("acl add alice describe-configs group:workers").want(0)
		g.until(describeWorkers(alice...), `^Settings: .*share.retry.backoff.ms=600000$`)
		g.diagnoses("stuck_key", alice...).want(0, "requires DescribeConfigs permission")
		g.do("acl add alice describe-configs topic:jobs").want(0)
		g.diagnoses("delay_exceeds_retention stuck_key", alice...)

		g.do("acl add alice read topic:jobs").want(0)
		g.until(describeWorkers(alice...), `waiting .* "secret"$`)

		g.do("acl add alice describe topic:jobs --deny").want(0)
		g.diagnoses("", alice...)
	})
}
