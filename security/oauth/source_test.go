package oauth

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

func TestUnsecuredTokens(t *testing.T) {
	source := must(Unsecured(map[string]string{
		"unsecuredLoginStringClaim_user_name": "alice", "unsecuredLoginListClaim_scope": "|read|write", "unsecuredLoginNumberClaim_n": "1.5", "unsecuredLoginLifetimeSeconds": "60",
	}))
	token := must(source(t.Context(), at(0)))
	v := Validator{Unsecured: true, SubjectClaim: "user_name", ScopeClaim: "scope", Scopes: []string{"write"}}
	if subject, end, err := v.Check(token, at(0)); subject != "alice" || !end.Equal(at(60)) {
		t.Errorf("%q until %v, %v", subject, end, err)
	}
	if _, _, err := v.Check(token, at(60)); err == nil {
		t.Error("the token never ends")
	}
	if _, _, err := v.Check(sign(jwt.SigningMethodES256, newKey(), "", jwt.MapClaims{"user_name": "alice", "scope": "write"}), at(0)); err == nil {
		t.Error("a signed token passes without a check of its signature")
	}
	v.Scopes = []string{"write", "admin"}
	if _, _, err := v.Check(token, at(0)); err == nil {
		t.Error("the token passes without a required scope")
	}
}

func TestTokenFile(t *testing.T) {
	for _, file := range []string{"a.b\n", "\ufeffa.b\r\n", "\xff\xfea\x00.\x00b\x00\r\x00\n\x00"} {
		if got := must(must(fileWith(t, file).Source(Client{}))(t.Context(), at(0))); got != "a.b" {
			t.Errorf("%q gives the token %q", file, got)
		}
	}
}

func TestClientCredentials(t *testing.T) {
	var now atomic.Int64
	var fails atomic.Bool
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if fails.Load() || id != "id" || secret != "hidden" || r.FormValue("scope") != "a b" || r.FormValue("grant_type") != "client_credentials" {
			http.Error(w, "no client has the secret hidden", http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":%q}`, sign(jwt.SigningMethodES256, newKey(), "", jwt.MapClaims{"sub": fmt.Sprint(now.Load()), "exp": at(now.Load() + 100).Unix()}))
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	client := Client{"id", "hidden", "a b"}
	if _, err := must(must(NewEndpoint(server.URL+"/?key=hidden", nil)).Source(client))(t.Context(), at(0)); err == nil || strings.Contains(err.Error(), "hidden") {
		t.Errorf("with a foreign certificate: %v", err)
	}
	trust := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	source := must(must(NewEndpoint(server.URL, map[string]string{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": trust})).Source(client))
	for _, step := range []struct {
		time   int64
		fails  bool
		issued string // "": an error
	}{{0, false, "0"}, {79, false, "0"}, {80, false, "80"}, {179, true, "80"}, {180, true, ""}} {
		now.Store(step.time)
		fails.Store(step.fails)
		token, err := source(t.Context(), at(step.time))
		if issued, _ := Subject(token, "sub"); issued != step.issued || err != nil && strings.Contains(err.Error(), "hidden") {
			t.Errorf("%+v: the token is from %q, error %v", step, issued, err)
		}
	}
}

func TestBadEndpoints(t *testing.T) {
	for _, address := range []string{"/hidden", "ftp://a:hidden@localhost/", "https:///hidden", "file://host/hidden", "file:", "http://a:hidden@%/"} {
		if _, err := NewEndpoint(address, nil); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v", address, err)
		}
	}
}
