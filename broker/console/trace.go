package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"blumfeld/broker/trace"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Exchange is a request with its response.
type Exchange = trace.Exchange

// Tracer calls `show` with the requests that clients send to this broker, until ctx ends or `show` returns an error. It leaves out the requests
// for which `wants` returns false. A client waits while `wants` runs, but it never waits for `show`. If requests arrive faster than `show` can
// take them, the Tracer skips some of them. `missed` is the number of requests that it has skipped since the previous call. The first call of
// `show` has no requests. It only means that the Tracer has begun.
type Tracer func(ctx context.Context, wants func(Exchange) bool, show func(exchanges []Exchange, missed int64) error) error

// traceFilter has the parameters of the page "Trace".
type traceFilter struct {
	Client  string // a part of a client id or of an address; empty: all clients
	API     string // names or keys, separated by commas; empty: all APIs
	Brokers bool   // show the requests of other brokers too
	Console bool   // show the requests of consoles too
	keys    []int16
}

func (v *visit) traceFilter() (*traceFilter, error) {
	f := &traceFilter{
		Client: strings.TrimSpace(v.form.Get("client")), API: strings.TrimSpace(v.form.Get("api")),
		Brokers: v.form.Has("brokers"), Console: v.form.Has("console"),
	}
	for name := range strings.SplitSeq(f.API, ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		key, ok := apiNamed(name)
		if !ok {
			return nil, problem{http.StatusBadRequest, fmt.Sprintf("Unknown Kafka API %q. Enter a name such as Fetch, or a list such as Produce,Fetch.", name)}
		}
		f.keys = append(f.keys, key)
	}
	return f, nil
}

func apiNamed(name string) (int16, bool) {
	for key := range int16(kmsg.MaxKey + 1) {
		if kmsg.RequestForKey(key) != nil && (strings.EqualFold(name, kmsg.NameForKey(key)) || name == strconv.Itoa(int(key))) {
			return key, true
		}
	}
	return 0, false
}

func (f *traceFilter) wants(e Exchange) bool {
	return (len(f.keys) == 0 || slices.Contains(f.keys, e.API)) &&
		(f.Client == "" || strings.Contains(e.ClientID, f.Client) || strings.Contains(e.Address, f.Client)) &&
		(f.Console || e.ClientID != clientID) &&
		(f.Brokers || !isBroker(e.ClientID))
}

// isBroker reports whether a client id belongs to a broker. When a broker connects to other brokers, its client id is like "broker-1".
func isBroker(clientID string) bool {
	id, ok := strings.CutPrefix(clientID, "broker-")
	_, err := strconv.ParseInt(id, 10, 32)
	return ok && err == nil
}

// address returns the address of a page with the parameters of the filter. `more` has the names of other parameters that are set.
func (f *traceFilter) address(page string, more ...string) string {
	parameters := url.Values{"client": {f.Client}, "api": {f.API}}
	if f.Brokers {
		more = append(more, "brokers")
	}
	if f.Console {
		more = append(more, "console")
	}
	for _, name := range more {
		parameters.Set(name, "1")
	}
	return page + "?" + parameters.Encode()
}

type tracePage struct {
	*traceFilter
	APIs   []string
	Broker int32
	Alone  bool // the cluster has only this broker
	Paused bool
}

// Running returns the address of the page, Stopped that of the paused page, and Exchanges that of the rows.
func (p *tracePage) Running() string   { return p.address("trace") }
func (p *tracePage) Stopped() string   { return p.address("trace", "paused") }
func (p *tracePage) Exchanges() string { return p.address("exchanges") }

// readTrace is the page with the requests of clients. Its rows come from streamTrace.
func readTrace(ctx context.Context, v *visit) (any, error) {
	v.title = "Trace"
	filter, err := v.traceFilter()
	if err != nil {
		return nil, err
	}
	found, err := v.admin.Metadata(ctx, []string{})
	if err != nil {
		return nil, err
	}
	page := &tracePage{traceFilter: filter, Broker: v.nodeID, Alone: len(found.Brokers) == 1, Paused: v.form.Has("paused")}
	for key := range int16(kmsg.MaxKey + 1) {
		if kmsg.RequestForKey(key) != nil {
			page.APIs = append(page.APIs, kmsg.NameForKey(key))
		}
	}
	slices.Sort(page.APIs)
	return page, nil
}

// exchangeRows are new rows for the top of the page.
type exchangeRows struct {
	Rows   []exchangeRow // the newest first
	Missed int64         // requests that are not shown; they are newer than the rows
}

type exchangeRow struct{ Exchange }

// Name returns the API and its version.
func (r exchangeRow) Name() string { return fmt.Sprintf("%s v%d", kmsg.NameForKey(r.API), r.Version) }

// Client returns the client id as a content, because it can have any bytes.
func (r exchangeRow) Client() content { return newContent([]byte(r.ClientID), lineBytes) }

// Clock returns the time without the date.
func (r exchangeRow) Clock() string { return r.Time.Format("15:04:05.000 MST") }

// Milliseconds returns the latency.
func (r exchangeRow) Milliseconds() string {
	return strconv.FormatFloat(r.Latency.Seconds()*1000, 'f', 2, 64) + " ms"
}

// Sent and Received return the messages as contents.
func (r exchangeRow) Sent() content     { return newContent(r.Request, len(r.Request)) }
func (r exchangeRow) Received() content { return newContent(r.Response, len(r.Response)) }

// streamTrace sends the rows of the page "Trace".
func streamTrace(_ context.Context, v *visit) (any, error) {
	filter, err := v.traceFilter()
	if err != nil {
		return nil, err
	}
	return live(func(ctx context.Context, send func(string, any) error) error {
		return v.console.Trace(ctx, filter.wants, func(exchanges []Exchange, missed int64) error {
			if err := administrator(v); err != nil { // the page can stay open for hours
				return err
			}
			rows := exchangeRows{Missed: missed}
			for _, e := range slices.Backward(exchanges) {
				rows.Rows = append(rows.Rows, exchangeRow{e})
			}
			return send("exchanges", rows)
		})
	}), nil
}
