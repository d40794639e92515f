package pod

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"

	"blumfeld/cli/call"
)

// FillSecret gives random values to those keys of a Secret that have none. credentials is as in Settings.
func FillSecret(ctx context.Context, c *call.Call, credentials, namespace, name string, keys []string) error {
	var secret struct {
		Metadata struct {
			ResourceVersion string `json:"resourceVersion"`
		} `json:"metadata"`
		Data map[string][]byte `json:"data"`
	}
	api := newAPIServer(c, credentials)
	path := fmt.Sprintf("/api/v1/namespaces/%s/secrets/%s", namespace, name)
	if err := api.request(ctx, http.MethodGet, path, nil, &secret); err != nil {
		return err
	}

	missing := make(map[string][]byte)
	for _, key := range keys {
		if len(secret.Data[key]) == 0 {
			missing[key] = []byte(rand.Text() + rand.Text()) // one is shorter than a join secret must be
		}
	}
	if len(missing) == 0 {
		return nil
	}

	// With the resource version, the patch fails instead of overwriting a concurrent change.
	secret.Data = missing
	patch, err := json.Marshal(secret)
	if err != nil {
		return err
	}
	return api.request(ctx, http.MethodPatch, path, patch, &secret)
}
