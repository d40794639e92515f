// Package door implements the connection handshake: TLS, then SASL authentication. A [Door] owns each new connection
// until the client is authenticated, and no request reaches a handler before then. The package does not contain
// authorization or the handling of later requests.
package door

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"blumfeld/broker/api"
	"blumfeld/internal/audit"
	"blumfeld/internal/lib/oserr"
	"blumfeld/security/acl"
	"blumfeld/security/certs"
	"blumfeld/security/sasl"
)

// Door is the security of one listener. A PLAINTEXT listener has none.
type Door struct {
	listener     string
	certificates *certs.Source                                                   // nil without TLS
	reissue      func(stored *x509.Certificate, local net.Addr) *tls.Certificate // can be nil
	rules        certs.Rules
	sasl         sasl.Server // nil without SASL
	// unnamed is this node's certificate if clients can have its principal too. Then it replaces isNode.
	unnamed *x509.Certificate
	// isNode reports whether a principal is the one with which this node itself connects to this listener of other
	// nodes.
	isNode       func(principal string) bool
	maxFrame     int32 // before the login
	failureDelay time.Duration
	now          func() time.Time
	auditLog     *audit.Log
	pending      pendingConns
	batches      sync.Pool // for the writes of a TLSConn
	failures     atomic.Int64
	logins       atomic.Int64
	sessions     sasl.Counts
}

// CountFailedLogin notes that a TLS handshake has failed, or that a client's proof of its identity was refused.
func (d *Door) CountFailedLogin() { d.failures.Add(1) }

// RecordFailedLogin is CountFailedLogin for a Kafka client, and also adds the failure to the audit log.
func (d *Door) RecordFailedLogin(nc net.Conn, cause error) {
	d.CountFailedLogin()
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	if failure, ok := errors.AsType[*net.OpError](cause); ok {
		cause = failure.Err // without the client's port, so that repetitions are aggregated
	}
	d.auditLog.Record(audit.FailedAuthentication(audit.Actor{Address: host, Via: audit.Kafka, Listener: d.listener}, cause))
}

// FailedLogins returns the number of these failures.
func (d *Door) FailedLogins() int64 { return d.failures.Load() }

// Logins returns the number of connections that have passed TLS and SASL.
func (d *Door) Logins() int64 { return d.logins.Load() }

// Sessions returns what has become of the logins with SASL.
func (d *Door) Sessions() *sasl.Counts { return &d.sessions }

// Entry is a connection that has passed the door.
type Entry struct {
	// Conn has the bytes after the login, without TLS.
	Conn     net.Conn
	Identity api.Identity
	// Session is not nil after a login with SASL. The client can repeat the login on the connection.
	Session *sasl.Session
	// OnlyHTTP is true if the client has begun with HTTP where the listener needs SASL or TLS. So it has not logged in.
	OnlyHTTP bool
	// Encrypted is true with TLS. Then Go reads the bytes that are written to Conn, so they must not be pages of a
	// mapped file.
	Encrypted bool
}

// admitTime is how long a client may take for TLS and SASL together.
const admitTime = 10 * time.Second

// Admit takes a new connection through the door. `versions` answers ApiVersions. The end of ctx interrupts it. It
// leaves the connection without deadlines, and closes it only if too many others wait. The error is io.EOF if the
// client has left without a failure.
func (d *Door) Admit(ctx context.Context, nc net.Conn, versions func(*api.Request) api.Reply) (Entry, error) {
	nc.SetDeadline(time.Now().Add(admitTime))
	stop := context.AfterFunc(ctx, func() { nc.SetDeadline(time.Unix(1, 0)) })
	conn := d.pending.enter(nc)
	defer d.pending.leave(conn) // also after a panic
	e, err := d.admit(ctx, conn, versions)
	switch {
	case !stop():
		return Entry{}, ctx.Err()
	case d.pending.leave(conn):
		return Entry{}, errCrowded
	case errors.Is(err, os.ErrDeadlineExceeded):
		return Entry{}, fmt.Errorf("client sent %d bytes but did not complete the handshake or authentication within %v", conn.received, admitTime)
	case err != nil:
		return Entry{}, err
	}
	nc.SetDeadline(time.Time{})
	if e.Conn == conn {
		e.Conn = nc
	}
	e.Identity.Node = d.fromNode(e)
	if !e.OnlyHTTP {
		d.logins.Add(1)
	}
	return e, nil
}

func (d *Door) admit(ctx context.Context, nc net.Conn, versions func(*api.Request) api.Reply) (Entry, error) {
	if d.certificates == nil {
		return d.login(ctx, nc, false, versions)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(nc, first); err != nil {
		return Entry{}, err
	}
	e := Entry{Conn: &replayed{nc, first}, Identity: api.Identity{Principal: acl.Anonymous}}
	if 'A' <= first[0] && first[0] <= 'Z' { // the name of a method
		e.OnlyHTTP = true
		return e, nil
	} else if first[0] != tlsHandshake {
		return Entry{}, errors.New("the listener requires TLS, but the client connected without it: check the client's security.protocol")
	}
	secured, err := d.shakeHands(e.Conn)
	if err != nil {
		return Entry{}, err
	}
	if d.sasl != nil {
		return d.login(ctx, secured, true, versions)
	}
	e.Conn, e.Encrypted = secured, true
	if chains := secured.ConnectionState().VerifiedChains; len(chains) > 0 {
		e.Identity.Principal, err = d.principalOf(chains[0][0])
	}
	if err != nil {
		d.RecordFailedLogin(nc, err)
	}
	return e, err
}

func (d *Door) shakeHands(nc net.Conn) (*TLSConn, error) {
	c := newTLSConn(nc, d.settingsFor(nc), &d.batches)
	err := c.Handshake()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || oserr.Is(err, syscall.ECONNRESET) || oserr.Is(err, syscall.EPIPE) {
		return nil, errors.New("client disconnected during the TLS handshake: it may not trust the broker's certificate")
	} else if err != nil {
		d.RecordFailedLogin(nc, err)
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return nil, fmt.Errorf("client certificate %q rejected: %w", certs.Subject(refused.UnverifiedCertificates[0]), refused.Err)
	}
	switch {
	case distrusts(err):
		return nil, fmt.Errorf("TLS handshake failed: the client probably does not trust the broker's certificate; "+
			"configure its CA certificate with ssl.ca.location or ssl.truststore.location, and check the host name: %w", err)
	case err != nil:
		return nil, fmt.Errorf("TLS handshake failed: %w", err)
	}
	return c, nil
}

// principalOf returns the principal of a client with this certificate.
func (d *Door) principalOf(c *x509.Certificate) (string, error) {
	name, err := d.rules.Apply(certs.Subject(c))
	if err != nil {
		return "", err
	}
	return "User:" + name, nil
}
