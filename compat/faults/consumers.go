package main

import (
	"fmt"
	"strconv"
)

// member says how a consumer takes part in its group.
type member struct {
	protocol     string // eager, cooperative or kip-848
	auto, static bool
}

func (m member) String() string {
	name := m.protocol + "/manual"
	if m.auto {
		name = m.protocol + "/auto"
	}
	if m.static {
		name += "-static"
	}
	return name
}

func consumerCases() []testCase {
	plain := member{protocol: "eager"}
	cases := []testCase{
		{"redeliver/share", redeliverShare},
		{"evict/share", func(s *scenario) { disturbShare(s, "evict", "removed") }},
		{"rebalance/share", func(s *scenario) { disturbShare(s, "rebalance", "rebalance") }},
		{"delay/fetch", func(s *scenario) {
			c := s.consumer(plain)
			r := s.add(fmt.Sprintf("delay=%v --on fetch --topic @", delay))
			s.lasts(delay, func() { s.write("x"); c.saw("record", "before x") })
			c.consumed("x", "assigned")
			r.applied(1)
		}},
		{"delay/commit", func(s *scenario) {
			c := s.consumer(plain)
			r := s.add(fmt.Sprintf("delay=%v --group @", delay))
			s.lasts(delay, func() { s.write("x"); c.saw("commit", "ok ok") })
			c.consumed("x", "assigned")
			r.applied(1)
		}},
		{"lose-ack/commit", func(s *scenario) {
			c := s.consumer(plain)
			r := s.add("lose-ack --group @")
			s.write("x")
			c.saw("commit", "ok ok")
			c.consumed("x", "assigned")
			r.applied(1)
		}},
		{"error/commit", func(s *scenario) {
			c := s.consumer(plain)
			r := s.add("error=OFFSET_METADATA_TOO_LARGE --group @")
			s.write("x")
			c.saw("commit", "ok OFFSET_METADATA_TOO_LARGE")
			s.expect("the offset", fmt.Sprint(s.committed()), "1")
			s.write("after")
			s.awaitCommit(3)
			r.applied(1)
		}},
		{"error/fetch", func(s *scenario) {
			// The partition is idle, so the fetches of a session do not name it.
			c := s.consumer(plain)
			r := s.add("error=TOPIC_AUTHORIZATION_FAILED --on fetch --topic @ --partition 0")
			c.saw("error", "TOPIC_AUTHORIZATION_FAILED")
			s.write("x")
			c.saw("record", "before x")
			r.applied(1)
		}},
		{"outage/consumer", func(s *scenario) {
			c := s.consumer(member{protocol: "eager", auto: true})
			r := s.add("outage --client @ --for 5m")
			s.write("x")
			s.until("further attempts", func() bool { return r.count() >= 5 })
			s.expect("the offset", fmt.Sprint(s.committed()), "1")
			r.clear()
			// Without any broker, Java forgets its metadata and joins again. A waiting fetch can have brought the record before.
			c.consumed(s.by(`x(\sx)?`, "x", "x"), "assigned"+s.by(`(\srevoked\sassigned)*`, "", ""))
		}},
	}
	for _, protocol := range []string{"eager", "cooperative", "kip-848"} {
		for _, m := range []member{{protocol: protocol}, {protocol: protocol, auto: true}, {protocol: protocol, static: true}} {
			revoked := "assigned revoked assigned"
			if protocol == "cooperative" {
				revoked = "assigned"
			}
			cases = append(cases,
				testCase{"redeliver/" + m.String(), func(s *scenario) { redeliver(s, m) }},
				testCase{"evict/" + m.String(), func(s *scenario) { disturb(s, m, "evict", "removed", "assigned lost assigned") }},
				testCase{"rebalance/" + m.String(), func(s *scenario) { disturb(s, m, "rebalance", "rebalance", revoked) }})
		}
	}
	return cases
}

// consumer starts a member, and waits until it has committed the record `before`.
func (s *scenario) consumer(m member) *actor {
	settings := append(map[string][]string{
		"eager":       {"group.protocol=classic", "heartbeat.interval.ms=300", "partition.assignment.strategy=range"},
		"cooperative": {"group.protocol=classic", "heartbeat.interval.ms=300", "partition.assignment.strategy=cooperative-sticky"},
		"kip-848":     {"group.protocol=consumer"},
	}[m.protocol], "group.id="+s.name, "auto.offset.reset=earliest", "enable.auto.commit="+strconv.FormatBool(m.auto))
	if m.auto {
		settings = append(settings, "auto.commit.interval.ms=300")
	}
	if m.static {
		settings = append(settings, "group.instance.id=one")
	}
	s.write("before")
	c := s.start("consumer", settings...)
	c.saw("record", "before")
	if !m.auto {
		c.saw("commit", "ok")
	}
	s.awaitCommit(1)
	return c
}

// consumed checks that the consumer still works, how often it got the record `x`, and which callbacks it has called.
func (a *actor) consumed(copies, callbacks string) {
	a.s.awaitCommit(2)
	a.s.write("after")
	a.s.awaitCommit(3)
	a.saw("record", "before "+copies+" after")
	a.saw("callback", callbacks)
	a.saw("error", "")
}

func redeliver(s *scenario, m member) {
	c := s.consumer(m)
	r := s.add("redeliver --group @")
	s.write("x")
	lost := "lost"
	if s.client == franz && m.protocol == "eager" {
		lost = "(revoked|lost)" // the refused commit starts an ordinary join, unless a heartbeat is faster
	}
	c.consumed("x x", "assigned "+lost+" assigned")
	if !m.auto {
		c.saw("commit", "ok (UNKNOWN_MEMBER_ID|CommitFailedException) ok ok")
	}
	r.applied(1)
	r.settled("removed")
}

// disturb applies a fault to a member that has committed all its records. So it must get none of them again.
func disturb(s *scenario, m member, fault, event, callbacks string) {
	c := s.consumer(m)
	r := s.add(fault + " --group @")
	r.wait()
	c.saw("callback", callbacks)
	r.settled(event)
	s.write("x")
	c.consumed("x", callbacks)
	r.applied(1)
}

func (s *scenario) shareConsumer() *actor {
	s.shareFromStart()
	s.write("before")
	c := s.start("share", "group.id="+s.name)
	c.saw("commit", "ok")
	return c
}

func redeliverShare(s *scenario) {
	c := s.shareConsumer()
	r := s.add("redeliver --group @")
	s.write("x")
	c.saw("commit", "ok INVALID_RECORD_STATE ok")
	s.write("after")
	c.saw("record", "before#1 x#1 x#2 after#1")
	r.applied(1)
}

// disturbShare reads the effect from the group's history, because share consumers have no callbacks.
func disturbShare(s *scenario, fault, event string) {
	c := s.shareConsumer()
	r := s.add(fault + " --group @")
	r.wait()
	r.settled(event)
	s.write("after")
	c.saw("record", "before#1 after#"+s.by("1", "1", "[12]")) // franz-go drops a fetch that was under way
	c.saw("commit", "ok ok")
	r.applied(1)
}
