package cluster

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// unconnected is a Voter that reaches no other node.
type unconnected struct{ Voter }

func (unconnected) NodeAt(context.Context, string) (int32, error) {
	return 0, errors.New("no connection")
}

func unconnectedChanges(c *controller.Controller) voterChanges {
	return voterChanges{controller: c, voter: func() Voter { return unconnected{} }}
}

// TestAddVoterRefused adds controllers that the cluster can never use. With the address 0.0.0.0 in the list, the controllers could not restart.
func TestAddVoterRefused(t *testing.T) {
	for host, want := range map[string]*kerr.Error{
		"0.0.0.0": kerr.InvalidRequest,
		"":        kerr.InvalidRequest,
		"c":       kerr.RequestTimedOut, // a valid address, but nobody answers there
	} {
		c := controller.New(store.NewMem(), controller.Options{NodeID: 1, Cluster: &controller.ClusterOptions{}})
		r := unconnectedChanges(c)
		if err := r.AddVoter(t.Context(), metadata.Voter{NodeID: 4, Host: host, Port: 9093}); !errors.Is(err, want) {
			t.Errorf("a controller at %q is added with the error %v, want %v", host, err, want)
		}
	}
}

func TestAddVoterBesideLoopback(t *testing.T) {
	for host, want := range map[string]*kerr.Error{"host2": kerr.InvalidRequest, "127.0.0.1": kerr.RequestTimedOut} {
		only := &controller.ClusterOptions{Voters: []metadata.Voter{{NodeID: 1, Host: "localhost", Port: 9093}}}
		r := unconnectedChanges(controller.New(store.NewMem(), controller.Options{NodeID: 1, Cluster: only}))
		if err := r.AddVoter(t.Context(), metadata.Voter{NodeID: 2, Host: host, Port: 9094}); !errors.Is(err, want) {
			t.Errorf("a controller at %q is added with the error %v, want %v", host, err, want)
		}
	}
}

func TestSeatStaysInItsQuorum(t *testing.T) {
	var failed error
	s := &seat{node: &node{opts: Options{Join: JoinOptions{Fail: func(err error) { failed = err }}}}}
	if err := errors.Join(s.accept(7), s.accept(7), failed); err != nil {
		t.Errorf("the first quorum gives %v", err)
	}
	if err := s.accept(8); err != errRecovered || failed != errRecovered {
		t.Errorf("another quorum gives %v, and ends the node with %v", err, failed)
	}
}

// withLearner is the only voter, 1, with the learner 2.
type withLearner struct {
	managedVoter
	removed []int32
}

func (*withLearner) Seated() []int32 { return []int32{1, 2} }

func (v *withLearner) RemoveVoter(_ context.Context, id int32) (string, error) {
	v.removed = append(v.removed, id)
	return "", nil
}

func TestLeaderRemovesUnlistedLearner(t *testing.T) {
	c := controller.New(store.NewMem(), controller.Options{NodeID: 1, Cluster: &controller.ClusterOptions{Leader: func() int32 { return 1 }}})
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.AddVoter(t.Context(), metadata.Voter{NodeID: 1, Host: "host1", Port: 9093}); err != nil {
		t.Fatal(err)
	}
	v := new(withLearner)
	leader := &chooser{node: &node{id: 1, controller: c}, voter: v}
	if err := leader.removeUnlisted(t.Context(), c.Image()); err != nil || !slices.Equal(v.removed, []int32{2}) {
		t.Errorf("the leader removes %v, error %v; want the learner 2", v.removed, err)
	}
}
