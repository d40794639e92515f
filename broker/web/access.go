package web

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"blumfeld/security/acl"
	"blumfeld/security/sasl"
)

// Every client can read the health checks. On a listener that authenticates, the console and the metrics need the same proof as Kafka's
// protocol: a SASL user or a certificate. On other listeners they are open to two groups of clients:
//
//   - Programs on this machine need no password. They use a listener with a loopback address. If the user has set no password, they can
//     also connect over loopback to a listener for all interfaces, but not through a proxy.
//   - All other clients need the password. If the user has set no password, they cannot log in.
//
// The header Host must name this machine, for all of them. Otherwise a foreign web page could use a host name of its own for the address of the
// broker, and read the responses in the user's browser. This attack is called DNS rebinding.

// Login configures the password for the console and the metrics.
type Login struct {
	// Password returns the password. It must not be empty. The handler calls Password at each login, so a new password takes effect immediately.
	Password func() (string, error)
	// Hosts are the host names in advertised.listeners.
	Hosts []string
	Now   func() time.Time
	// Warn logs a warning. It must limit repeated messages, because a client can cause a warning with each request.
	Warn func(message string, args ...any)
}

const (
	howToOpen = "Without a password, the console and /metrics are available only from the broker's host. Connect to localhost, 127.0.0.1 " +
		"or [::1], without a proxy.\nTo allow remote access, set a password: start the broker with --console FILE, or its container with " +
		"-e CONSOLE_PASSWORD=...\n"
	foreignHost = "The host in the URL must be an IP address, a name without dots, or a name listed in the broker's advertised.listeners or blumfeld.console.hosts.\n"
)

type loopbackKey struct{}

// OnLoopback marks the context of a connection. Call it if only this machine can connect to the listener.
func OnLoopback(connection context.Context) context.Context {
	return context.WithValue(connection, loopbackKey{}, true)
}

type overLoopbackKey struct{}

// OverLoopback marks the context of a connection to a listener that other machines can reach. Call it if both ends of the connection have
// a loopback address, and the broker is not in a container: there, connections to a published port can look the same.
func OverLoopback(connection context.Context) context.Context {
	return context.WithValue(connection, overLoopbackKey{}, true)
}

// consoleUser is the principal of a visitor with the password of the console, if there is an authorizer.
const consoleUser = "User:console"

// access decides which clients can see the console and the metrics, and who they are.
type access struct {
	login      *Login // nil if the user has set no password
	wrong      *wrongPasswords
	listener   func(name string) Listener
	hosts      []string
	authorizer bool
	now        func() time.Time
	logins     func() *logins // most brokers never need them
}

func newAccess(o Options) *access {
	a := &access{
		login: o.Login, listener: o.listener, hosts: o.Hosts, authorizer: o.Rights != nil, now: o.Now,
		logins: sync.OnceValue(func() *logins { return newLogins(o.Now, o.Warn) }),
	}
	if o.Login != nil {
		a.wrong, a.hosts = newWrongPasswords(), slices.Concat(o.Hosts, o.Login.Hosts)
	}
	return a
}

// protect returns a handler that answers only clients with access. h finds the visitor with PrincipalOf.
func (a *access) protect(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, ok := a.identify(w, r)
		if !ok {
			return
		}
		if admitted := connectionOf(r.Context()).Admitted; admitted != nil {
			admitted()
		}
		ctx := context.WithValue(a.withStay(r, who), principalKey{}, who.Principal)
		if !who.Expires.IsZero() { // a live page ends with its token
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, who.Expires.Sub(a.now()))
			defer cancel()
		}
		h.ServeHTTP(w, r.WithContext(ctx))
	})
}

// identify returns the visitor. If there is none, it writes a response with the reason.
func (a *access) identify(w http.ResponseWriter, r *http.Request) (who sasl.Login, ok bool) {
	c := connectionOf(r.Context())
	l := a.listener(c.Listener)
	// A browser always sends this header with TLS. Other programs can use any name in the broker's certificate, such as that of a load balancer.
	isProgram := l.Authenticates() && c.Encrypted && r.Header.Get("Sec-Fetch-Site") == ""
	switch {
	case c.Session != nil && c.Session(a.now()) != nil:
		w.Header().Set("Connection", "close")
		plain(w, http.StatusForbidden, "This connection's SASL session has expired.\n")
	case c.Session != nil:
		return sasl.Login{Principal: c.Principal}, true
	case !l.Authenticates() && a.isLocal(r) && !a.wantsPassword(r):
		return sasl.Login{Principal: acl.Anonymous}, true
	case !l.Authenticates() && a.login == nil:
		plain(w, http.StatusForbidden, howToOpen)
	case !isProgram && !a.knows(r.Host):
		plain(w, http.StatusForbidden, foreignHost)
	case l.Users != nil: // as for Kafka's clients, a certificate does not replace SASL
		return a.logins().admit(w, r, c.Listener, l.Users)
	case c.Principal != "":
		return sasl.Login{Principal: c.Principal}, true
	case a.login == nil:
		plain(w, http.StatusForbidden, "This page requires a client certificate.\n")
	case a.authorizer:
		return sasl.Login{Principal: consoleUser}, a.admits(w, r)
	default:
		return sasl.Login{Principal: acl.Anonymous}, a.admits(w, r)
	}
	return who, false
}

// wantsPassword reports whether a local visitor wants the rights of consoleUser. A browser sends a password only after it was asked for one, so
// the parameter `login` makes the broker ask.
func (a *access) wantsPassword(r *http.Request) bool {
	_, _, hasPassword := r.BasicAuth()
	return a.authorizer && a.login != nil && (hasPassword || r.URL.Query().Has("login"))
}

// admits reports whether the request has the password of the console. If not, it writes a response with the reason.
func (a *access) admits(w http.ResponseWriter, r *http.Request) bool {
	_, given, ok := r.BasicAuth() // this password belongs to no user, so every name is right
	if !ok {
		challenge(w, "This page requires the console password. Any user name is accepted.\n")
		return false
	}
	want, err := a.login.Password()
	if err != nil {
		a.login.Warn("failed to read the console password; users cannot sign in", "err", err)
		plain(w, http.StatusServiceUnavailable, "The broker cannot read the console password. See the broker log for details.\n")
		return false
	}
	right := equal(given, want)
	wait := a.wrong.check(a.wrong.attempt(clientOf(r), "", "", given), a.login.Now(), right)
	switch {
	case wait > 0:
		recordFailedLogin(r, tooMany(wait))
		delay(w, wait)
	case !right:
		recordFailedLogin(r, errors.New("incorrect console password"))
		a.login.Warn("console authentication failed: wrong password", "peer", r.RemoteAddr)
		challenge(w, "Wrong password.\n")
	}
	return right && wait == 0
}

// challenge writes the response after which a browser asks the user for a name and a password.
func challenge(w http.ResponseWriter, text string) {
	w.Header().Set("WWW-Authenticate", `Basic realm="Blumfeld", charset="UTF-8"`)
	plain(w, http.StatusUnauthorized, text)
}

// delay writes the response for a client that has guessed too often.
func delay(w http.ResponseWriter, wait time.Duration) {
	w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
	plain(w, http.StatusTooManyRequests, "Too many failed authentication attempts from this client. Try again in a minute.\n")
}

// equal compares two passwords. The time that it takes does not depend on the right password.
func equal(given, want string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(want))
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// clientOf returns the address of the client. A machine with IPv6 can often use all addresses of a /64 network. So clientOf returns the same
// address for all of them.
func clientOf(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // all connections are TCP connections, so there is no error
	ip := peer.Addr().Unmap()
	if !ip.Is6() {
		return ip
	}
	network, _ := ip.WithZone("").Prefix(64)
	return network.Addr()
}

// isLocal reports whether the request comes from this machine, and its URL names this machine.
func (a *access) isLocal(r *http.Request) bool {
	direct := a.login == nil && r.Context().Value(overLoopbackKey{}) != nil && !isForwarded(r.Header)
	return (direct || r.Context().Value(loopbackKey{}) != nil) && IsLocalName(withoutPort(r.Host))
}

// isForwarded reports whether a proxy has added a header: Via, Forwarded, X-Forwarded-For, X-Real-IP or one of their many relatives.
func isForwarded(h http.Header) bool {
	for name := range h {
		if name = strings.ToLower(name); name == "via" || strings.Contains(name, "forwarded") || strings.HasSuffix(name, "-ip") {
			return true
		}
	}
	return false
}

// IsLocalName reports whether a host name or IP address always means the machine itself.
func IsLocalName(host string) bool {
	switch strings.ToLower(host) {
	case "localhost", "127.0.0.1", "::1":
		return true
	}
	return false
}

// knows reports whether the header Host can mean this broker. It accepts the names in a.hosts, all IP addresses, and all names without a dot. A
// name without a dot belongs to the local network, for example the name of a container. A foreign web page cannot send such a header, because its
// host name has a dot.
func (a *access) knows(host string) bool {
	host = withoutPort(host)
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return host != "" && (!strings.Contains(host, ".") || slices.ContainsFunc(a.hosts, func(own string) bool { return strings.EqualFold(own, host) }))
}

// withoutPort returns the host of a header Host, without the brackets of an IPv6 address.
func withoutPort(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
}
