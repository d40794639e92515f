package web

import (
	"context"
	"net/http"
	"sync"
	"time"

	"blumfeld/security/sasl"
)

// stay is the login of a request that can last for hours, such as the trace, or of the work that it leaves in the background. The login is
// checked again when somebody asks for the visitor, so a stay needs no goroutine.
type stay struct {
	now   func() time.Time
	holds func() bool

	mu      sync.Mutex
	checked time.Time
	over    bool
}

type stayKey struct{}

func (s *stay) ended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.now(); !s.over && now.Sub(s.checked) >= rememberLogin {
		s.checked, s.over = now, !s.holds()
	}
	return s.over
}

// withStay returns the context of a request that `identify` has admitted. Its password was right once, so a further check is no guess.
func (a *access) withStay(r *http.Request, who sasl.Login) context.Context {
	c, s := connectionOf(r.Context()), &stay{now: a.now}
	l := a.listener(c.Listener)
	switch user, password, hasPassword := r.BasicAuth(); {
	case c.Session != nil:
		s.holds = func() bool { return c.Session(a.now()) == nil }
	case !who.Expires.IsZero():
		s.holds = func() bool { return a.now().Before(who.Expires) }
	case hasPassword && l.Users != nil:
		s.holds = func() bool {
			_, err := l.Users.CheckPassword(user, password)
			return err == nil
		}
	case hasPassword && a.login != nil && c.Principal == "" && (a.authorizer || l.Authenticates() || !a.isLocal(r)):
		s.now, s.holds = a.login.Now, func() bool {
			want, err := a.login.Password()
			return err == nil && equal(password, want)
		}
	default:
		return r.Context()
	}
	s.checked = s.now()
	return context.WithValue(r.Context(), stayKey{}, s)
}
