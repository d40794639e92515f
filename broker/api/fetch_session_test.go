package api

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
	"blumfeld/security/acl"
)

// sessionRequest returns a request for partitions 0 to n-1 of a topic in a session.
func sessionRequest(id, epoch int32, topic string, n int) *kmsg.FetchRequest {
	req := fetchOf(topic, [16]byte{}, 12, 0)
	req.SessionID, req.SessionEpoch = id, epoch
	req.Topics[0].Partitions = nil
	for p := range int32(n) {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, fetchPart(p, 0))
	}
	return req
}

// begin begins a request, and does not answer it.
func begin(f *fixture, req *kmsg.FetchRequest) (*fetchSession, []fetchPartition, error) {
	o := &fetchOp{d: f.Deps, r: f.request(req), follower: follower{id: -1}}
	err := f.Sessions.begin(o, req)
	return o.session, o.wanted, err
}

func openSession(t *testing.T, f *fixture, n int) *fetchSession {
	t.Helper()
	s, _, err := begin(f, sessionRequest(0, initialEpoch, "t", n))
	if err != nil || s == nil {
		t.Fatalf("no session was opened: %v", err)
	}
	return s
}

// TestFetchSessionsLimitPartitions lets a session grow beyond the limit for all sessions.
// The session must end, and the cache must be empty afterwards.
func TestFetchSessionsLimitPartitions(t *testing.T) {
	f := newFixture(t)
	f.Sessions.limit = 10
	s := openSession(t, f, 6)
	if _, wanted, err := begin(f, sessionRequest(s.id, 1, "t", 8)); err != nil || len(wanted) != 8 {
		t.Fatalf("the session has %d partitions, want 8; error %v", len(wanted), err)
	}
	equal(t, "partitions in all sessions", f.Sessions.partitions, 8)
	_, _, err := begin(f, sessionRequest(s.id, 2, "t", 11))
	equal(t, "error of the session beyond the limit", code(err), kerr.FetchSessionIDNotFound.Code)
	equal(t, "partitions in all sessions", f.Sessions.partitions, 0)
	equal(t, "number of sessions", len(f.Sessions.sessions), 0)
	if s, _, _ := begin(f, sessionRequest(0, initialEpoch, strings.Repeat("x", 20*nameUnit), 1)); s != nil {
		t.Error("a session was opened, although its long topic name is beyond the limit")
	}
}

// TestSessionWithoutPartitionsEnds lets a client forget all partitions of its session. The
// session must then end, as in Kafka's FetchManager.newContext.
func TestSessionWithoutPartitionsEnds(t *testing.T) {
	f := newFixture(t)
	s := openSession(t, f, 2)
	req := sessionRequest(s.id, 1, "t", 0)
	req.Topics = nil
	forgotten := kmsg.NewFetchRequestForgottenTopic()
	forgotten.Topic, forgotten.Partitions = "t", []int32{0, 1}
	req.ForgottenTopics = append(req.ForgottenTopics, forgotten)
	got := f.fetchReply(t.Context(), req).Response.(*kmsg.FetchResponse)
	if got.ErrorCode != 0 || got.SessionID != 0 || len(got.Topics) != 0 {
		t.Errorf("response %+v, want no error, no session id and no topics", got)
	}
	equal(t, "number of sessions", len(f.Sessions.sessions), 0)
	equal(t, "partitions in all sessions", f.Sessions.partitions, 0)
}

// TestSessionRemovedWhileItGrows ends a session while another connection adds partitions
// to it. Afterwards the cache must be empty.
func TestSessionRemovedWhileItGrows(t *testing.T) {
	f := newFixture(t)
	f.Sessions = NewFetchSessions(10, time.Now)
	for range 200 {
		s := openSession(t, f, 1)
		var wg sync.WaitGroup
		wg.Go(func() { begin(f, sessionRequest(s.id, 1, "t", 20)) })
		wg.Go(func() { begin(f, sessionRequest(s.id, finalEpoch, "t", 0)) })
		wg.Wait()
	}
	equal(t, "number of sessions", len(f.Sessions.sessions), 0)
	equal(t, "partitions in all sessions", f.Sessions.partitions, 0)
}

// A client that dies leaves its session behind. Each such session must not hold a copy of all ACLs.
func TestSessionKeepsNoOldACLs(t *testing.T) {
	f := newFixture(t)
	f.topic("t", 3)
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:reader"}
	f.allow(acl.Read, acl.Topic("t"))
	c := f.restingSession(sessionRequest(0, 0, "t", 3))
	old := weak.Make(f.Controller.Image().ACLIndex())
	f.allow(acl.Read, acl.Topic("other"))
	wait.Until(t, "the old ACLs are garbage", func() bool {
		runtime.GC()
		return old.Value() == nil
	})
	equal(t, "partitions that are due after a change of the ACLs", c.due(), 3)
}

func TestAbandonedSessionsEnd(t *testing.T) {
	f := newFixture(t)
	now := time.Now()
	f.Sessions.now = func() time.Time { return now }
	abandoned, used := openSession(t, f, 5), openSession(t, f, 2)
	next := func(s *fetchSession) error {
		_, _, err := begin(f, sessionRequest(s.id, s.epoch, "t", 1))
		return err
	}
	now = now.Add(9 * time.Minute)
	openSession(t, f, 1)
	equal(t, "partitions in all sessions after 9 minutes", f.Sessions.partitions, 8)
	equal(t, "error of the session in use", code(next(used)), 0)
	now = now.Add(2 * time.Minute)
	openSession(t, f, 1)
	equal(t, "partitions in all sessions after 11 minutes", f.Sessions.partitions, 4)
	equal(t, "error of the session in use", code(next(used)), 0)
	equal(t, "error of the abandoned session", code(next(abandoned)), kerr.FetchSessionIDNotFound.Code)
}

func TestSessionOfAWaitingFetchStays(t *testing.T) {
	f := newFixture(t)
	now := time.Now()
	f.Sessions.now = func() time.Time { return now }
	s := openSession(t, f, 2)
	req := sessionRequest(s.id, s.epoch, "t", 1)
	req.MaxWaitMillis = int32(time.Hour.Milliseconds())
	if _, _, err := begin(f, req); err != nil {
		t.Fatal(err)
	}
	for _, stays := range []bool{true, false} {
		now = now.Add(time.Hour)
		openSession(t, f, 2)
		equal(t, "the session stays", f.Sessions.sessions[s.id] == s, stays)
	}
}
