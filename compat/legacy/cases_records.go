package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func recordCases(c client) []testCase {
	var cases []testCase
	for _, codec := range append([]string{"none"}, c.codecs...) {
		cases = append(cases, testCase{"exchange-" + codec, c, func(s *scenario) error { return exchange(s, codec) }})
	}
	if c.timestamps {
		cases = append(cases, testCase{"log-append-time", c, logAppendTime})
	}
	return append(cases,
		testCase{"backlog", c, backlog},
		testCase{"transaction-markers", c, transactionMarkers},
		testCase{"record-too-large", c, recordTooLarge},
	)
}

// exchange alternates between an old and a current producer. Then both kinds of consumer read all records.
func exchange(s *scenario, codec string, env ...string) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	producer, err := s.startProducer(codec, env...)
	if err != nil {
		return err
	}
	var want []record
	for round := range 2 {
		fromOld, err := producer.produce(s.client.edgeCases(fmt.Sprint("old", round), codec))
		if err != nil {
			return err
		}
		fromCurrent, err := s.write(codec, edgeCases(fmt.Sprint("current", round)))
		if err != nil {
			return err
		}
		want = slices.Concat(want, s.client.view(fromOld), fromCurrent)
	}
	if err := producer.stop(); err != nil {
		return err
	}
	log, err := s.readLog()
	if err != nil {
		return err
	}
	if err := compare("the current client", log.records, want); err != nil {
		return err
	}
	// A client may skip compression where it saves nothing, so only the batch with the large value counts.
	if stored := log.codecs[largeRecord]; stored != codec {
		return fmt.Errorf("the old client's batch is stored with codec %s, want %s", stored, codec)
	}
	return s.consumeExactly(want, env...)
}

// logAppendTime checks that the broker's timestamp replaces those of both producers, for both consumers.
func logAppendTime(s *scenario) error {
	if err := s.createTopic(1, map[string]*string{"message.timestamp.type": new("LogAppendTime")}); err != nil {
		return err
	}
	producer, err := s.startProducer("gzip")
	if err != nil {
		return err
	}
	want, err := producer.produce(numbered("old", 5))
	if err != nil {
		return err
	}
	for _, codec := range []string{"none", "gzip"} {
		written, err := s.write(codec, numbered(codec, 5))
		if err != nil {
			return err
		}
		want = append(want, written...)
	}
	log, err := s.readLog()
	if err != nil {
		return err
	}
	if err := compare("the current client", withTimestamp(log.records, 0), withTimestamp(want, 0)); err != nil {
		return err
	}
	for _, r := range log.records {
		if age := time.Since(time.UnixMilli(r.timestamp)); age.Abs() > createTimeAge/2 {
			return fmt.Errorf("%v does not have the append time", r)
		}
	}
	return s.consumeExactly(log.records)
}

// backlog takes several fetches, whose size limits fall inside batches.
func backlog(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	var want []record
	for i := range 12 {
		records := numbered(fmt.Sprint("batch", i), 400)
		records[0].value = text("%s", strings.Repeat("large ", 40_000))
		written, err := s.write("none", records)
		if err != nil {
			return err
		}
		want = append(want, written...)
	}
	return s.consumeExactly(want)
}

// transactionMarkers checks that an old consumer skips control batches. It reads aborted records too.
func transactionMarkers(s *scenario) error {
	if err := s.createTopic(1, nil); err != nil {
		return err
	}
	writer, err := s.newWriter("gzip", kgo.TransactionalID(s.topic), kgo.TransactionTimeout(caseLimit))
	if err != nil {
		return err
	}
	defer writer.Close()
	var want []record
	for i, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		if err := writer.BeginTransaction(); err != nil {
			return err
		}
		written, err := s.writeWith(writer, numbered(fmt.Sprint("transaction", i), 5))
		if err != nil {
			return err
		}
		if err := writer.EndTransaction(s.ctx, outcome); err != nil {
			return err
		}
		want = append(want, written...)
	}
	// The last marker is written asynchronously. It must precede the last record, which determines the committed offset.
	marker := want[len(want)-1].offset + 1
	err = s.await(func() error {
		end, err := s.endOffset()
		if err == nil && end <= marker {
			return fmt.Errorf("no marker at offset %d", marker)
		}
		return err
	})
	if err != nil {
		return err
	}
	last, err := s.write("none", numbered("last", 1))
	if err != nil {
		return err
	}
	return s.consumeExactly(append(want, last...))
}

// messageTooLarge matches each client's description of MESSAGE_TOO_LARGE.
var messageTooLarge = regexp.MustCompile(`(?i)too ?large`)

// recordTooLarge checks that the client decodes an error response, and that the record is not written.
func recordTooLarge(s *scenario) error {
	if err := s.createTopic(1, map[string]*string{"max.message.bytes": new("2000")}); err != nil {
		return err
	}
	producer, err := s.startProducer("none")
	if err != nil {
		return err
	}
	large := numbered("large", 1)
	large[0].value = text("%s", strings.Repeat("x", 3000))
	_, err = producer.produce(large)
	if !errors.Is(err, errRejected) || !messageTooLarge.MatchString(err.Error()) {
		return fmt.Errorf("got %v, want MESSAGE_TOO_LARGE", err)
	}
	small, err := producer.produce(numbered("small", 1))
	if err != nil {
		return err
	}
	return s.checkLog(s.client.view(small))
}
