package powerloss

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
)

// schema is the only version of a subject.
type schema struct {
	Subject string `json:"subject,omitempty"`
	ID      int    `json:"id,omitempty"`
	Text    string `json:"schema"`
}

// register registers a new schema under a new subject.
func (p *producer) register(ctx context.Context) error {
	p.schemas++
	name := fmt.Sprint("S", p.schemas)
	s := schema{Text: fmt.Sprintf(`{"type":"enum","name":%q,"doc":%q,"symbols":["A"]}`, name, p.name)}
	subject := p.name + "-" + name
	var registered schema
	err := p.client.retry(ctx, "the registry", func(node int) (err error) {
		registered, err = p.client.askRegistry(ctx, node, http.MethodPost, "/subjects/"+subject+"/versions", s)
		return err
	})
	if err != nil {
		return err
	}
	s.Subject, s.ID = subject, registered.ID
	p.history.logf("%s: registered with schema ID %d", s.Subject, s.ID)
	p.history.confirmSchema(s)
	return nil
}

func (c *client) askRegistry(ctx context.Context, node int, method, path string, in schema) (out schema, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.addrs[node]+path, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Transport{DialContext: c.dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return out, fmt.Errorf("%s %s on node %d: %s", method, path, node+1, resp.Status)
	}
	err = json.NewDecoder(resp.Body).Decode(&out)
	return out, err
}

func (h *history) confirmSchema(s schema) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.IndexFunc(h.schemas, func(other schema) bool { return other.ID == s.ID }); i >= 0 {
		h.failLocked("schema ID %d was issued to %s and to %s", s.ID, h.schemas[i].Subject, s.Subject)
	}
	h.schemas = append(h.schemas, s)
}

// checkSchemas returns nil if the registry has every acknowledged schema. No producer may be running.
func (w *Workload) checkSchemas() error {
	for i, want := range w.history.schemas {
		node := i % len(w.admin.addrs)
		path := "/subjects/" + want.Subject + "/versions/latest"
		got, err := w.admin.askRegistry(w.t.Context(), node, http.MethodGet, path, schema{})
		if err != nil {
			return err
		}
		if got != want {
			w.history.failf("the registry on node %d returns %+v, want %+v", node+1, got, want)
		}
	}
	return nil
}
