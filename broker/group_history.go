package broker

import (
	"context"

	"blumfeld/broker/api"
	"blumfeld/internal/private"
)

// serveHistories answers the call for the history of a group.
func serveHistories(deps *api.Deps) {
	deps.Operations[private.GroupHistory] = func(_ context.Context, c private.Call, _ private.Rights) (any, []byte, error) {
		h, err := deps.Groups.History(string(c.Data))
		return h, nil, err
	}
}
