package pod

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"blumfeld/cli/call"
)

var (
	errDenied   = errors.New("permission denied")
	errNotFound = errors.New("not found")
)

// maxResponse exceeds the size limit of a Kubernetes object.
const maxResponse = 4 << 20

// apiServer is a client of the Kubernetes API. Three requests do not justify the size of client-go.
type apiServer struct {
	address     string
	credentials string // directory with the files token and ca.crt
	call        *call.Call
}

func newAPIServer(c *call.Call, credentials string) apiServer {
	address := net.JoinHostPort(c.Getenv("KUBERNETES_SERVICE_HOST"), c.Getenv("KUBERNETES_SERVICE_PORT"))
	return apiServer{address: address, credentials: credentials, call: c}
}

// request sends patch, if any, as a JSON merge patch, and decodes the response into out.
func (a apiServer) request(ctx context.Context, method, path string, patch []byte, out any) error {
	token, err := os.ReadFile(filepath.Join(a.credentials, "token"))
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(filepath.Join(a.credentials, "ca.crt"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)

	request, err := http.NewRequestWithContext(ctx, method, "https://"+a.address+path, bytes.NewReader(patch))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	if patch != nil {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := newHTTPClient(a.call, &tls.Config{RootCAs: roots}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	switch response.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(out)
	case http.StatusUnauthorized, http.StatusForbidden:
		return fmt.Errorf("%s %s: %w", method, path, errDenied)
	case http.StatusNotFound:
		return fmt.Errorf("%s %s: %w", method, path, errNotFound)
	}
	return fmt.Errorf("%s %s: %s", method, path, response.Status)
}

// newHTTPClient returns a client that ignores proxy variables and keeps no connections.
func newHTTPClient(c *call.Call, settings *tls.Config) *http.Client {
	return &http.Client{
		Timeout:   requestTimeout,
		Transport: &http.Transport{DialContext: c.Dial, TLSClientConfig: settings, DisableKeepAlives: true},
	}
}
