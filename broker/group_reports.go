package broker

import (
	"context"

	"blumfeld/broker/api"
	"blumfeld/broker/internal/queuereport"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/security/acl"
)

// serveGroupReports registers the extension RPCs that return a group's history and the status of its queues.
func serveGroupReports(deps *api.Deps) {
	rulesOf := func(group string) queue.Rules { return deps.Shares.Config(group).Queue }
	deps.Operations[rpc.GroupHistory] = func(_ context.Context, c rpc.Call, rights rpc.Rights) (any, []byte, error) {
		group := string(c.Data)
		h, err := deps.Groups.History(group)
		if err != nil {
			return nil, nil, err
		}
		settings := queuestatus.NewConfig(rulesOf(group), rights.May(acl.DescribeConfigs, acl.Group(group)))
		return grouphistory.Report{History: h, Queue: settings}, nil, nil
	}
	queues := queuereport.Reporter{QueuesOf: deps.Shares.QueuesOf, RulesOf: rulesOf, Set: deps.Partitions}
	deps.Operations[rpc.DescribeQueue] = queues.Serve
}
