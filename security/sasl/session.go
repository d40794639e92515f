// Package sasl implements the broker side of SASL authentication: the sequence of requests, session lifetimes (KIP-368)
// and each mechanism's messages. It owns the session state and does not depend on connections, request encoding,
// credential storage or the clock.
package sasl

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The names of the mechanisms.
const (
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	GSSAPI      = "GSSAPI"
)

// Login is what a client has proved.
type Login struct {
	Principal string    // for example User:alice
	ByToken   bool      // with a delegation token
	TokenID   string    // of this token
	Expires   time.Time // the end of the credential; zero if it has none
}

// Exchange gets each message of a client, and returns the reply. The last reply comes with a Login. The message is valid only during the call.
// An error must not contain a secret. It goes to the log; the client learns only that the login has failed.
type Exchange func(message []byte, now time.Time) (reply []byte, login *Login, err error)

// Mechanism is a way to log in.
type Mechanism struct {
	Begin func() Exchange
	// CheckPassword and CheckBearer are logins without an exchange, for HTTP. A mechanism has at most one of them.
	CheckPassword func(name, password string, now time.Time) (Login, error)
	CheckBearer   func(token string, now time.Time) (Login, error)
	// Revoked reports whether the user or the token of a login is gone. Each request asks, so it must be cheap. It can be nil.
	Revoked func(l Login, now time.Time) bool
	// MaxSession is connections.max.reauth.ms; 0 means no limit.
	MaxSession time.Duration
}

// Server has the mechanisms of a listener by their names.
type Server map[string]Mechanism

// Names returns the names of the mechanisms.
func (s Server) Names() []string { return slices.Sorted(maps.Keys(s)) }

// maxSteps ends an exchange that would go on for ever. SCRAM and a refused token need two steps, and Kerberos up to three.
const maxSteps = 4

// Counts says what has become of sessions after their first login.
type Counts struct {
	Renewed, Failed atomic.Int64 // further logins
	Expired         atomic.Int64 // sessions that were used after their end
}

// Session is the state of one connection. After an error of Handshake or Authenticate, the connection must end: see Err.
type Session struct {
	Server Server
	// Lasts reports whether the session of a principal never ends, unless it begins with a delegation token. It can be nil.
	Lasts func(principal string) bool
	// Counts is shared by the sessions of a listener. It can be nil.
	Counts *Counts

	mechanism string
	exchange  Exchange // not nil between the handshake and the last step
	steps     int
	login     *Login    // nil before the first success
	ends      time.Time // zero: never
	err       error
	expired   atomic.Bool // it is in Counts.Expired
}

// Login returns the current login, or nil.
func (s *Session) Login() *Login { return s.login }

// Mechanism returns the name of the mechanism that the client has chosen.
func (s *Session) Mechanism() string { return s.mechanism }

// Err returns the reason to end the connection, or nil.
func (s *Session) Err() error { return s.err }

// Exchanging reports whether the session waits for a step of a mechanism.
func (s *Session) Exchanging() bool { return s.exchange != nil }

// Check returns an error unless the client may send other requests than those of SASL.
func (s *Session) Check(now time.Time) error {
	switch {
	case s.err != nil:
		return s.err
	case s.login == nil || s.exchange != nil:
		return errors.New("received a request before SASL authentication completed")
	case !s.ends.IsZero() && now.After(s.ends):
		return s.expire("has expired")
	}
	// Deviation: in Kafka a deleted user keeps its connections, and a super user could create itself again.
	if revoked := s.Server[s.mechanism].Revoked; revoked != nil && revoked(*s.login, now) && !s.lasts() {
		return s.expire("ended because its user or token is no longer valid")
	}
	return nil
}

func (s *Session) expire(how string) error {
	if s.Counts != nil && !s.expired.Swap(true) {
		s.Counts.Expired.Add(1)
	}
	return fmt.Errorf("the SASL session of %s %s", s.login.Principal, how)
}

func (s *Session) lasts() bool {
	return s.Lasts != nil && !s.login.ByToken && s.Lasts(s.login.Principal)
}

// Handshake begins a login. As in Kafka, a client can log in again only if its session has an end. The error is for the client.
func (s *Session) Handshake(mechanism string) *kerr.Error {
	m, known := s.Server[mechanism]
	switch {
	case s.login != nil && s.exchange == nil && s.ends.IsZero():
		return kerr.IllegalSaslState // the session continues
	case s.err != nil || s.exchange != nil:
		return s.Interrupt("SaslHandshake")
	case !known:
		return s.fail(kerr.UnsupportedSaslMechanism, fmt.Errorf("mechanism %.30q is not one of the enabled mechanisms %v", mechanism, s.Server.Names()))
	case s.login != nil && mechanism != s.mechanism:
		return s.fail(kerr.UnsupportedSaslMechanism, fmt.Errorf("the client changed its mechanism from %s to %s", s.mechanism, mechanism))
	}
	s.mechanism, s.exchange, s.steps = mechanism, m.Begin(), 0
	return nil
}

// Authenticate takes a step of the login. After the last step, `lifetime` is the length of the session, or 0 if it has no end.
func (s *Session) Authenticate(message []byte, now time.Time) (reply []byte, lifetime time.Duration, _ *kerr.Error) {
	switch {
	case s.exchange == nil && s.login != nil && s.err == nil:
		return nil, 0, kerr.IllegalSaslState // the session continues
	case s.exchange == nil:
		return nil, 0, s.fail(kerr.IllegalSaslState, errors.New("no mechanism was selected with SaslHandshake"))
	}
	reply, login, err := s.exchange(message, now)
	switch s.steps++; {
	case err != nil:
	case login == nil && s.steps < maxSteps:
		return reply, 0, nil
	case login == nil:
		err = errors.New("too many authentication steps")
	case s.login != nil && (login.Principal != s.login.Principal || login.ByToken != s.login.ByToken):
		err = fmt.Errorf("the client changed its principal from %s to %s", s.login.Principal, login.Principal)
	}
	if err != nil {
		return nil, 0, s.fail(kerr.SaslAuthenticationFailed, fmt.Errorf("%s: %w", s.mechanism, err))
	}
	if s.login != nil && s.Counts != nil {
		s.Counts.Renewed.Add(1)
	}
	s.login, s.exchange, s.ends = login, nil, login.Expires
	if most := s.Server[s.mechanism].MaxSession; most > 0 && (s.ends.IsZero() || most < s.ends.Sub(now)) {
		s.ends = now.Add(most)
	}
	if s.ends.IsZero() || s.lasts() {
		s.ends = time.Time{}
		return reply, 0, nil
	}
	lifetime = s.ends.Sub(now)
	s.ends = now.Add(lifetime) // by the monotonic clock, as the client counts
	return reply, max(lifetime, time.Millisecond), nil
}

// Interrupt fails a login, because the client has sent another request between its steps. The error is for the client.
func (s *Session) Interrupt(request string) *kerr.Error {
	return s.fail(kerr.IllegalSaslState, fmt.Errorf("unexpected %s request during authentication", request))
}

// ErrFailed is wrapped by the error of a failed session.
var ErrFailed = errors.New("SASL authentication failed")

func (s *Session) fail(code *kerr.Error, cause error) *kerr.Error {
	if s.exchange = nil; s.err == nil {
		s.err = fmt.Errorf("%w: %w", ErrFailed, cause)
		if s.login != nil && s.Counts != nil {
			s.Counts.Failed.Add(1)
		}
	}
	return code
}
