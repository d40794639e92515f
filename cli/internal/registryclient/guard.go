package registryclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/cli/call"
	"blumfeld/internal/lib/backoff"
)

const (
	// maxResponse has room for a list of 100,000 schemas.
	maxResponse = 256 << 20
	// maxAttempts is how often a read goes to one broker whose connections break.
	maxAttempts = 4
)

// ErrAbsent means that the brokers speak Kafka's protocol, but not that of a registry.
var ErrAbsent = errors.New("the broker has no schema registry: it is Apache Kafka or an older Blumfeld version, or its registry is disabled")

// notEntered is an error before a request was sent.
type notEntered struct{ error }

func (e notEntered) Unwrap() error { return e.error }

// bounded limits the size of responses.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponse)
	}
	return response, err
}

// guard tells brokers without a registry from brokers that fail. It takes one request at a time.
type guard struct {
	*http.Transport
	call     *call.Call
	absent   bool // a seed has no registry
	expected bool // a seed has one, or may have one
}

func (g *guard) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := g.send(r)
	if _, down := errors.AsType[notEntered](err); down && g.absent && !g.expected && r.Context().Err() == nil {
		return nil, ErrAbsent // the client reports only the error of the last seed
	}
	if errors.Is(err, ErrAbsent) {
		if g.absent = true; g.expected {
			return nil, fmt.Errorf("%s has no schema registry, and the other brokers did not respond", r.URL.Host)
		}
	}
	return response, err
}

func (g *guard) send(r *http.Request) (*http.Response, error) {
	ctx, pause := r.Context(), backoff.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for attempt := 1; ; attempt++ {
		response, err := g.Transport.RoundTrip(r)
		if err == nil {
			if response.StatusCode < 500 && !strings.Contains(response.Header.Get("Content-Type"), "schemaregistry") {
				response.Body.Close()
				return nil, ErrAbsent
			}
			g.expected = true
			g.call.FoundRegistry()
			return response, nil
		}
		if _, early := errors.AsType[notEntered](err); early || ctx.Err() != nil || call.IsDenied(err) {
			return nil, err
		}
		slow := errors.Is(err, context.DeadlineExceeded)
		if !slow && !g.expected && g.isKafka(ctx, r.URL.Host) { // it closes the connection
			return nil, ErrAbsent
		}
		if slow || r.Method != http.MethodGet || attempt == maxAttempts || !pause.Wait(ctx) {
			g.expected = true
			return nil, call.Errorf(call.Unreachable, "the schema registry at %s did not respond: %w", r.URL.Host, err).
				Try("Try again. If the broker is slow, increase --timeout.")
		}
	}
}

// isKafka reports whether a broker answers, and is not a Blumfeld that can have a registry. Only that knows kraft.version and
// lacks the early levels of metadata.version.
func (g *guard) isKafka(ctx context.Context, address string) bool {
	kafka, err := g.call.Client(kgo.SeedBrokers(address))
	if err != nil {
		return false
	}
	defer kafka.Close()
	in := kmsg.NewPtrApiVersionsRequest()
	in.ClientSoftwareName, in.ClientSoftwareVersion = "blumfeld", "unknown"
	out, err := in.RequestWith(ctx, kafka.SeedBrokers()[0])
	if err != nil {
		return false
	}
	lowest := make(map[string]int16)
	for _, f := range out.SupportedFeatures {
		lowest[f.Name] = f.MinVersion
	}
	_, known := lowest["kraft.version"]
	return !known || lowest["metadata.version"] < 30
}
