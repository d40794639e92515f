package api

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/security/acl"
)

// These tests are about rights that meet state: sessions, subscriptions and the level of the metadata.

func (f *fixture) revoke(r acl.Resource) {
	f.Helper()
	_, rev, err := f.Controller.DeleteACLs(f.Context(), []acl.Filter{
		{Type: r.Type, Name: &r.Name, Pattern: acl.Literal, Operation: kmsg.ACLOperationAny, Permission: acl.Allow},
	})
	if _, waitErr := f.Controller.WaitRevision(f.Context(), rev); err != nil || waitErr != nil {
		f.Fatal(err, waitErr)
	}
}

func TestFetchSessionGrantsNothing(t *testing.T) {
	f := newFixture(t)
	f.topic(hidden, 1)
	f.append(hidden, 0, 1)
	owner := Identity{Principal: "User:owner"}
	f.Policy, f.sender = new(acl.Policy), owner
	f.allow(acl.Read, acl.Topic(hidden))
	id := ask[*kmsg.FetchResponse](f, sessionRequest(0, initialEpoch, hidden, 1)).SessionID
	next := sessionRequest(id, 1, hidden, 0)
	next.Topics = nil

	f.sender = Identity{Principal: "User:other"}
	got := ask[*kmsg.FetchResponse](f, next)
	equal(t, "another user continues the session", fmt.Sprint(got.ErrorCode, got.Topics), fmt.Sprint(kerr.FetchSessionIDNotFound.Code, " []"))
	f.send(sessionRequest(id, finalEpoch, hidden, 0)) // does not end it

	f.sender = owner
	atEnd := sessionRequest(id, 1, hidden, 1)
	atEnd.Topics[0].Partitions[0].FetchOffset = 1
	equal(t, "topics in the response at the log end", len(ask[*kmsg.FetchResponse](f, atEnd).Topics), 0) // so the partition rests
	next.SessionEpoch++
	f.revoke(acl.Topic(hidden))
	if got = ask[*kmsg.FetchResponse](f, next); len(got.Topics) != 1 || got.Topics[0].Partitions[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("the owner continues the session without the right: %+v", got)
	}
}

func TestShareSessionGrantsNothing(t *testing.T) {
	f := newShareFixture(t)
	topic := f.topic(hidden, 1)
	f.append(hidden, 0, 1)
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:reader"}
	f.allow(acl.Read, acl.Group("g"))
	f.allow(acl.Read, acl.Topic(hidden))
	m := f.member("g", "m")
	equal(t, "with the right", short(m.fetch(topic.ID, 0)), "0: 0-0 x1 (1 records)")
	f.revoke(acl.Topic(hidden))
	f.append(hidden, 0, 2)
	equal(t, "without the right", short(ask[*kmsg.ShareFetchResponse](f.fixture, m.request())), "0: e29")
}

func TestRegularExpressionNeedsDescribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newGroupFixture(t)
		f.topic("a-open", 1)
		f.topic("a-closed", 1)
		f.coordinator()
		f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:reader"}
		f.allow(acl.Read, acl.Group("g"))
		f.allow(acl.Describe, acl.Topic("a-open"))
		beat := consumerBeat(1, "g", "m")
		beat.SubscribedTopicNames, beat.SubscribedTopicRegex = nil, new("a-.*")
		assigned := func() string {
			var names []string
			for _, topic := range ask[*kmsg.ConsumerGroupHeartbeatResponse](f, beat).Assignment.Topics {
				known, _ := f.Controller.Image().TopicByID(topic.TopicID)
				names = append(names, known.Name)
			}
			slices.Sort(names)
			return fmt.Sprint(names)
		}
		equal(t, "with the first answer", assigned(), "[]")
		equal(t, "at first", assigned(), "[a-open]")
		f.allow(acl.Describe, acl.Topic("a-closed"))
		wait.Pass(5 * time.Second)
		equal(t, "with a further right", assigned(), "[a-closed a-open]")
		f.revoke(acl.Topic("a-open"))
		wait.Pass(5 * time.Second)
		equal(t, "without the first right", assigned(), "[a-closed]")

		// The group keeps the topic, because another member subscribes to its name.
		reader := f.sender
		f.sender = Identity{Principal: "User:node", Node: true}
		other := consumerBeat(1, "g", "other")
		other.SubscribedTopicNames = []string{"a-closed"}
		equal(t, "error of the other member", ask[*kmsg.ConsumerGroupHeartbeatResponse](f, other).ErrorCode, 0)
		f.sender = reader
		wait.Pass(5 * time.Second)
		assigned()
		epoch := f.Groups.DescribeConsumers("g").Epoch
		f.revoke(acl.Topic("a-closed"))
		wait.Pass(5 * time.Second)
		assigned()
		equal(t, "a new epoch has begun", f.Groups.DescribeConsumers("g").Epoch > epoch, true)
	})
}

// While a node runs an older program, no ACL can be created, and only nodes and super users get in.
func TestAccessBelowFormat4(t *testing.T) {
	f := newFixture(t)
	old := store.NewMem()
	if _, _, err := old.Txn(t.Context(), nil, []store.Op{store.Put("meta/format", []byte("3")), store.Put("meta/cluster-id", []byte("AAAAAAAAAAAAAAAAAAAAAA"))}); err != nil {
		t.Fatal(err)
	}
	mixed := controller.New(old, controller.Options{NodeID: 1, Logger: f.Logger, Cluster: &controller.ClusterOptions{Voters: []metadata.Voter{{NodeID: 1}, {NodeID: 2}}}})
	if err := mixed.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer mixed.Close()
	d := &Deps{Controller: mixed, Policy: &acl.Policy{SuperUsers: []string{"User:admin"}}}
	errs, _ := mixed.CreateACLs(t.Context(), []acl.Binding{
		{Resource: acl.Topic("t"), Pattern: acl.Literal, Principal: "User:a", Host: acl.Wildcard, Operation: acl.All, Permission: acl.Allow},
	})
	equal(t, "error of CreateAcls", code(errs[0]), kerr.UnsupportedVersion.Code)
	for who, want := range map[Identity]bool{
		{Principal: "User:admin"}: true, {Principal: "User:node", Node: true}: true, {Principal: acl.Anonymous}: false, {Principal: "User:a"}: false,
	} {
		a := d.AccessOf(who, "::1")
		equal(t, who.Principal+" reads", a.May(acl.Read, acl.Topic("t")), want)
		equal(t, who.Principal+" replicates", a.May(acl.ClusterAction, acl.Cluster()), want)
	}
}
