package main

import (
	"strconv"
	"time"
)

const (
	java, librdkafka, franz = "java", "librdkafka", "franz-go"

	membersPerGroup = 3
	maxRecords      = 7 // per fetch in the record-limit acquire mode, which splits batches
	deliveryLimit   = 5
)

// client is a library with its share consumer configuration.
type client struct {
	name, library string
	implicit      bool // the next poll accepts all records
	recordLimit   bool // the acquire mode, which librdkafka lacks
}

func clients() []client {
	return []client{
		{name: "java-explicit", library: java},
		{name: "java-explicit-record-limit", library: java, recordLimit: true},
		{name: "java-implicit", library: java, implicit: true},
		{name: "java-implicit-record-limit", library: java, implicit: true, recordLimit: true},
		{name: "librdkafka-explicit", library: librdkafka},
		{name: "librdkafka-implicit", library: librdkafka, implicit: true},
		{name: "franz-go", library: franz},
		{name: "franz-go-record-limit", library: franz, recordLimit: true},
	}
}

// scenario has the settings of a share group, and says which records its members fail to process.
type scenario struct {
	name                string
	ordered             bool
	backoff, maxBackoff time.Duration
	delay               time.Duration
	timeHeader          bool
	uncommitted         bool // the group also receives aborted records

	flaky bool // members release or reject the records that have a flaw
	stuck bool // members release the records that are marked as stuck, whose backoff outlasts the suite
}

// never is longer than any run of the suite.
const never = time.Hour

func scenarios() []scenario {
	const backoff, maxBackoff = 300 * time.Millisecond, time.Second
	return []scenario{
		{name: "key_order_with_retries", ordered: true, backoff: backoff, maxBackoff: maxBackoff, flaky: true},
		{name: "stuck_key", ordered: true, backoff: never, maxBackoff: never, stuck: true},
		{name: "fixed_delay", ordered: true, delay: 5 * time.Second, uncommitted: true},
		{name: "due_times_with_retries", timeHeader: true, backoff: backoff, maxBackoff: maxBackoff, flaky: true},
	}
}

// settings returns the group's configuration.
func (s scenario) settings() map[string]string {
	settings := map[string]string{
		"share.auto.offset.reset":                   "earliest",
		"share.delivery.count.limit":                strconv.Itoa(deliveryLimit),
		"errors.deadletterqueue.topic.name":         deadLetterTopic,
		"errors.deadletterqueue.copy.record.enable": "true",
	}
	if !s.uncommitted {
		settings["share.isolation.level"] = "read_committed"
	}
	if s.ordered {
		settings["share.ordering"] = "key"
	}
	if s.backoff > 0 {
		settings["share.retry.backoff.ms"] = millis(s.backoff)
		settings["share.retry.backoff.max.ms"] = millis(s.maxBackoff)
	}
	if s.delay > 0 {
		settings["share.delivery.delay.ms"] = millis(s.delay)
	}
	if s.timeHeader {
		settings["share.delivery.time.header"] = timeHeader
	}
	if s.stuck {
		// Far more records than this must pass the stuck ones.
		settings["share.partition.max.record.locks"] = "100"
		// On a slow machine, an expired lock would make another record stuck.
		settings["share.record.lock.duration.ms"] = millis(never)
	}
	return settings
}

// decide returns how a member acknowledges a delivery of a job.
func (s scenario) decide(j job, deliveryCount int) ackType {
	switch {
	case s.stuck && j.stuck:
		return release
	case s.flaky && deliveryCount <= j.failures:
		return release
	case s.flaky && j.invalid:
		return reject
	}
	return accept
}

// deadLetters reports whether a job must end in the dead-letter topic.
func (s scenario) deadLetters(j job) bool {
	return s.flaky && (j.invalid || j.failures >= deliveryLimit)
}

// dueTime returns the earliest time at which a job may be delivered.
func (s scenario) dueTime(j job) (due time.Time) {
	if s.delay > 0 {
		due = time.UnixMilli(j.Timestamp).Add(s.delay)
	}
	if s.timeHeader && j.due.After(due) {
		due = j.due
	}
	return due
}

// backoffAfter returns how long a record must wait after a delivery with this count was released.
func (s scenario) backoffAfter(deliveryCount int) time.Duration {
	return min(s.backoff<<(deliveryCount-1), s.maxBackoff)
}

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
