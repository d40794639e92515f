package pod

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"blumfeld/admin"
	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
)

const (
	brokerPort = "9092"
	// requestTimeout limits a request that needs no work.
	requestTimeout = 5 * time.Second
	resizeTimeout  = time.Minute
)

// liveCluster implements cluster. It connects to brokers with the configuration of the commands in the pod.
type liveCluster struct {
	Settings
	call *call.Call
}

func (c liveCluster) Replicas(ctx context.Context) (int32, error) {
	if c.Credentials == "" {
		return 0, errDenied
	}
	var scale struct{ Spec struct{ Replicas int32 } }
	path := fmt.Sprintf("/apis/apps/v1/namespaces/%s/statefulsets/%s/scale", c.Namespace, c.StatefulSet)
	err := newAPIServer(c.call, c.Credentials).request(ctx, http.MethodGet, path, nil, &scale)
	if errors.Is(err, errNotFound) {
		return 0, nil
	}
	return scale.Spec.Replicas, err
}

func (c liveCluster) Ready(ctx context.Context, pod int32) bool { return c.probe(ctx, pod, "/readyz") }

func (c liveCluster) InSync(ctx context.Context, pod int32) bool {
	return c.probe(ctx, pod, "/readyz?in-sync")
}

func (c liveCluster) address(pod int32) string { return net.JoinHostPort(c.host(pod), brokerPort) }

func (c liveCluster) probe(ctx context.Context, pod int32, path string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.address(pod)+path, nil)
	if err != nil {
		return false
	}
	response, err := newHTTPClient(c.call, nil).Do(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (c liveCluster) LacksQuorum(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var quorum *admin.Quorum
	err := c.withAdmin([]int32{c.Ordinal}, func(a *admin.Client) (err error) {
		quorum, err = a.Quorum(ctx)
		return err
	})
	return err == nil && quorum.Leader < 0
}

func (c liveCluster) Resize(ctx context.Context, previous, size int32) error {
	ctx, cancel := context.WithTimeout(ctx, resizeTimeout)
	defer cancel()
	return c.withAdmin([]int32{c.Ordinal, 0}, func(a *admin.Client) error {
		spread, err := a.Spread(ctx)
		if err != nil {
			return fmt.Errorf("the cluster cannot be described: %w", err)
		}
		for _, id := range spread.Draining {
			if previous <= id && id < size {
				if err := a.CancelDrain(ctx, id); err != nil {
					return err
				}
			}
		}
		if _, err := spread.Node(c.Ordinal); err != nil {
			return errNotMember
		}
		if c.Ordinal < size {
			return nil
		}

		start, err := c.planDrains(spread, previous, size)
		if err != nil {
			return err
		}
		for _, id := range start {
			if err := a.Drain(ctx, id); err != nil {
				return err
			}
		}
		return nil
	})
}

// planDrains returns the surplus brokers that are not draining yet, or an error unless all can be drained together. It
// includes brokers that are down, because their pods cannot drain themselves.
func (c liveCluster) planDrains(current *admin.Spread, previous, size int32) (start []int32, _ error) {
	var surplus []int32
	for _, n := range current.Nodes {
		if n.ID >= size && strings.EqualFold(n.Host, c.host(n.ID)) {
			surplus = append(surplus, n.ID)
		}
	}
	canceled := func(id int32) bool { return previous <= id && id < size }
	planned := *current
	planned.Draining = slices.Concat(slices.DeleteFunc(slices.Clone(current.Draining), canceled), surplus)

	for _, id := range surplus {
		if _, err := planned.PlanDrain(id); err != nil {
			return nil, err
		}
		if !slices.Contains(current.Draining, id) {
			start = append(start, id)
		}
	}
	return start, nil
}

// withAdmin calls use with a new client, which reads the current certificates and password.
func (c liveCluster) withAdmin(seeds []int32, use func(*admin.Client) error) error {
	var addresses []string
	for _, pod := range seeds {
		addresses = append(addresses, c.address(pod))
	}
	session := &call.Call{
		Terminal: terminal.New(nil, io.Discard, io.Discard),
		Env:      c.call.Env,
		Dial:     c.call.Dial,
		Brokers:  strings.Join(addresses, ","),
	}
	defer session.Close()
	client, err := session.Client()
	if err != nil {
		return err
	}
	return use(admin.New(client))
}
