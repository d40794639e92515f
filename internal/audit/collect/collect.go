// Package collect gathers the audit events of a whole cluster, for the CLI and the console. It owns the choice of nodes
// and the merging of their events, and does not depend on how nodes store events or how they are displayed.
package collect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
)

// maxSearchTime is how long a node may take to search its files.
const maxSearchTime = 20 * time.Second

// Page has the newest events that match a query.
type Page struct {
	Events []audit.Event // newest first
	// More is true if older events match. To get them, set Query.Before to the time of the last event.
	More    bool
	Missing []Missing
}

// Missing is a node whose events are absent or incomplete.
type Missing struct {
	Node int32
	Err  error
}

func (m Missing) Error() string { return fmt.Sprintf("node %d: %v", m.Node, m.Err) }

func (m Missing) Unwrap() error { return m.Err }

// source is a node and the outcome of asking it.
type source struct {
	node    int32
	broker  int32 // receives the request; it differs from node for a controller-only node
	request audit.Request

	response audit.Response
	err      error
}

// Events asks all brokers, including those that are down, and all controllers. It needs no active controller. It
// returns an error if the caller is not permitted to read the audit log, or if the cluster does not have one.
func Events(ctx context.Context, a *admin.Client, q audit.Query) (Page, error) {
	layout, err := a.Layout(ctx)
	if err != nil {
		return Page{}, err
	}
	var brokers []*source
	for _, n := range layout.Nodes {
		brokers = append(brokers, &source{node: n.ID, broker: n.ID, request: audit.Request{Query: q}})
	}
	ask(ctx, a, brokers)

	controllers := controllerOnly(brokers, q)
	ask(ctx, a, controllers)
	return merge(slices.Concat(brokers, controllers), q.PageSize())
}

// ask queries the sources at the same time. It uses at most half of the remaining time, so that a hung broker leaves
// some for the controllers.
func ask(ctx context.Context, a *admin.Client, sources []*source) {
	timeout := maxSearchTime
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, s := range sources {
		send := func(in kmsg.Request) (kmsg.Response, error) { return admin.Ask[kmsg.Response](ctx, a, s.broker, in) }
		asking.Go(func() { _, s.err = rpc.New(rpc.ReadAudit, 0, s.request, nil).Do(send, &s.response) })
	}
	asking.Wait()
}

// controllerOnly returns the voters that the brokers have named, and that are not brokers themselves.
func controllerOnly(brokers []*source, q audit.Query) (controllers []*source) {
	known := make(map[int32]bool)
	for _, b := range brokers {
		known[b.node] = true
	}
	for _, b := range brokers {
		for _, id := range b.response.Voters {
			if known[id] {
				continue
			}
			known[id] = true
			request := audit.Request{Query: q, Controller: &id}
			controllers = append(controllers, &source{node: id, broker: b.node, request: request})
		}
	}
	return controllers
}

func merge(sources []*source, limit int) (page Page, err error) {
	unsupported := 0
	for _, s := range sources {
		if errors.Is(s.err, kerr.ClusterAuthorizationFailed) {
			return Page{}, s.err
		}
		if errors.Is(s.err, rpc.ErrUnsupported) || errors.Is(s.err, kerr.UnsupportedVersion) {
			unsupported++
			s.err = rpc.ErrUnsupported
		}
		if s.err == nil && s.response.Incomplete != "" {
			s.err = errors.New(s.response.Incomplete)
		}
		if s.err != nil {
			page.Missing = append(page.Missing, Missing{Node: s.node, Err: s.err})
		}
		page.Events = append(page.Events, s.response.Events...)
		page.More = page.More || s.response.More
	}
	if unsupported == len(sources) {
		return Page{}, rpc.ErrUnsupported
	}

	events, more := audit.Newest(page.Events, limit)
	page.Events = events
	page.More = page.More || more
	return page, nil
}
