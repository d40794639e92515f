package schemas

import (
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/registryclient"
)

// client talks to the registry of the brokers, or to that of --registry.
type client struct {
	*sr.Client
	call    *call.Call
	foreign bool // it comes from --registry
}

// newClient connects at the first request.
func newClient(c *call.Call, urls string) (*client, error) {
	api, err := registryclient.New(c, urls)
	if err != nil {
		return nil, err
	}
	return &client{api, c, urls != ""}, nil
}

func (r *client) explain(err error) error { return registryclient.Explain(err, r.foreign) }
