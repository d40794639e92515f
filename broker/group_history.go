package broker

import (
	"context"

	"blumfeld/broker/api"
	"blumfeld/internal/private"
	"blumfeld/security/acl"
)

// serveHistories lets those who may describe a group read its history.
func serveHistories(deps *api.Deps) {
	deps.Operations[private.GroupHistory] = func(_ context.Context, c private.Call, rights private.Rights) (any, []byte, error) {
		id := string(c.Data)
		if err := rights.Check(acl.Describe, acl.Group(id)); err != nil {
			return nil, nil, err
		}
		h, err := deps.Groups.History(id)
		return h, nil, err
	}
}
