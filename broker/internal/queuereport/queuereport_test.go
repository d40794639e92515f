package queuereport

import (
	"testing"

	"blumfeld/broker/replica"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/security/acl"
)

// describer has only Describe permission, on one topic.
type describer struct {
	rpc.Rights
	topic string
}

func (d describer) May(op acl.Operation, r acl.Resource) bool {
	return op == acl.Describe && r == acl.Topic(d.topic)
}

// The commands drop hidden topics by themselves, so their tests cannot detect a missing filter here.
func TestReportHasOnlyDescribableTopics(t *testing.T) {
	blockers := []queue.Blocker{{Offset: 3, Blocked: 1}}
	r := Reporter{QueuesOf: func(group string) []queue.Status {
		return []queue.Status{
			{Group: group, Topic: "hidden", Blockers: blockers}, {Group: group, Topic: "visible", Blockers: blockers},
		}
	}}
	r.Set = new(replica.Set)
	r.RulesOf = func(string) queue.Rules { return queue.Rules{Ordered: true} }
	result, _, err := r.Serve(t.Context(), rpc.New(rpc.DescribeQueue, 0, nil, []byte("g")), describer{topic: "visible"})
	if err != nil {
		t.Fatal(err)
	}
	got := result.(queuestatus.Report)
	if len(got.Partitions) != 1 || got.Partitions[0].Topic != "visible" || got.Partitions[0].Group != "g" {
		t.Errorf("partitions: %+v", got.Partitions)
	}
	if len(got.Blockers) != 1 || got.Blockers[0].Topic != "visible" || got.Blockers[0].Key != nil {
		t.Errorf("blockers: %+v", got.Blockers)
	}
}
