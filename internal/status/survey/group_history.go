package survey

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue/queuestatus"
)

// GroupHistory asks the coordinator of a group for its history and its queue settings. The history is nil without an
// error if this broker keeps none.
func GroupHistory(
	ctx context.Context, a *admin.Client, g *admin.Group,
) (*grouphistory.History, queuestatus.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	send := func(in kmsg.Request) (kmsg.Response, error) {
		return admin.Ask[kmsg.Response](ctx, a, g.Coordinator, in)
	}
	var r grouphistory.Report
	switch _, err := rpc.New(rpc.GroupHistory, 0, nil, []byte(g.Name)).Do(send, &r); {
	case lacksOperation(err):
		return nil, queuestatus.Config{}, nil
	case err != nil:
		return nil, queuestatus.Config{}, fmt.Errorf("cannot fetch the group history and queue settings: %w", err)
	}
	return &r.History, r.Queue, nil
}
