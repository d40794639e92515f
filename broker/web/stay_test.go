package web

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"
)

// The work that a request leaves in the background has its visitor only as long as the login holds.
func TestWorkEndsWithItsLogin(t *testing.T) {
	var o *office
	session := func(time.Time) error {
		if o.password != "apples" {
			return errors.New("ended")
		}
		return nil
	}
	for name, tc := range map[string]struct {
		over    Connection
		headers []string
		ends    bool
	}{
		"user":             {Connection{Listener: "SASL"}, basic("alice", "apples"), true},
		"bearer":           {Connection{Listener: "SASL"}, []string{"Authorization", "Bearer signed"}, true},
		"session":          {Connection{Listener: "SASL", Principal: "User:carol", Session: session}, nil, true},
		"console password": {Connection{Listener: "MUTUAL"}, basic("any", "apples"), true},
		"local":            {Connection{}, basic("any", "needless"), false},
	} {
		o = &office{password: "apples", now: time.Unix(1_800_000_000, 0)}
		var work context.Context
		now := func() time.Time { return o.now }
		o.Handler = NewHandler(Options{
			Console:   http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { work = context.WithoutCancel(r.Context()) }),
			Login:     &Login{Password: func() (string, error) { return o.password, nil }, Now: now},
			Listeners: map[string]Listener{"SASL": {Users: o}, "MUTUAL": {Certificates: true}}, Now: now,
		})
		o.visit(tc.over, "http://localhost/console/", tc.headers...)
		if o.now = o.now.Add(time.Minute); PrincipalOf(work) == "" {
			t.Errorf("%s: the login ends too early", name)
		}
		if o.now, o.password = o.now.Add(time.Hour), "pears"; (PrincipalOf(work) == "") != tc.ends {
			t.Errorf("%s: afterwards the visitor is %q", name, PrincipalOf(work))
		}
	}
}
