package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// guarded is a handler with a password. Its clock stands still until a test changes it.
type guarded struct {
	http.Handler
	password string
	now      time.Time
	log      strings.Builder
}

func newGuarded() *guarded {
	g := &guarded{password: "apples", now: time.Unix(1_800_000_000, 0)}
	g.Handler = NewHandler(Options{
		Metrics: prometheus.NewCounter(prometheus.CounterOpts{Name: "node_requests_total"}),
		Console: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "a page") }),
		Login: &Login{
			Password: func() (string, error) {
				if g.password == "" {
					return "", errors.New("no such file")
				}
				return g.password, nil
			},
			Hosts: []string{"kafka.example.com", ""},
			Now:   func() time.Time { return g.now },
			Warn:  func(message string, args ...any) { fmt.Fprintln(&g.log, append([]any{message}, args...)...) },
		},
	})
	return g
}

// ask sends a request for a page. If the password is empty, the request has no login.
func (g *guarded) ask(peer, host, path, password string) *httptest.ResponseRecorder {
	r := httptest.NewRequest("GET", path, nil)
	r.Host, r.RemoteAddr = host, peer
	if password != "" {
		r.SetBasicAuth("somebody", password)
	}
	w := httptest.NewRecorder()
	g.ServeHTTP(w, r)
	return w
}

// On a listener for other machines, the console and the metrics need the password. The health checks need none.
func TestPassword(t *testing.T) {
	const peer = "192.0.2.1:40000"
	g := newGuarded()
	for _, tc := range []struct {
		path, password string
		status         int
	}{
		{"/", "", http.StatusFound},
		{"/healthz", "", http.StatusOK},
		{"/console/", "", http.StatusUnauthorized},
		{"/console/topics", "", http.StatusUnauthorized},
		{"/metrics", "", http.StatusUnauthorized},
		{"/console/", "pears", http.StatusUnauthorized},
		{"/metrics", "apples\n", http.StatusUnauthorized},
		{"/console/", "apples", http.StatusOK},
		{"/metrics", "apples", http.StatusOK},
	} {
		w := g.ask(peer, "192.0.2.9:9092", tc.path, tc.password)
		if w.Code != tc.status {
			t.Errorf("%s with the password %q: status %d, want %d", tc.path, tc.password, w.Code, tc.status)
		}
		if asks := w.Header().Get("WWW-Authenticate") != ""; asks != (tc.status == http.StatusUnauthorized) {
			t.Errorf("%s with the password %q: the response asks for a password: %v", tc.path, tc.password, asks)
		}
	}

	g.password = "plums"
	for password, status := range map[string]int{"apples": http.StatusUnauthorized, "plums": http.StatusOK} {
		if w := g.ask(peer, "localhost", "/metrics", password); w.Code != status {
			t.Errorf("after a change, the password %q gets status %d, want %d", password, w.Code, status)
		}
	}
	g.password = ""
	if w := g.ask(peer, "localhost", "/metrics", "plums"); w.Code != http.StatusServiceUnavailable || !strings.Contains(g.log.String(), "no such file") {
		t.Errorf("without a readable password: status %d, want 503; log: %s", w.Code, &g.log)
	}
	for _, secret := range []string{"apples", "pears", "plums"} {
		if strings.Contains(g.log.String(), secret) {
			t.Errorf("the log has the password %q: %s", secret, &g.log)
		}
	}
}

// A foreign web page can use a host name of its own for the address of the broker. The broker must refuse such a request, even with the right
// password.
func TestHostsWithPassword(t *testing.T) {
	g := newGuarded()
	for host, status := range map[string]int{
		"localhost:9092":         http.StatusOK,
		"192.0.2.9:9092":         http.StatusOK,
		"[2001:db8::1]:9092":     http.StatusOK,
		"[2001:db8::1]":          http.StatusOK,
		"broker:9092":            http.StatusOK, // a container in the same network
		"kafka.example.com:9092": http.StatusOK, // in advertised.listeners
		"KAFKA.example.com":      http.StatusOK,
		"":                       http.StatusForbidden,
		"evil.example":           http.StatusForbidden,
		"x.kafka.example.com":    http.StatusForbidden,
		"192.0.2.9.evil.example": http.StatusForbidden,
		"evil.:9092":             http.StatusForbidden,
	} {
		if w := g.ask("192.0.2.1:1", host, "/console/", "apples"); w.Code != status {
			t.Errorf("host %q: status %d, want %d", host, w.Code, status)
		}
	}
}

// After some wrong passwords, the broker must refuse a client, even if the next password is right. Other clients can still log in.
func TestGuesses(t *testing.T) {
	for _, tc := range []struct{ name, attacker, neighbour, other string }{
		{"IPv4", "192.0.2.1:%d", "192.0.2.1:1", "192.0.2.2:1"},
		{"IPv6", "[2001:db8::%x]:1", "[2001:db8::ffff]:1", "[2001:db8:0:1::1]:1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := newGuarded()
			guess := func(n int) (checked int) {
				for i := range n {
					if g.ask(fmt.Sprintf(tc.attacker, i+1), "localhost", "/console/", fmt.Sprint("pears", i)).Code == http.StatusUnauthorized {
						checked++
					}
				}
				return checked
			}
			if checked := guess(1000); checked != 10 {
				t.Errorf("the broker checked %d of 1000 guesses, want 10", checked)
			}
			w := g.ask(tc.neighbour, "localhost", "/console/", "apples")
			if w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") != "7" {
				t.Errorf("the attacker then gets status %d for the right password, Retry-After %q; want 429 and 7", w.Code, w.Header().Get("Retry-After"))
			}
			if w := g.ask(tc.other, "localhost", "/console/", "apples"); w.Code != http.StatusOK {
				t.Errorf("another client gets status %d, want 200", w.Code)
			}
			if w := g.ask(tc.neighbour, "localhost", "/healthz", ""); w.Code != http.StatusOK {
				t.Errorf("a health check gets status %d, want 200", w.Code)
			}
			g.now = g.now.Add(time.Minute)
			if checked := guess(1000); checked != 10 {
				t.Errorf("the broker checked %d of 1000 guesses in the next minute, want 10", checked)
			}
		})
	}
}
