package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestWhoReachesTheRegistry(t *testing.T) {
	users := newOffice()
	h := NewHandler(Options{
		Registry: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, "registry for "+PrincipalOf(r.Context()))
		}),
		Listeners: map[string]Listener{"MUTUAL": {TLS: true, Certificates: true}, "SASL": {Users: users}},
		Hosts:     []string{"kafka.example"}, Now: func() time.Time { return users.now }, Warn: func(string, ...any) {},
	})
	open, withSASL := Connection{Listener: "PLAINTEXT"}, Connection{Listener: "SASL"}
	const anonymous, forbidden, unknown = "registry for User:ANONYMOUS", `"error_code":40301`, `"error_code":40101`
	for _, c := range []struct {
		name, request string
		over          Connection
		headers       []string
		status        int
		body          string
	}{
		{"a serializer with any name", "POST http://any.example/subjects/a/versions", open, nil, 200, anonymous},
		{"a base URL with a slash", "GET http://any.example//subjects", open, nil, 200, anonymous},
		{"an unknown route", "GET http://any.example/exporters", open, nil, 200, anonymous},
		{"a health check", "GET http://any.example/", withSASL, []string{"Accept", registryType}, 200, "{}"},
		{"a health check of the own port", "GET http://any.example/", Connection{OnlyRegistry: true}, nil, 200, "{}"},
		{"a program at the front page", "GET http://localhost/", open, nil, 302, ""},
		{"a browser at the front page", "GET http://localhost/", open, []string{"Accept", "text/html"}, 302, ""},
		{"a browser that reads", "GET http://kafka.example/subjects", open, []string{"User-Agent", "Mozilla/5.0"}, 200, anonymous},
		{"our own page", "PUT http://localhost:9092/config", open, []string{"Origin", "http://localhost:9092"}, 200, anonymous},
		{"a foreign page", "PUT http://localhost:9092/config", open, []string{"Origin", "http://foreign.example"}, 403, forbidden},
		{"a page on another port", "PUT http://localhost:9092/config", open, []string{"Sec-Fetch-Site", "same-site"}, 403, forbidden},
		{"a page without an origin", "DELETE http://localhost/subjects/a", open, []string{"Origin", "null"}, 403, forbidden},
		{"a rebound name writes", "PUT http://foreign.example/config", open, []string{"Origin", "http://foreign.example"}, 403, forbidden},
		{"a rebound name reads", "GET http://foreign.example/subjects", open, []string{"User-Agent", "Mozilla/5.0"}, 403, forbidden},
		{"PowerShell", "PUT http://any.example/config", open, []string{"User-Agent", "Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1"}, 200, anonymous},
		{"a page as PowerShell", "PUT http://any.example/config", open, []string{"User-Agent", "PowerShell/7", "Origin", "http://any.example"}, 403, forbidden},
		{"no login", "GET http://localhost/subjects", withSASL, nil, 401, unknown},
		{"a wrong password", "GET http://localhost/subjects", withSASL, basic("alice", "pears"), 401, unknown},
		{"a password", "GET http://any.example/subjects", withSASL, basic("alice", "apples"), 200, "registry for User:alice"},
		{"the same password", "GET http://any.example/subjects", withSASL, basic("alice", "apples"), 200, "registry for User:alice"},
		{"a token", "GET http://any.example/subjects", withSASL, []string{"Authorization", "Bearer signed"}, 200, "registry for User:service"},
		{"a certificate", "GET http://any.example/subjects", Connection{Listener: "MUTUAL", Encrypted: true, Principal: "User:bob"}, nil, 200, "for User:bob"},
		{"no TLS", "GET http://localhost/subjects", Connection{Listener: "MUTUAL"}, nil, 400, "https://"},
		{"the own port has no console", "GET http://localhost/console/", Connection{OnlyRegistry: true}, nil, 200, anonymous},
	} {
		method, url, _ := strings.Cut(c.request, " ")
		r, w := httptest.NewRequest(method, url, nil), httptest.NewRecorder()
		for i := 0; i < len(c.headers); i += 2 {
			r.Header.Set(c.headers[i], c.headers[i+1])
		}
		h.ServeHTTP(w, r.WithContext(Over(OnLoopback(r.Context()), c.over)))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.body) {
			t.Errorf("%s: status %d, %q; want %d, %q", c.name, w.Code, w.Body, c.status, c.body)
		}
	}
	for accept, want := range map[string]string{
		"": registryType, "*/*": registryType, "text/html": registryType, "application/json;q=0": registryType,
		"application/json": "application/json", "application/json, text/plain, */*": "application/json",
		registryType + ", application/json": registryType, "application/json; q=0.5, " + registryType: registryType,
	} {
		for _, over := range []Connection{open, withSASL} {
			r, w := httptest.NewRequest("GET", "/subjects", nil), httptest.NewRecorder()
			r.Header.Set("Accept", accept)
			if h.ServeHTTP(w, r.WithContext(Over(r.Context(), over))); w.Header().Get("Content-Type") != want {
				t.Errorf("Accept %q, status %d: the type is %q, want %q", accept, w.Code, w.Header().Get("Content-Type"), want)
			}
		}
	}
	if users.checks != 2 {
		t.Errorf("%d passwords were checked, want 2: the right one is remembered", users.checks)
	}
}
