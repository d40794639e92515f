package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func transactionCases() []testCase {
	return []testCase{
		{"fence", fence},
		{"abort", abort},
		{"lose-ack/end-txn", func(s *scenario) { commitsAnyway(s, "lose-ack", 0) }},
		{"error/end-txn", func(s *scenario) { commitsAnyway(s, "error=COORDINATOR_NOT_AVAILABLE", 0) }},
		{"delay/end-txn", func(s *scenario) { commitsAnyway(s, fmt.Sprint("delay=", delay), delay) }},
	}
}

// transactional starts a producer, and commits one record with it.
func (s *scenario) transactional(value string) *actor {
	p := s.start("producer", "transactional.id="+s.name, fmt.Sprint("transaction.timeout.ms=", 2*caseLimit.Milliseconds()))
	p.do("init", "begin", "send 0 "+value, "commit")
	return p
}

func fence(s *scenario) {
	const fenced = "PRODUCER_FENCED|_FENCED|_FATAL"
	p := s.transactional("before")
	r := s.add("fence --transactional-id @")
	p.do("begin", "send 0 x")
	p.fails("commit", fenced)
	s.stored(kgo.ReadCommitted(), "before") // the transaction has ended without the help of a new producer
	p.fails("begin", fenced)
	s.transactional("after")
	s.stored(kgo.ReadCommitted(), "before after")
	s.stored(kgo.ReadUncommitted(), "before x after")
	r.applied(1)
}

func abort(s *scenario) {
	p := s.transactional("before")
	r := s.add("abort --transactional-id @")
	p.do("begin", "send 0 x")
	p.fails("commit", "TRANSACTION_ABORTABLE")
	p.do("abort", "begin", "send 0 after", "commit")
	s.stored(kgo.ReadCommitted(), "before after")
	s.stored(kgo.ReadUncommitted(), "before x after")
	r.applied(1)
}

func commitsAnyway(s *scenario, fault string, least time.Duration) {
	p := s.transactional("before")
	r := s.add(fault + " --on end-txn --transactional-id @")
	p.do("begin", "send 0 x")
	s.lasts(least, func() { p.do("commit") })
	r.applied(1)
	p.do("begin", "send 0 after", "commit")
	s.stored(kgo.ReadCommitted(), "before x after")
}
