package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"blumfeld/security/sasl"
)

// office is a handler with one listener of each kind. Its only user is alice. Its clock stands still until a test changes it.
type office struct {
	http.Handler
	password string
	checks   int
	now      time.Time
}

func (o *office) CheckPassword(user, password string) (sasl.Login, error) {
	if o.checks++; user != "alice" || password != o.password {
		return sasl.Login{}, errors.New("wrong")
	}
	return sasl.Login{Principal: "User:alice"}, nil
}

func (o *office) CheckBearer(token string) (sasl.Login, error) {
	if token != "signed" {
		return sasl.Login{}, errors.New("wrong")
	}
	return sasl.Login{Principal: "User:service", Expires: o.now.Add(time.Hour)}, nil
}

func newOffice() *office {
	o := &office{password: "apples", now: time.Unix(1_800_000_000, 0)}
	now, warn := func() time.Time { return o.now }, func(string, ...any) {}
	o.Handler = NewHandler(Options{
		Console: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, PrincipalOf(r.Context())) }),
		Login:   &Login{Password: func() (string, error) { return "console", nil }, Now: now, Warn: warn},
		Listeners: map[string]Listener{
			"SSL": {TLS: true}, "MUTUAL": {TLS: true, Certificates: true}, "SASL": {Users: o}, "BOTH": {TLS: true, Certificates: true, Users: o},
		},
		Rights: struct{ Rights }{}, Now: now, Warn: warn,
	})
	return o
}

// visit opens a page from this machine. `headers` has the name and then the value of each header.
func (o *office) visit(c Connection, url string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest("GET", url, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	o.ServeHTTP(w, r.WithContext(Over(OnLoopback(r.Context()), c)))
	return w
}

func basic(user, password string) []string {
	r := httptest.NewRequest("GET", "/", nil)
	r.SetBasicAuth(user, password)
	return []string{"Authorization", r.Header.Get("Authorization")}
}

func TestWhoVisits(t *testing.T) {
	const local, foreign = "http://localhost/console/", "http://foreign.example/console/"
	open, withSASL := Connection{Listener: "PLAINTEXT"}, Connection{Listener: "SASL"}
	certified := Connection{Listener: "MUTUAL", Encrypted: true, Principal: "User:CN=bob"}
	session := func(err error) Connection {
		return Connection{Listener: "SASL", Principal: "User:carol", Session: func(time.Time) error { return err }}
	}
	for _, tc := range []struct {
		name      string
		over      Connection
		url       string
		headers   []string
		status    int
		principal string
	}{
		{"loopback", open, local, nil, 200, "User:ANONYMOUS"},
		{"loopback with the password", open, local, basic("", "console"), 200, "User:console"},
		{"loopback with a wrong password", open, local, basic("", "x"), 401, ""},
		{"loopback, to be asked for the password", open, local + "?login", nil, 401, ""},
		{"TLS without certificates", Connection{Listener: "SSL", Encrypted: true}, local, nil, 200, "User:ANONYMOUS"},
		{"no TLS on a port with TLS", Connection{Listener: "SSL"}, local, basic("", "console"), 400, ""},
		{"a health check without TLS", Connection{Listener: "BOTH"}, "http://localhost/healthz", nil, 200, "ok\n"},
		{"SASL, no login", withSASL, local, nil, 401, ""},
		{"SASL, the password of the console", withSASL, local, basic("console", "console"), 401, ""},
		{"SASL, a user", withSASL, local, basic("alice", "apples"), 200, "User:alice"},
		{"SASL, another name", withSASL, local, basic("bob", "apples"), 401, ""},
		{"SASL, a foreign host", withSASL, foreign, basic("alice", "apples"), 403, ""},
		{"SASL, a token", withSASL, local, []string{"Authorization", "bearer signed"}, 200, "User:service"},
		{"SASL, a wrong token", withSASL, local, []string{"Authorization", "Bearer unsigned"}, 401, ""},
		{"SASL, only a certificate", Connection{Listener: "BOTH", Encrypted: true, Principal: "User:CN=bob"}, local, nil, 401, ""},
		{"a session", session(nil), foreign, nil, 200, "User:carol"},
		{"an expired session", session(errors.New("expired")), local, nil, 403, ""},
		{"a certificate", certified, local, nil, 200, "User:CN=bob"},
		{"a certificate of a program, a foreign host", certified, foreign, nil, 200, "User:CN=bob"},
		{"a certificate of a browser, a foreign host", certified, foreign, []string{"Sec-Fetch-Site", "same-origin"}, 403, ""},
		{"no certificate", Connection{Listener: "MUTUAL", Encrypted: true}, local, nil, 401, ""},
	} {
		if w := newOffice().visit(tc.over, tc.url, tc.headers...); w.Code != tc.status || w.Code == 200 && w.Body.String() != tc.principal {
			t.Errorf("%s: %d %q, want %d %q", tc.name, w.Code, w.Body, tc.status, tc.principal)
		}
	}
}

// A browser sends its password with each request, and a check is expensive.
func TestChecksOfPasswords(t *testing.T) {
	o := newOffice()
	expect := func(times int, password string, status, checks int) {
		t.Helper()
		o.checks = 0
		for range times {
			if w := o.visit(Connection{Listener: "SASL"}, "http://localhost/console/", basic("alice", password)...); w.Code != status {
				t.Errorf("the password %q gets status %d, want %d", password, w.Code, status)
			}
		}
		if o.checks != checks {
			t.Errorf("%d requests with the password %q need %d checks, want %d", times, password, o.checks, checks)
		}
	}
	expect(50, "apples", 200, 1)
	for i := range maxWrong {
		expect(1, fmt.Sprint("guess", i), 401, 1)
	}
	expect(50, "guess", 429, 0)
	expect(1, "apples", 429, 0) // or the client could go on guessing
	o.password, o.now = "plums", o.now.Add(2*rememberLogin)
	expect(1, "apples", 401, 1)
	expect(2, "plums", 200, 1)
}
