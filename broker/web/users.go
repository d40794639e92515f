package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"blumfeld/security/sasl"
)

const (
	// rememberLogin is how long a right password needs no new check. A browser sends it with each request, and SCRAM is slow on purpose. So an
	// old password also works this long after a change.
	rememberLogin = 10 * time.Second
	maxRemembered = 1000
)

// Users are the SASL users of a listener. The errors are only for the log.
type Users interface {
	CheckPassword(user, password string) (sasl.Login, error)
	CheckBearer(token string) (sasl.Login, error)
}

// logins checks the credentials that requests have for SASL users.
type logins struct {
	now   func() time.Time
	warn  func(message string, args ...any)
	wrong *wrongPasswords

	// turn has an element while a request checks a password. So guesses take at most one core, and each is counted before the next begins.
	turn chan struct{}
	// The attempts of one address for one user share a lane. Otherwise it could send many at once, and see which one does not wait for its turn.
	lanes [1024]sync.Mutex

	mu    sync.Mutex
	right map[[sha256.Size]byte]remembered // by listener, user and password
}

type remembered struct {
	sasl.Login
	until time.Time
}

func newLogins(now func() time.Time, warn func(string, ...any)) *logins {
	return &logins{
		now: now, warn: warn, wrong: newWrongPasswords(),
		turn: make(chan struct{}, 1), right: make(map[[sha256.Size]byte]remembered),
	}
}

// tooMany is the error for a client that must wait this long before its next attempt.
type tooMany time.Duration

func (tooMany) Error() string { return "too many failed authentication attempts" }

// admit returns the user of a request. If there is none, it writes a response with the reason.
func (l *logins) admit(w http.ResponseWriter, r *http.Request, listener string, users Users) (who sasl.Login, ok bool) {
	var err error
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if user, password, isBasic := r.BasicAuth(); isBasic {
		who, err = l.checkPassword(r, listener, users, user, password)
	} else if strings.EqualFold(scheme, "Bearer") {
		who, err = users.CheckBearer(strings.TrimSpace(token)) // nobody can guess a signature, so there is no limit
	} else {
		challenge(w, "This page requires the user name and password of a SASL user on this listener, or a bearer token.\n")
		return who, false
	}
	if err != nil && r.Context().Err() == nil {
		recordFailedLogin(r, err)
	}
	if wait, ok := errors.AsType[tooMany](err); ok {
		delay(w, time.Duration(wait))
	} else if err != nil && r.Context().Err() == nil {
		l.warn("HTTP authentication failed", "listener", listener, "peer", r.RemoteAddr, "err", err)
		challenge(w, "Invalid user name, password or token.\n")
	}
	return who, err == nil
}

// checkPassword takes the turn only if it does not remember the password. So the guesses of others do not delay a known client.
func (l *logins) checkPassword(r *http.Request, listener string, users Users, user, password string) (sasl.Login, error) {
	a := l.wrong.attempt(clientOf(r), listener, user, password)
	lane := &l.lanes[a.user%uint64(len(l.lanes))]
	lane.Lock()
	defer lane.Unlock()
	if wait := l.wrong.check(a, l.now(), true); wait > 0 {
		return sasl.Login{}, tooMany(wait)
	}
	if who, ok := l.recall(a.password); ok {
		return who, nil
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-r.Context().Done():
		l.wrong.check(a, l.now(), false) // the client has learned that this is not the remembered password
		return sasl.Login{}, context.Cause(r.Context())
	}
	if wait := l.wrong.check(a, l.now(), true); wait > 0 { // other lanes can have reached the limit of the address
		return sasl.Login{}, tooMany(wait)
	}
	who, err := users.CheckPassword(user, password)
	if err == nil {
		l.remember(a.password, who)
	} else {
		l.wrong.check(a, l.now(), false)
	}
	return who, err
}

func (l *logins) recall(key [sha256.Size]byte) (sasl.Login, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.right[key]
	return known.Login, l.now().Before(known.until)
}

func (l *logins) remember(key [sha256.Size]byte, who sasl.Login) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.right) == maxRemembered {
		clear(l.right)
	}
	l.right[key] = remembered{who, l.now().Add(rememberLogin)}
}
