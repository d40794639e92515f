//go:build system

package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// TestControllerReplaced replaces a dead controller by a new controller with another node id, while clients write (KIP-853). Then the new
// controller must be able to lead, and the other nodes must find it. A node that restarts with the old list of controllers in its
// configuration must also find the new controller.
func TestControllerReplaced(t *testing.T) {
	t.Parallel()
	t.Run("both roles", func(t *testing.T) {
		c := newNodes(t)
		c.hideNodeIDs()
		replaceController(t, c)
	})
	t.Run("one role", func(t *testing.T) { replaceController(t, newNodesWithControllers(t)) })
}

func replaceController(t *testing.T, c *nodes) {
	c.StartAll()
	cl := c.Producer()
	c.CreateTopic(cl, topic, 1)
	c.AwaitInSync(cl, topic)
	w := c.StartWriters(cl, 1)

	dead := len(c.options) - 1
	added := c.addController()
	var controllers []int // indexes of the controllers that remain
	for i := range dead {
		if len(c.options) == 4 || i >= 3 {
			controllers = append(controllers, i)
		}
	}
	to := c.Broker(0) // if this node is only a broker, it forwards the requests to the active controller
	if err := c.decided(func() error { return removeVoter(to, 99) }); err != kerr.VoterNotFound {
		t.Errorf("the removal of an unknown controller returns the error %v, want %v", err, kerr.VoterNotFound)
	}
	c.Kill(dead)
	// If the dead controller was the active one, the removal fails until the others have elected a new one.
	wait.For(t, func() error {
		err := removeVoter(to, dead+1)
		if err != nil && err != kerr.RequestTimedOut && err != kerr.InvalidRequest {
			t.Fatalf("removing controller %d: %v", dead+1, err)
		}
		return err
	})

	address := c.controllerAddress(added)
	if err := addVoter(to, added+1, address); err != kerr.RequestTimedOut {
		t.Errorf("a controller that does not run yet is added with the error %v, want %v", err, kerr.RequestTimedOut)
	}
	ready := make(chan struct{})
	go func() {
		defer close(ready)
		c.Start(added)
	}()
	c.addWhenReady(to, added)
	<-ready
	if err := c.decided(func() error { return addVoter(to, added+1, address) }); err != kerr.DuplicateVoter {
		t.Errorf("a controller is added again with the error %v, want %v", err, kerr.DuplicateVoter)
	}

	w.Stop() // the dead node and the next stopped node can have two of three replicas, and then writes fail
	wait.Until(t, "the new controller leads", func() bool {
		active := c.ActiveController()
		if active != added {
			c.Stopped(active).End()
		}
		return active == added
	})
	c.Kill(controllers[0]) // the new controller and one old controller are a majority
	c.Start(controllers[0])
	c.StartWriters(cl, 1).Stop()
	c.returnRemoved(dead, c.controllerClient(controllers[0]))
	c.AwaitInSync(cl, topic)
}

// TestRunningControllerRemoved removes each controller and adds it again, while clients write and no process restarts.
// The first one is the active controller, and gets the requests itself. In the end only new members have a vote.
func TestRunningControllerRemoved(t *testing.T) {
	t.Parallel()
	t.Run("both roles", func(t *testing.T) { removeRunningControllers(t, newNodes(t)) })
	t.Run("one role", func(t *testing.T) { removeRunningControllers(t, newNodesWithControllers(t)) })
}

func removeRunningControllers(t *testing.T, c *nodes) {
	c.StartAll()
	cl := c.Producer()
	c.CreateTopic(cl, topic, 1)
	c.AwaitInSync(cl, topic)
	w := c.StartWriters(cl, 1)
	first, active := len(c.options)-3, c.ActiveController()
	to := c.controllerClient(active)
	for turn := range 3 {
		i := first + (active+turn)%3
		c.removeRunning(to, i)
		c.awaitVoters(c.controllerClient(i), 2)
		name := fmt.Sprint("without-", i+1)
		c.CreateTopic(cl, name, 1)
		c.AwaitInSync(cl, name) // a broker in the observer's process still follows the metadata
		c.addWhenReady(to, i)
		wait.Until(t, "it votes", func() bool { return strings.Contains(c.brokers[i].Stderr(), "is a voter again") })
		c.awaitVoters(c.controllerClient(i), 3)
		to = c.Broker(0)
	}
	w.Stop()

	// An observer that restarts waits until it is added.
	c.removeRunning(to, first+2)
	c.awaitVoters(c.controllerClient(first+2), 2)
	c.Kill(first + 2)
	var starting sync.WaitGroup
	starting.Go(func() { c.Start(first + 2) })
	c.addWhenReady(to, first+2)
	starting.Wait()
	c.awaitVoters(to, 3)
}

// removeRunning repeats the request, which is refused during an election.
func (c *nodes) removeRunning(to *kgo.Broker, i int) {
	c.T.Helper()
	wait.For(c.T, func() error {
		if err := removeVoter(to, i+1); err != kerr.VoterNotFound { // a request that timed out can have succeeded
			return err
		}
		return nil
	})
}

// awaitVoters waits until a node describes a quorum of n voters, all of which respond.
func (c *nodes) awaitVoters(from *kgo.Broker, n int) {
	c.T.Helper()
	req := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}}
	missing := func(v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool { return v.LogEndOffset < 0 }
	wait.For(c.T, func() error {
		resp, err := req.RequestWith(c.T.Context(), from)
		if err != nil {
			return err
		}
		voters := resp.Topics[0].Partitions[0].CurrentVoters
		if len(voters) != n || slices.ContainsFunc(voters, missing) {
			return fmt.Errorf("the voters are %+v, want %d", voters, n)
		}
		return nil
	})
}

// returnRemoved starts a removed controller with its old disk. If the node is a broker too, it returns as a broker. Otherwise it sets its
// metadata aside, and waits until it is added again.
func (c *nodes) returnRemoved(i int, to *kgo.Broker) {
	c.T.Helper()
	o := &c.options[i]
	if listeners := "listeners=PLAINTEXT://" + o.Addr(); i < 3 {
		o.Args = append(o.Args, "--override", listeners, "--override", "process.roles=broker")
		c.Start(i)
		return
	}
	ready := make(chan struct{})
	go func() {
		defer close(ready)
		c.Start(i)
	}()
	c.addWhenReady(to, i)
	<-ready
	if kept, _ := filepath.Glob(filepath.Join(o.Dir, "__cluster_metadata-0", "member-old-*")); len(kept) != 1 {
		c.T.Errorf("the old metadata is in %q, want one folder", kept)
	}
}

// addWhenReady adds a controller as soon as its process answers.
func (c *nodes) addWhenReady(to *kgo.Broker, i int) {
	c.T.Helper()
	if err := c.decided(func() error { return addVoter(to, i+1, c.controllerAddress(i)) }); err != nil {
		c.T.Fatalf("adding controller %d: %v", i+1, err)
	}
}

// decided returns the first result of a request that is not a timeout. A broker answers with a timeout while the controllers elect a leader,
// and on a busy machine they can do so at any moment.
func (c *nodes) decided(request func() error) (err error) {
	c.T.Helper()
	wait.Until(c.T, "the request does not time out", func() bool {
		err = request()
		return err != kerr.RequestTimedOut
	})
	return err
}

// addController adds the options of a new controller with an empty disk. It knows only the addresses of the first controllers. The result
// is the index of the new node.
func (c *nodes) addController() int {
	c.T.Helper()
	port, err := process.FreePort()
	if err != nil {
		c.T.Fatal(err)
	}
	last := c.options[len(c.options)-1]
	o := last
	o.Dir = c.T.TempDir()
	o.Args = slices.Clone(last.Args)
	id := len(c.options) + 1
	o.Args[slices.Index(o.Args, "--node-id")+1] = strconv.Itoa(id)
	listeners := slices.IndexFunc(o.Args, func(a string) bool { return strings.HasPrefix(a, "listeners=") })
	o.Args[listeners] = regexp.MustCompile(`CONTROLLER://127.0.0.1:\d+`).ReplaceAllString(o.Args[listeners], fmt.Sprintf("CONTROLLER://127.0.0.1:%d", port))
	if strings.Contains(o.Args[listeners], "PLAINTEXT") {
		if o.Port, err = process.FreePort(); err != nil {
			c.T.Fatal(err)
		}
		o.Args[listeners] = regexp.MustCompile(`PLAINTEXT://[^,]*`).ReplaceAllString(o.Args[listeners], "PLAINTEXT://"+o.Addr())
	} else {
		o.Port = port
	}
	for i, a := range o.Args {
		if strings.HasPrefix(a, "controller.quorum.voters=") {
			o.Args[i] = bootstrapServers(a)
		}
	}
	c.add(o)
	return id - 1
}

// controllerAddress returns the address of a node's controller listener.
func (c *nodes) controllerAddress(i int) string {
	for _, a := range c.options[i].Args {
		if _, address, ok := strings.Cut(a, "CONTROLLER://"); ok {
			return address
		}
	}
	c.T.Fatalf("node %d has no controller listener", i+1)
	return ""
}

// controllerClient returns a client for the controller listener of a node.
func (c *nodes) controllerClient(i int) *kgo.Broker {
	return c.Client(kgo.SeedBrokers(c.controllerAddress(i))).SeedBrokers()[0]
}

func addVoter(to *kgo.Broker, id int, address string) error {
	host, port, _ := strings.Cut(address, ":")
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = int32(id), [16]byte{byte(id)}
	req.Listeners = append(req.Listeners, kmsg.AddRaftVoterRequestListener{Name: "CONTROLLER", Host: host, Port: uint16(n)})
	resp, err := to.Request(context.Background(), req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.AddRaftVoterResponse).ErrorCode)
}

func removeVoter(to *kgo.Broker, id int) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID = int32(id)
	resp, err := to.Request(context.Background(), req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.RemoveRaftVoterResponse).ErrorCode)
}
