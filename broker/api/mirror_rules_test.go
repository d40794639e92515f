package api

import (
	"testing"

	"blumfeld/internal/kafka/rpc"
)

func TestWhoLetsABrokerDialWithoutAnAuthorizer(t *testing.T) {
	closed, listed := newCallFixture(t), newFixture(t, "blumfeld.mirror.allowed.hosts", "kafka.test")
	closed.Policy = nil
	for name, c := range map[string]struct {
		host  string
		who   Identity
		local bool
	}{
		"loopback":                 {"127.0.0.1", Identity{}, true},
		"IPv6 loopback":            {"0:0:0:0:0:0:0:1", Identity{}, true},
		"another machine":          {"10.0.0.1", Identity{}, false},
		"the console":              {"127.0.0.1", Identity{Page: true}, false},
		"another broker's visitor": {"127.0.0.1", Identity{proxy: new(Proxy)}, false},
	} {
		r := &Request{Identity: c.who, ClientHost: c.host, Listener: testListener}
		for _, op := range []rpc.Op{
			rpc.PlanMirror, rpc.CreateMirror, rpc.ChangeMirror, rpc.ResyncMirror, rpc.PromoteMirror, rpc.DeleteMirror, rpc.ProbeMirror,
		} {
			equal(t, name+" "+string(op), operations()[op].allowed(closed.Deps, r) == nil, c.local)
		}
		equal(t, name+" with a list of hosts", operations()[rpc.CreateMirror].allowed(listed.Deps, r) == nil, true)
		equal(t, name+" reads", operations()[rpc.DescribeMirror].allowed(closed.Deps, r) == nil, true)
	}
}
