package api

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/protocol"
	"blumfeld/security/acl"
)

// newCallFixture returns a broker of a cluster with ACLs. Each operation only tells whether it may delete the topic t.
func newCallFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.Policy, f.InterBrokerListener, f.sender = new(acl.Policy), testListener, Identity{Principal: "User:sender"}
	f.Recent = func(context.Context) (*metadata.Image, error) { return f.Controller.Image(), nil }
	f.Operations = map[rpc.Op]rpc.Handler{}
	for op := range operations() {
		f.Operations[op] = func(_ context.Context, _ rpc.Call, rights rpc.Rights) (any, []byte, error) {
			return struct{ May bool }{rights.Check(acl.Delete, acl.Topic("t")) == nil}, nil, nil
		}
	}
	return f
}

func (f *fixture) callOperation(c rpc.Call) (may bool, err error) {
	var result struct{ May bool }
	_, err = c.Do(func(in kmsg.Request) (kmsg.Response, error) { return f.send(in), nil }, &result)
	return result.May, err
}

func visitorNamed(name string) *protocol.Visitor {
	return &protocol.Visitor{Principal: "User:" + name, Host: "127.0.0.1", Listener: testListener}
}

func TestNoOperationWithoutRights(t *testing.T) {
	f := newCallFixture(t)
	for op, row := range operations() {
		for _, v := range []*protocol.Visitor{nil, visitorNamed("admin")} {
			want := kerr.ClusterAuthorizationFailed
			if slices.Contains(groupOperations(), op) && v == nil {
				want = kerr.GroupAuthorizationFailed
			}
			if _, err := f.callOperation(rpc.Call{Op: op, Version: row.highest, For: v}); !errors.Is(err, want) {
				t.Errorf("%s for %v: %v, want a refusal", op, v, err)
			}
		}
	}
	if len(f.log.take("access denied")) == 0 {
		t.Error("the log has no refusal")
	}
}

// groupOperations returns the operations that require a permission on a group.
func groupOperations() []rpc.Op { return []rpc.Op{rpc.GroupHistory, rpc.DescribeQueue} }

func TestGroupOperationsNeedDescribe(t *testing.T) {
	f := newCallFixture(t)
	f.allow(acl.Describe, acl.Cluster())
	f.allow(acl.Describe, acl.Group("mine"))
	for group, want := range map[string]error{"mine": nil, "other": kerr.GroupAuthorizationFailed, strings.Repeat("x", 1<<20): kerr.InvalidGroupID} {
		for _, op := range groupOperations() {
			if _, err := f.callOperation(rpc.New(op, 0, nil, []byte(group))); !errors.Is(err, want) {
				t.Errorf("%s of %.10s: %v, want %v", op, group, err, want)
			}
		}
	}
}

func TestRefusedCalls(t *testing.T) {
	f := newCallFixture(t)
	f.allow(acl.ClusterAction, acl.Cluster())
	for name, c := range map[string]struct {
		call rpc.Call
		want error
	}{
		"unknown operation":    {rpc.Call{Op: rpc.Op(strings.Repeat("x", 1<<16))}, kerr.UnsupportedVersion},
		"later version":        {rpc.Call{Op: rpc.ReadSchemas, Version: 1}, kerr.UnsupportedVersion},
		"too large":            {rpc.Call{Op: rpc.ReadSchemas, Data: make([]byte, 5<<20)}, kerr.InvalidRequest},
		"empty visitor":        {rpc.Call{Op: rpc.WriteSchemas, For: new(protocol.Visitor)}, kerr.InvalidRequest},
		"read for the visitor": {rpc.Call{Op: rpc.ReadSchemas, For: visitorNamed("sender")}, kerr.ClusterAuthorizationFailed},
	} {
		if _, err := f.callOperation(c.call); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	f.InterBrokerListener = "OTHER"
	for _, c := range []rpc.Call{{Op: rpc.ReadSchemas}, {Op: rpc.WriteSchemas}, {Op: rpc.WriteSchemas, For: visitorNamed("sender")}} {
		if _, err := f.callOperation(c); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%s on a listener for clients: %v, want a refusal", c.Op, err)
		}
	}
}

func TestWriteWithoutVisitorHasOnlyTheSendersRights(t *testing.T) {
	f := newCallFixture(t)
	write := rpc.Call{Op: rpc.WriteSchemas}
	if _, err := f.callOperation(write); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("without ClusterAction: %v, want a refusal", err)
	}
	f.allow(acl.ClusterAction, acl.Cluster())
	if may, err := f.callOperation(write); err != nil || may {
		t.Errorf("without an ACL for the topic: allowed: %v, %v", may, err)
	}
	f.allow(acl.Delete, acl.Topic("t"))
	if may, err := f.callOperation(write); err != nil || !may {
		t.Errorf("with an ACL for the topic: allowed: %v, %v", may, err)
	}
}

func TestCallNeedsTheRightsOfBoth(t *testing.T) {
	f := newCallFixture(t)
	f.sender.Principal = "User:weak"
	f.allow(acl.ClusterAction, acl.Cluster())
	f.sender.Principal = "User:strong"
	f.allow(acl.ClusterAction, acl.Cluster())
	f.allow(acl.Delete, acl.Topic("t"))
	for _, c := range []struct {
		sender, visitor string
		want            bool
	}{{"weak", "strong", false}, {"strong", "weak", false}, {"strong", "strong", true}} {
		f.sender.Principal = "User:" + c.sender
		if may, err := f.callOperation(rpc.Call{Op: rpc.WriteSchemas, For: visitorNamed(c.visitor)}); err != nil || may != c.want {
			t.Errorf("%s for %s: allowed: %v, %v", c.sender, c.visitor, may, err)
		}
	}
	if log := strings.Join(f.log.take("access denied"), "\n"); !strings.Contains(log, "User:weak") || strings.Contains(log, "User:strong") {
		t.Errorf("the log must name only the user who lacks the right:\n%s", log)
	}
}
