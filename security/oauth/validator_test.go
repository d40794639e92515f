package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
)

func at(seconds int64) time.Time { return time.Unix(1e9+seconds, 0) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newKey() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func setOf(keys ...jose.JSONWebKey) string {
	return string(must(json.Marshal(jose.JSONWebKeySet{Keys: keys})))
}

// sign returns a token of alice that is valid for a day. A nil among the changes removes a claim.
func sign(method jwt.SigningMethod, key any, id string, changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"sub": "alice", "iss": "issuer", "aud": "kafka", "exp": at(86400).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	token := jwt.NewWithClaims(method, claims)
	token.Header["kid"] = id
	return must(token.SignedString(key))
}

func fileWith(t testing.TB, text string) Endpoint {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return must(NewEndpoint("file://"+path, nil))
}

func validator(from Endpoint) Validator {
	keys := must(NewKeySet(from, time.Hour, at(0), slog.New(slog.DiscardHandler)))
	return Validator{Keys: keys, Issuer: "issuer", Audiences: []string{"other", "kafka"}, Skew: 30 * time.Second, SubjectClaim: "sub"}
}

func TestSignedTokens(t *testing.T) {
	ec, strong, weak := newKey(), must(rsa.GenerateKey(rand.Reader, 2048)), must(rsa.GenerateKey(rand.Reader, 1024))
	set := setOf(
		jose.JSONWebKey{KeyID: "ec", Key: ec.Public()}, jose.JSONWebKey{KeyID: "rsa", Key: strong.Public(), Algorithm: "RS256", Use: "sig"},
		jose.JSONWebKey{KeyID: "weak", Key: weak.Public()}, jose.JSONWebKey{KeyID: "enc", Key: ec.Public(), Use: "enc"}, jose.JSONWebKey{KeyID: "oct", Key: []byte("shared")},
	)
	v := validator(fileWith(t, strings.Replace(set, "[", `[{"kty":"future"},`, 1)))
	with := func(changes jwt.MapClaims) string { return sign(jwt.SigningMethodES256, ec, "ec", changes) }
	for name, c := range map[string]struct {
		token string
		end   int64
	}{
		"EC": {with(nil), 86400}, "RSA": {sign(jwt.SigningMethodRS256, strong, "rsa", nil), 86400}, "no id": {sign(jwt.SigningMethodES256, ec, "", nil), 86400},
		"audiences":    {with(jwt.MapClaims{"aud": []string{"x", "kafka"}}), 86400},
		"early clock":  {with(jwt.MapClaims{"nbf": at(30).Unix(), "iat": at(30).Unix()}), 86400},
		"future iat":   {with(jwt.MapClaims{"iat": at(600).Unix()}), 86400},
		"just expired": {with(jwt.MapClaims{"exp": at(-20).Unix()}), 10},
	} {
		if subject, end, err := v.Check(c.token, at(0)); subject != "alice" || !end.Equal(at(c.end)) || err != nil {
			t.Errorf("%s: %q until %v, %v", name, subject, end, err)
		}
	}
	critical := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{"sub": "alice", "iss": "issuer", "aud": "kafka", "exp": at(9).Unix()})
	critical.Header["crit"] = []string{"x"}
	for name, token := range map[string]string{
		"unsigned":             sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "ec", nil),
		"public key as secret": sign(jwt.SigningMethodHS256, must(x509.MarshalPKIXPublicKey(strong.Public())), "rsa", nil),
		"shared key":           sign(jwt.SigningMethodHS256, []byte("shared"), "oct", nil),
		"foreign key":          sign(jwt.SigningMethodES256, newKey(), "ec", nil),
		"unknown id":           sign(jwt.SigningMethodES256, ec, "new", nil),
		"other algorithm":      sign(jwt.SigningMethodPS256, strong, "rsa", nil),
		"weak key":             sign(jwt.SigningMethodRS256, weak, "weak", nil),
		"key for encryption":   sign(jwt.SigningMethodES256, ec, "enc", nil),
		"critical extension":   must(critical.SignedString(ec)),
		"expired":              with(jwt.MapClaims{"exp": at(-30).Unix()}),
		"milliseconds":         with(jwt.MapClaims{"exp": at(60).UnixMilli()}),
		"issued after its end": with(jwt.MapClaims{"iat": at(86401).Unix()}),
		"no end":               with(jwt.MapClaims{"exp": nil}),
		"not yet":              with(jwt.MapClaims{"nbf": at(31).Unix()}),
		"other issuer":         with(jwt.MapClaims{"iss": "x"}),
		"no issuer":            with(jwt.MapClaims{"iss": nil}),
		"other audience":       with(jwt.MapClaims{"aud": "x"}),
		"no audience":          with(jwt.MapClaims{"aud": nil}),
		"no subject":           with(jwt.MapClaims{"sub": nil}),
		"subject is a number":  with(jwt.MapClaims{"sub": 1}),
		"too long":             with(jwt.MapClaims{"x": strings.Repeat("x", maxToken)}),
		"no JWT":               "opaque",
	} {
		if _, _, err := v.Check(token, at(0)); err == nil || strings.Contains(err.Error(), token) {
			t.Errorf("%s: %v", name, err)
		}
	}
	v.SubjectClaim = "email"
	if subject, _, err := v.Check(with(jwt.MapClaims{"email": "a@b"}), at(0)); subject != "a@b" {
		t.Errorf("another claim: %q, %v", subject, err)
	}
}

func TestRotation(t *testing.T) {
	keys := map[string]*ecdsa.PrivateKey{"a": newKey(), "b": newKey(), "c": newKey()}
	var published atomic.Value // the id of the only key; "": the server fails
	var loads atomic.Int32
	published.Store("")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		loads.Add(1)
		if id := published.Load().(string); id == "" {
			w.WriteHeader(http.StatusBadGateway)
		} else {
			w.Write([]byte(setOf(jose.JSONWebKey{KeyID: id, Key: keys[id].Public()})))
		}
	}))
	defer server.Close()
	v := validator(must(NewEndpoint(server.URL, nil)))
	for _, step := range []struct {
		what, published, signer string
		time                    int64
		valid                   bool
		loads                   int32
	}{
		{"the issuer starts late", "a", "a", 0, true, 1},
		{"a known key", "a", "a", 1, true, 0},
		{"a new key, too soon", "b", "b", 4, false, 0},
		{"a new key", "b", "b", 5, true, 1},
		{"the withdrawn key", "b", "a", 6, false, 0},
		{"a foreign key", "b", "c", 10, false, 1},
		{"the issuer fails", "", "b", 3610, true, 1},
		{"it gets a pause", "", "b", 3639, true, 0},
		{"a withdrawal is noticed in time", "c", "b", 3640, false, 1},
	} {
		published.Store(step.published)
		loads.Store(0)
		_, _, err := v.Check(sign(jwt.SigningMethodES256, keys[step.signer], step.signer, nil), at(step.time))
		if err == nil != step.valid || loads.Load() != step.loads {
			t.Errorf("%s: %d loads, error %v", step.what, loads.Load(), err)
		}
	}
}

func TestKnownKeysDoNotWaitForALoad(t *testing.T) {
	key := newKey()
	var hangs atomic.Bool
	arrived, release := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if hangs.Load() {
			close(arrived)
			<-release
		}
		w.Write([]byte(setOf(jose.JSONWebKey{KeyID: "a", Key: key.Public()})))
	}))
	defer server.Close()
	v := validator(must(NewEndpoint(server.URL, nil)))
	hangs.Store(true)
	refused := make(chan error)
	go func() {
		_, _, err := v.Check(sign(jwt.SigningMethodES256, key, "unknown", nil), at(0))
		refused <- err
	}()
	<-arrived
	if _, _, err := v.Check(sign(jwt.SigningMethodES256, key, "a", nil), at(7200)); err != nil {
		t.Error(err)
	}
	if close(release); <-refused == nil {
		t.Error("the unknown key is valid")
	}
}

func TestBadKeyFiles(t *testing.T) {
	for _, text := range []string{"", "{}", `{"keys":[]}`, setOf(jose.JSONWebKey{Key: []byte("shared")}), setOf(jose.JSONWebKey{Key: newKey().Public()}) + strings.Repeat(" ", maxDocument)} {
		if _, err := NewKeySet(fileWith(t, text), time.Hour, at(0), nil); err == nil {
			t.Errorf("%.40q is a key set", text)
		}
	}
}

func FuzzToken(f *testing.F) {
	v := validator(fileWith(f, setOf(jose.JSONWebKey{KeyID: "a", Key: newKey().Public()})))
	f.Add(sign(jwt.SigningMethodES256, newKey(), "a", nil))
	f.Add(sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "a", jwt.MapClaims{"scope": []any{"a", []any{}}}))
	f.Fuzz(func(t *testing.T, token string) {
		if _, _, err := v.Check(token, at(0)); err == nil {
			t.Error("a token is valid, although nobody has the key")
		}
		if subject, _, err := (Validator{Unsecured: true, SubjectClaim: "sub", ScopeClaim: "scope", Scopes: []string{"a"}}).Check(token, at(0)); err == nil && subject == "" {
			t.Error("a token is valid without a user")
		}
	})
}
