package broker

import (
	"context"

	"blumfeld/broker/api"
	"blumfeld/broker/internal/queuereport"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/kafka/rpc"
)

// serveGroupReports registers the extension RPCs that return a group's history and the status of its queues.
func serveGroupReports(deps *api.Deps) {
	deps.Operations[rpc.GroupHistory] = func(_ context.Context, c rpc.Call, _ rpc.Rights) (any, []byte, error) {
		group := string(c.Data)
		h, err := deps.Groups.History(group)
		if err != nil {
			return nil, nil, err
		}
		return grouphistory.Report{History: h, Queue: deps.Shares.Config(group).Queue}, nil, nil
	}
	queues := queuereport.Reporter{QueuesOf: deps.Shares.QueuesOf, Set: deps.Partitions}
	deps.Operations[rpc.DescribeQueue] = queues.Serve
}
