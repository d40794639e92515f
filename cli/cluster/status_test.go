package cluster

import (
	"strings"
	"testing"
	"time"

	"blumfeld/admin"
	"blumfeld/cli/terminal"
	"blumfeld/internal/status"
)

func TestStatusOfALargeClusterFitsOnOneScreen(t *testing.T) {
	h := &admin.Health{Layout: &admin.Layout{Topics: []*admin.Topic{{Name: "orders"}}}, Quorum: &admin.Quorum{Leader: 1, Voters: []admin.Voter{{ID: 1}}}}
	for id := int32(1); id <= 100; id++ {
		h.Nodes = append(h.Nodes, &admin.Node{Broker: admin.Broker{ID: id}, State: admin.Up})
	}
	h.Nodes[49].State = admin.Down
	for n := int32(1); n <= 10_000; n++ {
		h.Topics[0].Partitions = append(h.Topics[0].Partitions, &admin.Partition{Topic: "orders", ID: n, Leader: -1, Replicas: []int32{50}})
	}
	var out strings.Builder
	err := newStatus(status.Facts{Health: h}, time.Time{}).print(terminal.New(nil, &out, nil))
	if text := out.String(); err != nil || strings.Count(text, "\n") > 24 || !strings.Contains(text, "broker 50") || !strings.Contains(text, "orders-5 and 9995 more") {
		t.Errorf("%v:\n%s", err, text)
	}
}
