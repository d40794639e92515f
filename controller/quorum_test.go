package controller

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/liveness"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// progressStore is a store that reports a fixed term and commit index.
type progressStore struct {
	store.Store
	term, committed int64
}

func (s progressStore) Progress() (term, committed int64) { return s.term, s.committed }

func TestQuorum(t *testing.T) {
	c := New(progressStore{store.NewMem(), 7, 1234}, Options{NodeID: 4})
	want := Quorum{Leader: 4, LeaderEpoch: 7, HighWatermark: 1234, Voters: []QuorumVoter{{metadata.Voter{NodeID: 4}, 1234}}}
	if got := c.Quorum(t.Context()); !reflect.DeepEqual(got, want) {
		t.Errorf("Quorum returns %+v, want %+v", got, want)
	}
}

// TestQuorumWithDeadVoter asks for the quorum while controller 3 is dead, controller 2 is behind, and controller 5 is not a member yet.
func TestQuorumWithDeadVoter(t *testing.T) {
	c := New(progressStore{store.NewMem(), 7, 1234}, Options{NodeID: 1, Cluster: &ClusterOptions{
		Voters:        []metadata.Voter{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}, {NodeID: 4}, {NodeID: 5}},
		Leader:        func() int32 { return 1 },
		VoterProgress: func(context.Context) map[int32]int64 { return map[int32]int64{1: 1235, 2: 1000, 4: 0, 5: -1} },
	}})
	want := map[int32]int64{1: 1234, 2: 1000, 3: -1, 4: 1234, 5: -1}
	got := make(map[int32]int64)
	for _, v := range c.Quorum(t.Context()).Voters {
		got[v.NodeID] = v.LogEnd
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the logs of the voters end at %v, want %v", got, want)
	}
}

// announcedVoters returns the active controller 1. Controller 2 runs, and controller 3 has stopped.
func announcedVoters(t *testing.T, o Options) *Controller {
	s := progressStore{store.NewMem(), 7, 1234}
	o.Cluster = &ClusterOptions{
		Voters:        []metadata.Voter{{NodeID: 1}, {NodeID: 2}, {NodeID: 3}},
		Leader:        func() int32 { return 1 },
		VoterProgress: func(context.Context) map[int32]int64 { return map[int32]int64{1: 1234, 2: 1234} },
	}
	var c *Controller
	for o.NodeID = 3; o.NodeID > 0; o.NodeID-- {
		c = start(t, s, o)
		c.SetDirectory([16]byte{byte(o.NodeID)})
		if err := c.Announce(testContext(t)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestDirectoriesOfVoters(t *testing.T) {
	for static, want := range map[bool][16]byte{true: {}, false: {2}} {
		if got := announcedVoters(t, Options{StaticVoters: static}).Quorum(t.Context()).Voters[1].Directory; got != want {
			t.Errorf("static voters %v: voter 2 has the directory %x, want %x", static, got, want)
		}
	}
}

func TestObservers(t *testing.T) {
	now := time.Unix(1, 0)
	c := announcedVoters(t, Options{Now: func() time.Time { return now }})
	for _, b := range []metadata.Broker{{ID: 2}, {ID: 5, Fenced: true}, {ID: 4}} {
		if _, err := c.RegisterBroker(testContext(t), b); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := c.Quorum(t.Context()).Observers, []QuorumObserver{{NodeID: 4, LogEnd: 1234}}; !reflect.DeepEqual(got, want) {
		t.Errorf("without heartbeats, the observers are %+v, want %+v", got, want)
	}
	term, err := c.BeginTerm(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	b, _ := c.Image().Broker(4)
	if _, _, err := term.tracker.Heartbeat(now, liveness.Heartbeat{ID: 4, Epoch: b.Epoch, Revision: c.Image().Revision() - 2}); err != nil {
		t.Fatal(err)
	}
	now = now.Add(time.Second)
	if got, want := c.Quorum(t.Context()).Observers, []QuorumObserver{{NodeID: 4, LogEnd: 1232, Silence: time.Second}}; !reflect.DeepEqual(got, want) {
		t.Errorf("the observers are %+v, want %+v", got, want)
	}
}

func TestUnregisterController(t *testing.T) {
	c := announcedVoters(t, Options{})
	for _, step := range []struct {
		id        int32
		want      error
		announced bool
	}{{9, kerr.ControllerIDNotRegistered, false}, {1, kerr.InvalidRequest, true}, {2, nil, true}, {3, nil, false}, {3, kerr.ControllerIDNotRegistered, false}} {
		err := c.UnregisterController(testContext(t), step.id)
		if _, announced := c.Image().Node(step.id); !errors.Is(err, step.want) || announced != step.announced {
			t.Errorf("%+v: error %v, announced %v", step, err, announced)
		}
	}
	if got := len(c.Voters()); got != 3 {
		t.Errorf("%d voters are left, want all", got)
	}
}
