package sasl

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/internal/lib/clocktest"
)

func plainAs(user string) kgosasl.Mechanism {
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

func TestLifetime(t *testing.T) {
	token := oauth.Auth{Token: password}.AsMechanism()
	for _, c := range []struct {
		client           kgosasl.Mechanism
		maxSession, want time.Duration
		lasts            bool
	}{
		{plainAs("alice"), 0, 0, false},
		{plainAs("alice"), time.Minute, time.Minute, false},
		{token, 0, time.Hour, false},
		{token, time.Minute, time.Minute, false},
		{token, 2 * time.Hour, time.Hour, false},
		{token, time.Minute, 0, true},
	} {
		s := &Session{Server: server(t, c.maxSession), Lasts: func(string) bool { return c.lasts }}
		if got, err := logIn(t, s, c.client, epoch()); got != c.want || err != nil {
			t.Errorf("%s, limit %v: lifetime %v, error %v; want %v", c.client.Name(), c.maxSession, got, err, c.want)
		}
		end := epoch().Add(c.want)
		if s.Check(end) != nil || (s.Check(end.Add(1)) == nil) != (c.want == 0) {
			t.Errorf("%s, limit %v: the session has another end than the client was told", c.client.Name(), c.maxSession)
		}
	}
}

// A token with the name of a node is no node. If its session lasted, it would outlive the token.
func TestSessionOfADelegationTokenAlwaysEnds(t *testing.T) {
	s := &Session{Server: server(t, time.Minute), Lasts: func(string) bool { return true }}
	if got, err := logIn(t, s, scram.Auth{User: "id", Pass: password, IsToken: true}.AsSha256Mechanism(), epoch()); got != time.Minute || err != nil {
		t.Errorf("lifetime %v, error %v", got, err)
	}
}

func TestFurtherLogin(t *testing.T) {
	later := epoch().Add(time.Hour)
	user := scram.Auth{User: "alice", Pass: password}
	for name, c := range map[string]struct {
		first, second kgosasl.Mechanism
		want          bool
	}{
		"the same":          {plainAs("alice"), plainAs("alice"), true},
		"another user":      {plainAs("alice"), plainAs("bob"), false},
		"wrong password":    {plainAs("alice"), plain.Auth{User: "alice", Pass: "x"}.AsMechanism(), false},
		"another mechanism": {user.AsSha256Mechanism(), user.AsSha512Mechanism(), false},
		"now with a token":  {user.AsSha256Mechanism(), scram.Auth{User: "id", Pass: password, IsToken: true}.AsSha256Mechanism(), false},
	} {
		s := &Session{Server: server(t, time.Minute)}
		logIn(t, s, c.first, epoch())
		_, err := logIn(t, s, c.second, later)
		if err == nil != c.want || s.Check(later) == nil != c.want || s.Check(epoch()) == nil != c.want {
			t.Errorf("%s: the login gives %v, and then a request %v", name, err, s.Check(later))
		}
	}
}

func TestStepsOutOfOrder(t *testing.T) {
	right := []byte("\x00alice\x00" + password)
	want := func(what string, s *Session, got, refusal *kerr.Error, ends bool) {
		t.Helper()
		if got != refusal || s.Err() != nil != ends || s.Check(epoch()) != nil != ends {
			t.Errorf("%s: refusal %v, session %v", what, got, s.Check(epoch()))
		}
	}
	s := &Session{Server: server(t, 0)}
	_, _, got := s.Authenticate(right, epoch())
	want("no handshake", s, got, kerr.IllegalSaslState, true)
	want("a handshake after a failure", s, s.Handshake(Plain), kerr.IllegalSaslState, true)

	s = &Session{Server: server(t, 0)}
	want("an unknown mechanism", s, s.Handshake("GSSAPI"), kerr.UnsupportedSaslMechanism, true)

	s = &Session{Server: server(t, time.Minute)}
	logIn(t, s, plainAs("alice"), epoch())
	if s.Handshake(Plain); s.Check(epoch()) == nil {
		t.Error("a request may come in the middle of a further login")
	}
	want("two handshakes", s, s.Handshake(Plain), kerr.IllegalSaslState, true)

	s = &Session{Server: server(t, 0)}
	logIn(t, s, plainAs("alice"), epoch())
	want("a handshake in a session without an end", s, s.Handshake(Plain), kerr.IllegalSaslState, false)
	_, _, got = s.Authenticate(right, epoch())
	want("a step after the last", s, got, kerr.IllegalSaslState, false)
}

func TestSessionLastsAsLongAsTheClientWasTold(t *testing.T) {
	began := time.Unix(1_700_000_000, 0)
	s := Session{Server: Server{OAuthBearer: {Begin: func() Exchange {
		return func([]byte, time.Time) ([]byte, *Login, error) {
			return nil, &Login{Expires: began.Add(time.Hour)}, nil
		}
	}}}}
	s.Handshake(OAuthBearer)
	_, lifetime, _ := s.Authenticate(nil, clocktest.Jumped(began, 0))
	if err := s.Check(clocktest.Jumped(began.Add(lifetime-time.Second), 5*time.Hour)); err != nil {
		t.Errorf("after a jump ahead: %v", err)
	}
	if s.Check(clocktest.Jumped(began.Add(lifetime+time.Second), -5*time.Hour)) == nil {
		t.Error("a jump back makes the session longer")
	}
}
