package faultcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"

	"blumfeld/cli/call"
	"blumfeld/internal/fault"
)

const maxResponse = 16 << 20

// ask sends one HTTP request to the Kafka port of a broker, after the login of a Kafka client.
func ask(ctx context.Context, c *call.Call, address, method, path string, body, result any) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, call.DefaultTimeout))
	defer cancel()
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	// The broker refuses host names that it does not know, because of web pages.
	request, err := http.NewRequestWithContext(ctx, method, "http://localhost"+path, &content)
	if err != nil {
		return err
	}
	conn, err := c.Enter(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	response, err := transport.RoundTrip(request)
	if errors.Is(err, context.Canceled) || call.IsDenied(err) {
		return err
	} else if err != nil {
		return call.Errorf(call.Unreachable, "%s did not respond to HTTP: %w", address, err).Try("This command requires a running Blumfeld broker; Apache Kafka does not support it.")
	}
	defer response.Body.Close()
	answer, refusal := json.NewDecoder(io.LimitReader(response.Body, maxResponse)), new(fault.ErrorResponse)
	if response.StatusCode < 300 {
		c.FoundRegistry() // so no later error makes the command doubt the port
		return answer.Decode(result)
	}
	if answer.Decode(refusal) != nil || refusal.Code/100 != response.StatusCode {
		if response.StatusCode == http.StatusServiceUnavailable {
			return call.Errorf(call.Unreachable, "%s is not ready", address)
		}
		return call.Errorf(call.Failed, "%s returned HTTP status %d: it may be an older Blumfeld version that does not support this command", address, response.StatusCode)
	}
	switch c.FoundRegistry(); refusal.Code {
	case 40101:
		return call.Errorf(call.Denied, "%s requires authentication", address).Try("Pass a file with credentials to --command-config.")
	case 40301:
		return call.Errorf(call.Denied, "%w", refusal)
	case 40401:
		return call.Errorf(call.NotFound, "%w", refusal)
	}
	return refusal
}

// broker is one broker with its rules, or with the reason why they are unknown.
type broker struct {
	fault.List
	address string
	err     error
}

func (b *broker) read(ctx context.Context, c *call.Call) {
	var l fault.List
	if b.err = ask(ctx, c, b.address, http.MethodGet, "/faults", nil, &l); b.err == nil {
		b.List = l
	}
}

// readAdvertised is read for a broker whose ID is known. If two brokers advertise the same address, commands would
// otherwise count its rules twice, and `fault add` would conflict with itself forever.
func (b *broker) readAdvertised(ctx context.Context, c *call.Call) {
	id := b.Node
	b.read(ctx, c)
	if b.Node != id {
		b.err = call.Errorf(call.Unreachable, "its advertised address %s leads to broker %d", b.address, b.Node)
		b.List = fault.List{Node: id}
	}
}

// survey reads the rules of all brokers that are alive. It needs no request that a rule can hit.
func survey(ctx context.Context, c *call.Call) ([]*broker, error) {
	seeds, err := c.Seeds()
	if err != nil {
		return nil, err
	}
	first := new(broker)
	for _, first.address = range seeds {
		if first.read(ctx, c); first.err == nil {
			break
		} else if err == nil || isDown(c, err) {
			err = first.err
		}
	}
	if first.err != nil {
		return nil, err
	}
	all := []*broker{first}
	for _, id := range slices.Sorted(maps.Keys(first.Brokers)) {
		if address := first.Brokers[id]; address != "" {
			all = append(all, &broker{List: fault.List{Node: id}, address: address})
		} else {
			c.Notef("warning: skipping broker %d: it is down or does not have this listener\n", id)
		}
	}
	var reading sync.WaitGroup
	for _, b := range all[1:] {
		reading.Go(func() { b.readAdvertised(ctx, c) })
	}
	reading.Wait()
	slices.SortFunc(all, func(a, b *broker) int { return cmp.Compare(a.Node, b.Node) })
	return all, ctx.Err()
}

func isDown(c *call.Call, err error) bool {
	return err != nil && c.Explain(err).Code == call.Unreachable
}

// partialResultError returns the error of a broker that may have rules, but has not told them.
func partialResultError(c *call.Call, brokers []*broker) error {
	for _, b := range brokers {
		if b.err != nil && c.Explain(b.err).Code != call.Failed { // a broker without faults has no rules
			return call.Errorf(c.Explain(b.err).Code, "cannot get the rules of broker %d: %w", b.Node, b.err)
		}
	}
	return nil
}

// total is a rule with the counts of all brokers that have it.
type total struct {
	fault.Status
	Brokers []int32 `json:"brokers"`
}

// sum adds up the rule with an id, or each rule for 0.
func sum(brokers []*broker, id int) []total {
	totals := []total{}
	for _, b := range brokers {
		for _, r := range b.Rules {
			if i := slices.IndexFunc(totals, func(t total) bool { return t.ID == r.ID && t.Rule == r.Rule }); i >= 0 {
				t := &totals[i]
				t.Matched, t.Applied, t.Brokers = t.Matched+r.Matched, t.Applied+r.Applied, append(t.Brokers, b.Node)
				if r.State == fault.Active || t.State == fault.Expired {
					t.State = r.State
				}
			} else if id == 0 || r.ID == id {
				totals = append(totals, total{r, []int32{b.Node}})
			}
		}
	}
	slices.SortStableFunc(totals, func(a, b total) int { return cmp.Compare(a.ID, b.ID) })
	return totals
}
