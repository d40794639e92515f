package console

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"blumfeld/schema/registry"
)

// needRegistry is the rule for pages that change the schema registry. The registry checks the permissions itself.
func needRegistry(v *visit) error {
	if v.console.Registry == nil {
		return problem{http.StatusConflict,
			"The schema registry is disabled on this broker. Change the subject in the registry that manages it."}
	}
	return nil
}

// callRegistry sends a request to the registry's REST API as the visitor, so a change is authorized, forwarded to the
// leader and audited like any client's. It decodes the response into out, unless out is nil. If the registry rejects
// the request, the error is a problem with the registry's status and message.
func (v *visit) callRegistry(ctx context.Context, method, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, method, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")

	var response registryResponse
	v.console.Registry.ServeHTTP(&response, request)
	if response.status == 0 { // the registry does not respond to a canceled request
		return fmt.Errorf("the schema registry did not respond: %w", context.Cause(ctx))
	}
	if response.status >= http.StatusBadRequest {
		var rejection registry.Error
		if err := json.Unmarshal(response.Bytes(), &rejection); err != nil {
			return err
		}
		return problem{response.status, rejection.Message}
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(response.Bytes(), out)
}

// registryResponse records a response, without its headers.
type registryResponse struct {
	bytes.Buffer
	status int
}

func (r *registryResponse) Header() http.Header    { return http.Header{} }
func (r *registryResponse) WriteHeader(status int) { r.status = status }
