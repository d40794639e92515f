package api

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/security/acl"
)

// withBothPolicies runs a test with and without allow.everyone.if.no.acl.found.
func withBothPolicies(t *testing.T, test func(t *testing.T, open bool)) {
	for _, open := range []bool{false, true} {
		t.Run(fmt.Sprint("open=", open), func(t *testing.T) { test(t, open) })
	}
}

// mayConfigure replaces a configuration with pairs of the form key=value, and reports whether the sender has the rights for that.
func (f *fixture) mayConfigure(kind metadata.ResourceType, name string, validateOnly bool, pairs ...string) bool {
	r := kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(kind), ResourceName: name}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		r.Configs = append(r.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	out := ask[*kmsg.AlterConfigsResponse](f, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{r}, ValidateOnly: validateOnly})
	return !isDenial(out.Resources[0].ErrorCode)
}

func isDenial(code int16) bool {
	return code == kerr.TopicAuthorizationFailed.Code || code == kerr.GroupAuthorizationFailed.Code || code == kerr.ClusterAuthorizationFailed.Code
}

func TestMatrixOfProperties(t *testing.T) {
	rules, err := os.ReadFile("testdata/property-rights")
	if err != nil {
		t.Fatal(err)
	}
	further := map[string]acl.Binding{
		"-":                    {Operation: acl.Describe, Resource: acl.Cluster()},
		"Alter:cluster":        {Operation: acl.Alter, Resource: acl.Cluster()},
		"AlterConfigs:cluster": {Operation: acl.AlterConfigs, Resource: acl.Cluster()},
		"Write:value":          {Operation: acl.Write, Resource: acl.Topic("true")},
		"Read:topics":          {Operation: acl.Read, Resource: acl.Topic(acl.Wildcard)},
	}
	withBothPolicies(t, func(t *testing.T, open bool) {
		for kind, name := range map[metadata.ResourceType]string{
			metadata.ResourceBroker: "", metadata.ResourceTopic: metadata.SchemasTopic, metadata.ResourceGroup: "g", metadata.ResourceClientMetrics: "m",
		} {
			f := newFixture(t)
			f.Policy = &acl.Policy{AllowIfNone: open}
			check := func(user string, want func(needs string) bool) {
				f.sender.Principal = "User:" + user
				for line := range strings.Lines(string(rules)) {
					row := strings.Fields(line)
					if row[0] != resourceTypeName(kind) {
						continue
					}
					out := ask[*kmsg.IncrementalAlterConfigsResponse](f, &kmsg.IncrementalAlterConfigsRequest{
						ValidateOnly: true, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
							ResourceType: kmsg.ConfigResourceType(kind), ResourceName: name,
							Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: row[1], Value: new("true")}},
						}},
					})
					if may := want(row[2]); isDenial(out.Resources[0].ErrorCode) == may || f.mayConfigure(kind, name, true, row[1]+"=true") != may {
						t.Errorf("%v as %s: want allowed: %v", row, user, may)
					}
				}
			}
			check("nobody", func(string) bool { return open })
			for right, b := range further {
				f.sender.Principal = "User:" + right
				f.allow(acl.AlterConfigs, configResource(kmsg.ConfigResourceType(kind), name))
				f.allow(b.Operation, b.Resource)
			}
			check("nobody", func(string) bool { return false })
			for right := range further {
				check(right, func(needs string) bool { return needs == "-" || needs == right })
			}
		}
	})
}

func TestOnlyAChangeNeedsTheFurtherRight(t *testing.T) {
	const off = "blumfeld.balance.enable=false"
	f := newFixture(t)
	f.mayConfigure(metadata.ResourceBroker, "", false, off, "min.insync.replicas=1") // the second key cannot be removed
	f.Policy, f.sender.Principal = new(acl.Policy), "User:tuner"
	f.allow(acl.AlterConfigs, acl.Cluster())
	equal(t, "keeping the key", f.mayConfigure(metadata.ResourceBroker, "", false, off, "max.connections=9"), true)
	equal(t, "leaving it out", f.mayConfigure(metadata.ResourceBroker, "", false, "max.connections=9"), false)
}

func TestRightsForDeadLetters(t *testing.T) {
	const to, copies = "errors.deadletterqueue.topic.name=", "errors.deadletterqueue.copy.record.enable= TRUE"
	withBothPolicies(t, func(t *testing.T, open bool) {
		f := newFixture(t, "errors.deadletterqueue.auto.create.topics.enable", "true")
		f.topic("dlq.mine", 1)
		may := func(pairs ...string) bool { return f.mayConfigure(metadata.ResourceGroup, "g", false, pairs...) }
		may(to+"dlq.theirs", copies)
		f.Policy, f.sender.Principal = &acl.Policy{AllowIfNone: open}, "User:other"
		f.allow(acl.Read, acl.Topic("future"))
		f.allow(acl.Create, acl.Cluster())
		f.sender.Principal = "User:me"
		f.allow(acl.AlterConfigs, acl.Group("g"))
		f.allow(acl.All, acl.Topic("dlq.mine"))
		f.allow(acl.Read, acl.Topic("dlq.new"))
		f.allow(acl.Write, acl.Topic("dlq.new"))
		equal(t, "redirecting the copies", may(to+"dlq.mine", copies), false)
		equal(t, "ending the copies", may(to+"dlq.theirs"), true)
		equal(t, "creating a topic", may(to+"dlq.new"), false)
		equal(t, "letters without copies", may(to+"dlq.mine"), true)
		f.allow(acl.Read, acl.Topic(acl.Wildcard))
		equal(t, "copies for a reader of all topics", may(to+"dlq.mine", copies), true)
	})
}

func TestMatrixOfOperations(t *testing.T) {
	describers, nodes := []acl.Operation{acl.Describe, acl.Alter}, []acl.Operation{acl.ClusterAction}
	suffice := map[rpc.Op][]acl.Operation{ // on the cluster
		rpc.ReadSchemas: nodes, rpc.WriteSchemas: nodes, rpc.CompareStray: nodes, rpc.CheckLog: nodes, rpc.FlushMarkers: nodes,
		rpc.PlanMirror: {acl.Alter}, rpc.CreateMirror: {acl.Alter}, rpc.ChangeMirror: {acl.Alter},
		rpc.ResyncMirror: {acl.Alter}, rpc.PromoteMirror: {acl.Alter}, rpc.DeleteMirror: {acl.Alter},
		rpc.ListMirrors: describers, rpc.DescribeMirror: describers, rpc.MirrorProgress: nodes, rpc.MirrorOffsets: nodes, rpc.ProbeMirror: nodes,
		rpc.MirrorFence: {acl.Alter}, rpc.MirrorACLs: {acl.Alter}, rpc.MirrorNames: nodes, rpc.ImportSchemas: nodes,
		rpc.TierPlacement: describers,
		rpc.DescribeTier:  describers, rpc.FindMirror: describers, rpc.ReadStray: describers, rpc.ReportClientMetrics: describers,
		rpc.ListStrays: describers, rpc.ReportEvidence: describers, rpc.ReportHealth: describers, rpc.DeleteStrays: {acl.Alter},
		rpc.ReadAudit: {acl.Alter},
	}
	withBothPolicies(t, func(t *testing.T, open bool) {
		f := newCallFixture(t)
		f.Policy.AllowIfNone = open
		check := func(want func(rpc.Op) bool) {
			for op, row := range operations() {
				if slices.Contains(groupOperations(), op) {
					continue // its right is on the group: see TestGroupOperationsNeedDescribe
				}
				if suffice[op] == nil {
					t.Fatalf("the matrix lacks the operation %s", op)
				}
				call := rpc.Call{Op: op, Version: row.highest}
				if op == rpc.WriteSchemas {
					call.For = visitorNamed("visitor")
				} else if op == rpc.MirrorACLs {
					call.Args = []byte(`{"ids":["a"]}`)
				}
				if _, err := f.callOperation(call); want(op) && err != nil || !want(op) && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
					t.Errorf("%s as %s: %v, want allowed: %v", op, f.sender.Principal, err, want(op))
				}
			}
		}
		check(func(rpc.Op) bool { return open })
		for _, right := range acl.Operations(acl.ClusterType) {
			f.sender.Principal = "User:" + right.String()
			f.allow(right, acl.Cluster())
			check(func(op rpc.Op) bool {
				return slices.Contains(suffice[op], right) || open && (op == rpc.ReportEvidence || op == rpc.ReportClientMetrics || op == rpc.FindMirror || op == rpc.ReadStray) // for these, an open topic is enough
			})
		}
	})
}
