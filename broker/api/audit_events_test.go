package api

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/internal/adminevents"
	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/logstore/vfs"
	"blumfeld/security/acl"
)

// newAuditLog gives the fixture an empty audit log.
func (f *fixture) newAuditLog() {
	f.AuditLog = audit.Open(audit.Options{
		FS: vfs.NewMem(nil), Dir: "/audit", Bytes: audit.MinBytes, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	f.Cleanup(f.AuditLog.Close)
}

// takeEvents returns the events as text, oldest first, and empties the audit log.
func (f *fixture) takeEvents(q audit.Query) (lines []string) {
	f.Helper()
	page, err := f.AuditLog.Read(f.Context(), q)
	if err != nil {
		f.Fatal(err)
	}
	for _, e := range slices.Backward(page.Events) {
		line := fmt.Sprintf("%s %s:%s %s %s", e.Action, e.ResourceType, e.Resource, e.Result, e.Details())
		lines = append(lines, strings.TrimSpace(line))
	}
	f.AuditLog.Close()
	f.newAuditLog()
	return lines
}

// unauditedAPIs are the APIs that make no administrative change, apart from those named Describe… or List….
var unauditedAPIs = []kmsg.Key{
	// They only read. Metadata and StreamsGroupHeartbeat record the topics that they create.
	kmsg.Fetch, kmsg.Metadata, kmsg.OffsetFetch, kmsg.FindCoordinator, kmsg.ApiVersions, kmsg.OffsetForLeaderEpoch,
	kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.StreamsGroupDescribe,
	// The work of applications.
	kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.Produce, kmsg.InitProducerID, kmsg.AddPartitionsToTxn,
	kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.TxnOffsetCommit, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat,
	kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareAcknowledge,
	kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupTopologyDescriptionUpdate, kmsg.GetTelemetrySubscriptions,
	kmsg.PushTelemetry,
	// The work of brokers.
	kmsg.BrokerHeartbeat, kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState,
	kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary,
}

// TestEveryAPIIsAuditedOrExempt fails for a new API until it has a describer or is listed in unauditedAPIs.
func TestEveryAPIIsAuditedOrExempt(t *testing.T) {
	for _, a := range slices.Concat(Table(), ControllerTable()) {
		key := kmsg.Key(a.Key)
		exempt := slices.Contains(unauditedAPIs, key) ||
			strings.HasPrefix(key.Name(), "Describe") || strings.HasPrefix(key.Name(), "List")
		if audited := adminevents.ForAPI(key) != nil; audited == exempt {
			t.Errorf("%s: audited: %v, exempt: %v", key.Name(), audited, exempt)
		}
	}
}

func TestEveryOperationIsAuditedOrExempt(t *testing.T) {
	readOnly := []rpc.Op{
		rpc.ReadSchemas, rpc.CompareStray, rpc.CheckLog, rpc.ListStrays, rpc.ReadStray, rpc.DescribeTier, rpc.TierPlacement,
		rpc.GroupHistory, rpc.ReportEvidence, rpc.ReportHealth, rpc.ReportClientMetrics, rpc.ReadAudit, rpc.FindMirror,
		rpc.PlanMirror, rpc.ListMirrors, rpc.DescribeMirror, rpc.MirrorNames, rpc.MirrorProgress, rpc.ProbeMirror,
		rpc.DescribeQueue,
	}
	ofBrokers := []rpc.Op{rpc.FlushMarkers, rpc.MirrorOffsets, rpc.ImportSchemas}
	ofRegistry := []rpc.Op{rpc.WriteSchemas} // the registry records the request that it carries

	f := newCallFixture(t)
	f.Policy = &acl.Policy{AllowIfNone: true}
	f.newAuditLog()
	const args = `{"name":"m","confirmed":[{}],"add":[{}],"ids":["1"],"spec":{"from_registry":"https://me:secret@host"}}`
	for op := range operations() {
		if _, err := f.callOperation(rpc.Call{Op: op, Args: []byte(args), Data: []byte("secret")}); err != nil {
			t.Errorf("%s: %v", op, err)
		}
		events := f.takeEvents(audit.Query{ChangesOnly: true})
		exempt := slices.Contains(slices.Concat(readOnly, ofBrokers, ofRegistry), op)
		leaks := op != rpc.DeleteStrays && strings.Contains(fmt.Sprint(events), "secret") // its arguments are only names
		if (len(events) == 0) != exempt || leaks {
			t.Errorf("%s has the events %q", op, events)
		}
	}
}

// forEachAuditedVersion calls test with an empty request of each version of each audited API.
func forEachAuditedVersion(test func(in kmsg.Request)) {
	for _, a := range Table() {
		if adminevents.ForAPI(kmsg.Key(a.Key)) == nil {
			continue
		}
		for version := a.Served; version <= a.Max; version++ {
			in := kmsg.RequestForKey(a.Key)
			in.SetVersion(version)
			test(in)
		}
	}
}

func TestEveryAuditedAPIRecordsARequest(t *testing.T) {
	f := newGroupFixture(t)
	topic := f.topic(hidden, 1)
	f.coordinator()
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:nobody"}
	f.newAuditLog()
	forEachAuditedVersion(func(in kmsg.Request) {
		aim(reflect.ValueOf(in).Elem(), "", topic.ID)
		f.send(in)
		if events := f.takeEvents(audit.Query{Principal: "nobody"}); len(events) == 0 {
			t.Errorf("%s v%d has no event", kmsg.NameForKey(in.Key()), in.GetVersion())
		}
	})
}

// scramble fills a request with a few values that are often duplicated, empty or invalid.
func scramble(random *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if random.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			scramble(random, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "UnknownTags" && name != "Version" {
				scramble(random, v.Field(i))
			}
		}
	case reflect.Slice:
		n := random.IntN(3)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			scramble(random, v.Index(i))
		}
	case reflect.Array:
		v.Index(0).SetUint(random.Uint64N(2))
	case reflect.String:
		v.SetString([]string{"", hidden, "other"}[random.IntN(3)])
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{-1, 0, 1, 2, 4}[random.IntN(5)])
	}
}

// An application must not be able to add to the changes stream, or it could displace its events.
func TestApplicationAddsNoChange(t *testing.T) {
	f := newGroupFixture(t, "delegation.token.secret.key", "key")
	f.topic(hidden, 1)
	f.coordinator()
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:app"}
	f.allow(acl.Read, acl.Group(hidden))
	f.allow(acl.Read, acl.Topic(hidden))
	f.allow(acl.Write, acl.Topic(hidden))
	f.software.resetsOffsets = true
	f.newAuditLog()
	check := func(in kmsg.Request) {
		if events := f.takeEvents(audit.Query{ChangesOnly: true}); len(events) > 0 {
			t.Errorf("%s v%d: %q", kmsg.NameForKey(in.Key()), in.GetVersion(), events[0])
		}
	}

	random := rand.New(rand.NewPCG(1, 1))
	forEachAuditedVersion(func(in kmsg.Request) {
		for range 30 {
			scramble(random, reflect.ValueOf(in).Elem())
			f.send(in)
		}
		check(in)
	})

	token := ask[*kmsg.CreateDelegationTokenResponse](f, new(kmsg.CreateDelegationTokenRequest))
	f.send(&kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: 60_000})
	page, err := f.AuditLog.Read(t.Context(), audit.Query{Resource: token.TokenID, Result: audit.Success})
	if err != nil || len(page.Events) != 2 {
		t.Errorf("got the token's events %+v, %v", page.Events, err)
	}
	check(new(kmsg.RenewDelegationTokenRequest))
}

func TestAuditEvents(t *testing.T) {
	f := newGroupFixture(t)
	f.coordinator()
	f.newAuditLog()
	commit := func(member string) kmsg.Request {
		return &kmsg.OffsetCommitRequest{Version: 8, Group: "g", MemberID: member, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0, Offset: 5}, {Partition: 9}}},
		}}
	}
	create := func(validateOnly bool) kmsg.Request {
		return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, ValidateOnly: validateOnly, Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: "orders", NumPartitions: 2, ReplicationFactor: -1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("1000")}},
		}}}
	}
	for _, step := range []struct {
		request kmsg.Request
		want    []string
	}{
		{create(true), nil},
		{create(false), []string{"create topic:orders success partitions=2 replication_factor=1 retention.ms=1000"}},
		{create(false), []string{
			"create topic:orders failed partitions=2 replication_factor=(default) retention.ms=1000 TOPIC_ALREADY_EXISTS",
		}},
		{
			&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}, {Topic: new("typo")}}},
			[]string{"create topic:typo success automatic=true"},
		},
		{commit("member"), nil},
		{commit(""), []string{
			"alter-offsets group:g success offsets=0:5 topic=orders",
			"alter-offsets group:g failed offsets=9:0 topic=orders UNKNOWN_TOPIC_OR_PARTITION",
		}},
		{
			&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
					{Name: "retention.ms", Op: kmsg.IncrementalAlterConfigOpDelete},
					{Name: "cleanup.policy", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("compact")},
				},
			}}},
			[]string{"alter-configs topic:orders success cleanup.policy=(append) compact retention.ms=(default)"},
		},
		{
			&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeBroker,
				Configs: []kmsg.AlterConfigsRequestResourceConfig{
					{Name: "listener.name.a.plain.sasl.jaas.config", Value: new("secret")},
					{Name: "listener.name.a.max.connections", Value: new("9")},
					{Name: "ssl.key.pasword", Value: new("secret")},
				},
			}}},
			[]string{"replace-configs broker:(default) failed listener.name.a.max.connections=9 " +
				"listener.name.a.plain.sasl.jaas.config=(hidden) ssl.key.pasword=(hidden) INVALID_REQUEST"},
		},
		{
			&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				{Name: "alice", Mechanism: 1, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32)},
			}},
			[]string{"set-password user:alice success iterations=4096 mechanism=SCRAM-SHA-256"},
		},
		{
			&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("alice")}, {Type: "client-id"}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1e7}},
			}}},
			[]string{"alter quota:client-id=(default),user=alice success producer_byte_rate=10000000"},
		},
		{&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, []string{"delete group:g success"}},
		{&kmsg.DeleteTopicsRequest{TimeoutMillis: 60_000, TopicNames: []string{"orders"}}, []string{"delete topic:orders success"}},
	} {
		f.send(step.request)
		got := f.takeEvents(audit.Query{})
		for i := range got {
			got[i], _, _ = strings.Cut(got[i], " topic_id=")
		}
		equal(t, kmsg.NameForKey(step.request.Key()), got, step.want)
	}
}

func TestOffsetResetIsAChangeButACheckpointIsRoutine(t *testing.T) {
	f := newGroupFixture(t)
	id := f.topic("orders", 1).ID
	f.coordinator()
	f.newAuditLog()
	commit := &kmsg.OffsetCommitRequest{Version: 10, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}}},
	}}
	f.send(commit)
	equal(t, "changes by a consumer", f.takeEvents(audit.Query{ChangesOnly: true}), nil)

	f.software.Learn(&kmsg.DescribeGroupsRequest{Groups: []string{"g"}})
	for range 3 { // only the first follows a description
		f.software.Learn(commit)
		f.send(commit)
	}
	const want = "alter-offsets group:g success offsets=0:5 topic=orders topic_id="
	if got := f.takeEvents(audit.Query{ChangesOnly: true}); len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("changes by a tool: %q", got)
	}
}

func TestDisconnectingDoesNotHideAChange(t *testing.T) {
	f := newFixture(t)
	f.topic("orders", 1)
	f.append("orders", 0, 1, 2, 3)
	f.newAuditLog()
	r := f.request(&kmsg.DeleteRecordsRequest{TimeoutMillis: 60_000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}},
	}})
	if reply := f.table.Lookup(r.Key).Handle(t.Context(), f.Deps, r); reply.Wait == nil {
		t.Fatal("the response is not delayed")
	}
	r.Abandon()
	if got := f.takeEvents(audit.Query{ChangesOnly: true}); len(got) != 1 || !strings.Contains(got[0], "before=0:2") {
		t.Errorf("got %q", got)
	}
}

func TestChangeWithoutADefiniteResponseIsRecorded(t *testing.T) {
	f := newFixture(t)
	f.newAuditLog()
	create := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "orders", NumPartitions: 1, ReplicationFactor: 1},
	}}
	f.send(create)
	equal(t, "changes by a request without a timeout", f.takeEvents(audit.Query{ChangesOnly: true}), nil)

	create.TimeoutMillis = 60_000
	gaveUp := func(context.Context) Reply {
		return respond(ErrorResponse(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}, kerr.NotCoordinator.Code))
	}
	for _, c := range []struct {
		request kmsg.Request
		reply   Reply
		want    string
	}{
		{create, Reply{Hangup: errResponseTooLarge}, "create topic:orders unknown"},
		{new(kmsg.DeleteGroupsRequest), Reply{Wait: gaveUp}, "delete group:g unknown"},
	} {
		r := f.request(c.request)
		audited(r.Key, func(context.Context, *Deps, *Request) Reply { return c.reply })(t.Context(), f.Deps, r)
		r.Abandon()
		if got := f.takeEvents(audit.Query{ChangesOnly: true}); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
