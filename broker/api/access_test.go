package api

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/security/acl"
)

const hidden = "hidden-name"

// aim fills a request so that it names the topic, the group and the transactional id `hidden`, with values that are valid where possible.
func aim(v reflect.Value, name string, id [16]byte) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		aim(v.Elem(), name, id)
	case reflect.Struct:
		for at := range v.NumField() {
			if field := v.Type().Field(at).Name; field != "UnknownTags" && field != "Version" && field != "Cursor" {
				aim(v.Field(at), field, id)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		aim(v.Index(0), name, id)
	case reflect.Array:
		v.Set(reflect.ValueOf(id))
	case reflect.String:
		v.SetString(hidden)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(map[string]int64{"Acks": 1, "TimeoutMillis": 1000, "ResourceType": 2, "ResponsePartitionLimit": 10}[name])
	}
}

// TestNoRights sends every API in every version as a user without rights.
func TestNoRights(t *testing.T) {
	f := newGroupFixture(t)
	topic := f.topic(hidden, 1)
	f.coordinator()
	f.commit(hidden, offset{topic: hidden})
	f.producer(hidden)
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:nobody"}
	before, _ := f.majority.Sync(t.Context())

	open := []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.DescribeCluster, kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry}
	own := []kmsg.Key{kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken} // a user's own tokens need no ACL
	lists := []kmsg.Key{kmsg.ListGroups, kmsg.ListTransactions}                                                                        // they leave out what the user may not see
	refusals := []*kerr.Error{
		kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.DelegationTokenAuthorizationFailed,
	}
	for table, apis := range [][]API{Table(), ControllerTable()} {
		f.table = NewIndex(apis)
		for _, a := range apis {
			key := kmsg.Key(a.Key)
			for version := a.Served; version <= a.Max; version++ {
				in := key.Request()
				if !slices.Contains(lists, key) {
					aim(reflect.ValueOf(in).Elem(), "", topic.ID)
				}
				in.SetVersion(version)
				out := f.send(in)
				refused := slices.ContainsFunc(refusals, func(e *kerr.Error) bool { return countCodes(reflect.ValueOf(out).Elem(), e.Code) > 0 })
				switch {
				case slices.Contains(open, key) && (table == 0 || key != kmsg.DescribeCluster):
				case slices.Contains(own, key) && (key != kmsg.CreateDelegationToken || version < 3): // version 3 names another owner
				case slices.Contains(lists, key), key == kmsg.DescribeLogDirs && version < 3: // these versions have no place for the error
					if bytes.Contains(out.AppendTo(nil), []byte(hidden)) {
						t.Errorf("%s v%d shows %+v", key.Name(), version, out)
					}
				case (key == kmsg.DeleteTopics || key == kmsg.Metadata) && countCodes(reflect.ValueOf(out).Elem(), kerr.InvalidRequest.Code) > 0: // a name and an id
				case !refused:
					t.Errorf("%s v%d is not refused: %+v", key.Name(), version, out)
				}
			}
		}
	}
	if after, _ := f.majority.Sync(t.Context()); after != before {
		t.Errorf("the store has changed: revision %d, before %d", after, before)
	}
	if len(f.log.take("access denied")) == 0 {
		t.Error("the log has no refusal")
	}
}

func (f *fixture) allow(op acl.Operation, r acl.Resource) {
	f.Helper()
	errs, rev := f.Controller.CreateACLs(f.Context(), []acl.Binding{
		{Resource: r, Pattern: acl.Literal, Principal: f.sender.Principal, Host: acl.Wildcard, Operation: op, Permission: acl.Allow},
	})
	if _, err := f.Controller.WaitRevision(f.Context(), rev); err != nil || errs[0] != nil {
		f.Fatal(errs, err)
	}
}

// The right on a group gives no right on topics.
func TestRightOnGroupOnly(t *testing.T) {
	f := newGroupFixture(t)
	topic := f.topic(hidden, 1)
	f.coordinator()
	f.commit(hidden, offset{topic: hidden})
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:reader"}
	f.allow(acl.All, acl.Group(hidden))
	f.allow(acl.All, acl.TransactionalID(hidden))
	for _, key := range []kmsg.Key{
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.TxnOffsetCommit, kmsg.OffsetDelete, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat,
		kmsg.DescribeShareGroupOffsets,
	} {
		a := f.table.Lookup(key.Int16())
		for version := a.Served; version <= a.Max; version++ {
			in := key.Request()
			aim(reflect.ValueOf(in).Elem(), "", topic.ID)
			in.SetVersion(version)
			if out := f.send(in); countCodes(reflect.ValueOf(out).Elem(), kerr.TopicAuthorizationFailed.Code) == 0 {
				t.Errorf("%s v%d is not refused: %+v", key.Name(), version, out)
			}
		}
	}
	if got := f.allOffsetsOf(hidden); len(got) > 0 {
		t.Errorf("the user sees the offsets %q", got)
	}
}

func TestMetadataShowsOnlyAllowedTopics(t *testing.T) {
	f := newFixture(t)
	f.topic(hidden, 1)
	f.topic("orders", 1)
	f.Policy, f.sender = new(acl.Policy), Identity{Principal: "User:writer"}
	f.allow(acl.Write, acl.Topic("orders"))
	f.allow(acl.Write, acl.Topic("new"))
	all := ask[*kmsg.MetadataResponse](f, &kmsg.MetadataRequest{Version: 12, IncludeTopicAuthorizedOperations: true})
	if len(all.Topics) != 1 || *all.Topics[0].Topic != "orders" || all.Topics[0].AuthorizedOperations != 1<<acl.Write|1<<acl.Describe {
		t.Errorf("the user sees %+v", all.Topics)
	}
	create := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	if got := ask[*kmsg.MetadataResponse](f, create).Topics[0].ErrorCode; got != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("without the right to create: error %d", got)
	}
	f.allow(acl.Create, acl.Cluster())
	if got := ask[*kmsg.MetadataResponse](f, create).Topics[0].ErrorCode; got != 0 {
		t.Errorf("with the right to create: error %d", got)
	}
}

func TestCreateDescribeDeleteACLs(t *testing.T) {
	f := newFixture(t)
	f.Policy, f.sender = &acl.Policy{SuperUsers: []string{"User:admin"}}, Identity{Principal: "User:admin"}
	good := kmsg.CreateACLsRequestCreation{
		ResourceType: acl.TopicType, ResourceName: "ord", ResourcePatternType: acl.Prefixed, Principal: "User:a", Host: "*", Operation: acl.Read, PermissionType: acl.Allow,
	}
	bad := good
	bad.Principal = "a"
	created := ask[*kmsg.CreateACLsResponse](f, &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{good, bad, good}})
	if r := created.Results; r[0].ErrorCode != 0 || r[1].ErrorCode != kerr.InvalidRequest.Code || r[2].ErrorCode != 0 {
		t.Errorf("CreateAcls: %+v", r)
	}
	describe := &kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: acl.TopicType, ResourceName: new("orders"), ResourcePatternType: kmsg.ACLResourcePatternTypeMatch,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	if got := ask[*kmsg.DescribeACLsResponse](f, describe).Resources; len(got) != 1 || len(got[0].ACLs) != 1 {
		t.Errorf("DescribeAcls: %+v", got)
	}

	// A damaged ACL locks users out, and an administrator can delete it.
	rev, _, err := f.majority.Txn(f.Context(), nil, []store.Op{store.Put(metadata.ACLKey("x"), []byte{1})})
	if _, waitErr := f.Controller.WaitRevision(f.Context(), rev); err != nil || waitErr != nil {
		t.Fatal(err, waitErr)
	}
	if a := f.AccessOf(Identity{Principal: "User:a"}, "::1"); a.May(acl.Read, acl.Topic("orders")) {
		t.Error("the user may read in spite of a damaged ACL")
	}
	filter := kmsg.DeleteACLsRequestFilter{ResourceType: acl.TopicType, ResourcePatternType: acl.Literal, Operation: acl.All, PermissionType: acl.Deny}
	deleted := ask[*kmsg.DeleteACLsResponse](f, &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{filter}})
	if a := f.AccessOf(Identity{Principal: "User:a"}, "::1"); len(deleted.Results[0].MatchingACLs) != 1 || !a.May(acl.Read, acl.Topic("orders")) {
		t.Errorf("DeleteAcls: %+v", deleted.Results)
	}
}
