package door

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"

	"blumfeld/broker/config"
)

// reissueFor returns Door.reissue. A listener on all interfaces can advertise each address at which a connection arrives.
func (o Options) reissueFor(l config.Listener) func(*x509.Certificate, net.Addr) *tls.Certificate {
	if o.Reissue == nil {
		return nil
	}
	everywhere := l.Host == "" || net.ParseIP(l.Host).IsUnspecified()
	return func(stored *x509.Certificate, local net.Addr) *tls.Certificate {
		if host, _, err := net.SplitHostPort(local.String()); err == nil && everywhere {
			return o.Reissue(stored, host)
		}
		return o.Reissue(stored)
	}
}

func (d *Door) settingsFor(nc net.Conn) *tls.Config {
	settings := d.certificates.Server()
	if d.reissue != nil {
		if better := d.reissue(settings.Certificates[0].Leaf, nc.LocalAddr()); better != nil {
			settings = settings.Clone()
			settings.Certificates = []tls.Certificate{*better}
		}
	}
	return settings
}

// distrusts reports whether a handshake has failed as it does when the client refuses the broker's certificate. With TLS 1.3, OpenSSL does not
// encrypt its alert, which then looks like a damaged record. crypto/tls exports no type for these alerts.
func distrusts(err error) bool {
	alert, ok := errors.AsType[*net.OpError](err)
	return ok && (alert.Op == "remote error" && strings.Contains(alert.Error(), "certificate") || strings.HasSuffix(alert.Error(), "bad record MAC"))
}
