package door

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/audit"
	"blumfeld/internal/kerberos"
)

// Options configure the doors of a node.
type Options struct {
	Values       config.Values
	Listeners    config.Listeners
	Certificates Certificates
	// Reissue returns a certificate instead of a stored one that does not fit these hosts, or else nil. It can be nil.
	Reissue func(stored *x509.Certificate, hosts ...string) *tls.Certificate
	// Image returns the newest metadata, or nil while the node has none.
	Image    func() *metadata.Image
	AuditLog *audit.Log // can be nil
	Now      func() time.Time
	Logger   *slog.Logger

	replays *kerberos.Replays // one for all listeners, or a login at one could be replayed at another
}

// Shared returns options whose doors have their memory of logins in common, also if they come from several calls of New and Add.
func (o Options) Shared() Options {
	if o.replays == nil {
		o.replays = new(kerberos.Replays)
	}
	return o
}

// Doors has the door of each secured listener, by its name.
type Doors map[string]*Door

// New reads the certificates and logins of all listeners. A setting that it cannot honour is an error.
func New(o Options) (Doors, error) {
	doors := make(Doors)
	o = o.Shared()
	for _, l := range append(o.Listeners.Controller, o.Listeners.Bound...) {
		if !l.HasTLS() && !l.HasSASL() {
			continue
		}
		d, err := newDoor(o, l)
		if err == nil {
			err = d.knowNodes(o, doors)
		}
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
		doors[l.Name] = d
	}
	return doors, nil
}

func newDoor(o Options, l config.Listener) (d *Door, err error) {
	v := o.Values.ForListener(l.Name)
	d = &Door{
		listener: l.Name, now: o.Now, auditLog: o.AuditLog, maxFrame: int32(config.SASLServerMaxReceiveSize.Of(v)),
		failureDelay: config.Millis(config.ConnectionFailedAuthenticationDelayMs.Of(v)),
		certificates: o.Certificates.Sources[l.Name],
		reissue:      o.reissueFor(l),
		isNode:       func(string) bool { return false },
	}
	if l.HasTLS() && d.certificates == nil {
		return nil, errors.New("certificates were not loaded")
	}
	if d.rules, err = v.PrincipalRules(); err != nil {
		return nil, err
	}
	if l.HasSASL() {
		d.sasl, err = mechanisms(o, l)
	}
	return d, err
}
