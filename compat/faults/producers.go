package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	delay           = 2 * time.Second // shorter than all timeouts
	requestTimeout  = "request.timeout.ms=6000"
	deliveryTimeout = 8 * time.Second
)

// In each case, the record `x` meets the fault. The records `before` and `after` must not suffer.
func producerCases() []testCase {
	cases := []testCase{
		{"in-doubt/beyond-delivery-timeout", inDoubt},
		{"delay/beyond-request-timeout", func(s *scenario) {
			repeated(s, "delay=1m", s.by("x", "x x", "x"), requestTimeout)
		}},
		{"delay/produce", func(s *scenario) {
			p := s.producer()
			r := s.add(fmt.Sprintf("delay=%v --topic @", delay))
			s.lasts(delay, func() { p.do("send 0 x") })
			p.wrote("x")
			r.applied(1)
		}},
		{"error/retriable", func(s *scenario) {
			p := s.producer("enable.idempotence=false") // idempotence would hide a refused record that was written
			r := s.add("error=NOT_ENOUGH_REPLICAS --topic @ --count 3")
			p.do("send 0 x")
			r.applied(3)
			p.wrote("x")
		}},
		{"error/final", func(s *scenario) {
			p := s.producer()
			r := s.add("error=INVALID_RECORD --topic @ --partition 0")
			p.do("send 1 elsewhere")
			p.fails("send 0 refused", "INVALID_RECORD"+s.by(" .*fault rule "+r.id+" ", "", ""))
			p.do("send 0 x")
			p.wrote("x")
			r.applied(1)
		}},
		{"outage/producer", func(s *scenario) {
			p := s.producer()
			r := s.add("outage --client @ --for 5m")
			outcome := p.begin("send 0 x")
			s.until("further attempts", func() bool { return r.count() >= 3 })
			s.stored(kgo.ReadUncommitted(), "before")
			r.clear()
			s.expect("the send", outcome(), "ok")
			p.wrote("x")
		}},
		{"outage/ends-by-itself", func(s *scenario) {
			p := s.producer()
			s.lasts(delay, func() {
				s.add(fmt.Sprintf("outage --topic @ --for %v", delay))
				p.do("send 0 x")
			})
			p.wrote("x")
		}},
	}
	for _, fault := range []string{"lose-ack", "in-doubt"} {
		cases = append(cases,
			testCase{fault + "/defaults", func(s *scenario) { repeated(s, fault, s.by("x", "x x", "x")) }},
			testCase{fault + "/idempotent", func(s *scenario) { repeated(s, fault, "x", "enable.idempotence=true") }},
			testCase{fault + "/not-idempotent", func(s *scenario) { repeated(s, fault, "x x", "enable.idempotence=false") }})
	}
	return cases
}

func (s *scenario) producer(settings ...string) *actor {
	p := s.start("producer", settings...)
	p.do("send 0 before")
	return p
}

// wrote checks that the producer still works, and what the fault has left in the log.
func (a *actor) wrote(copies string) {
	a.do("send 0 after")
	a.s.stored(kgo.ReadUncommitted(), "before "+copies+" after")
}

// repeated is for faults after which the client sends a stored record again, and reports success.
func repeated(s *scenario, fault, copies string, settings ...string) {
	p := s.producer(settings...)
	r := s.add(fault + " --topic @")
	p.do("send 0 x")
	p.wrote(copies)
	r.applied(1)
}

// inDoubt makes the client report a failure for a stored record. franz-go waits for the truth instead.
func inDoubt(s *scenario) {
	p := s.producer(requestTimeout, fmt.Sprint("delivery.timeout.ms=", deliveryTimeout.Milliseconds()))
	r := s.add("in-doubt --topic @ --for 5m")
	if s.client == franz {
		outcome, sent := p.begin("send 0 x"), time.Now()
		s.until("the delivery timeout", func() bool { return time.Since(sent) > deliveryTimeout })
		attempts := r.count()
		s.until("a further attempt", func() bool { return r.count() > attempts })
		r.clear()
		s.expect("the send", outcome(), "ok")
	} else {
		p.fails("send 0 x", "REQUEST_TIMED_OUT|_MSG_TIMED_OUT")
		r.clear()
	}
	p.wrote(s.by("x", "x( x)+", "x"))
}
