package kafkatest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"blumfeld/internal/fault"
)

// Rule is a fault rule in a running broker.
type Rule struct {
	t          testing.TB
	broker     *Broker
	text, path string
	end        func() error // removes the rule once, and returns an error unless it has applied
}

// Fault adds a rule with the words of `blumfeld fault add`, for example "redeliver --group billing". The rule ends with t, which can be a
// subtest on a shared broker. If it has never applied, t fails.
func (b *Broker) Fault(t testing.TB, rule string) *Rule {
	t.Helper()
	var added fault.Status
	if err := b.control(http.MethodPost, "/faults", map[string]string{"rule": rule}, &added); err != nil {
		t.Fatalf("kafkatest: the fault %q: %v", rule, err)
	}
	r := &Rule{t: t, broker: b, text: rule, path: fmt.Sprint("/faults/", added.ID)}
	r.end = sync.OnceValue(func() error {
		defer b.rules.Delete(r)
		var removed fault.List
		if err := b.control(http.MethodDelete, r.path, nil, &removed); err != nil {
			return fmt.Errorf("cannot be checked: %w", err)
		}
		return checkApplied(removed.Rules[0])
	})
	b.rules.Store(r, nil)
	t.Cleanup(func() {
		t.Helper()
		if err := r.end(); err != nil && !t.Skipped() {
			t.Errorf("kafkatest: the fault %q %v", rule, err)
		}
	})
	return r
}

func checkApplied(s fault.Status) error {
	if s.Applied == 0 {
		return errors.New("has never applied")
	}
	return nil
}

// Wait returns when the rule has applied. After 30 seconds it ends the test.
func (r *Rule) Wait() {
	r.t.Helper()
	var s fault.Status
	var err error
	for try := 0; try < 2 && err == nil && s.Applied == 0; try++ { // the broker limits the wait of one request
		err = r.broker.control(http.MethodGet, r.path+"?wait=15s", nil, &s)
	}
	if err := cmp.Or(err, checkApplied(s)); err != nil {
		r.t.Fatalf("kafkatest: waiting for the fault %q: %v", r.text, err)
	}
}

// Remove ends the rule before its test does. The test still fails if the rule has never applied.
func (r *Rule) Remove() { r.end() }

// Reset returns the broker to its state after Start, like `blumfeld reset`. It removes all rules, but not the faults of Inject.
func (b *Broker) Reset(t testing.TB) {
	t.Helper()
	for r := range b.rules.Range {
		r.(*Rule).Remove()
	}
	if err := b.control(http.MethodPost, "/reset", nil, new(struct{})); err != nil {
		t.Fatalf("kafkatest: reset: %v", err)
	}
}

// keepUsers lets the users and ACLs of the options outlast a reset, if the broker allows one.
func (b *Broker) keepUsers() error {
	err := b.control(http.MethodPost, "/reset/keep-users", nil, new(struct{}))
	if refusal, ok := errors.AsType[*fault.Refusal](err); ok && refusal.Code == fault.Off {
		return nil
	}
	return err
}

// control sends a request to the broker, as admin if it is Secure.
func (b *Broker) control(method, path string, body, result any) error {
	var content bytes.Buffer
	if body != nil {
		json.NewEncoder(&content).Encode(body) // only texts
	}
	request, err := http.NewRequest(method, b.RegistryURL()+path, &content)
	if err != nil {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if request.Host = "localhost"; b.site != nil {
		transport.TLSClientConfig = b.TLS()
		request.SetBasicAuth(b.site.Admin())
	}
	response, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode < 300 {
		return json.NewDecoder(response.Body).Decode(result)
	}
	refusal := &fault.Refusal{Message: response.Status}
	json.NewDecoder(response.Body).Decode(refusal) // without JSON, the status must do
	return refusal
}
