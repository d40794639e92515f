// Package certs implements Kafka's TLS configuration: key stores, trust stores, protocol versions, cipher suites and
// the mapping from certificates to principals. It also issues certificates. It owns the loaded key material and does
// not depend on listeners or on the source of its settings.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"
)

// Config has the values of Kafka's keys ssl.*, for a server or a client.
type Config struct {
	Keys, Trust  Store
	KeyPassword  string   // ssl.key.password
	Protocols    []string // ssl.enabled.protocols; empty means TLS 1.2 and 1.3
	CipherSuites []string // ssl.cipher.suites; empty means those of crypto/tls
	// SkipHostCheck is true if ssl.endpoint.identification.algorithm is empty. A client then still checks the issuer.
	SkipHostCheck bool
	// Plugins has the keys that replace a part of Java's TLS, with their values. Each of them is an error.
	Plugins map[string]string
}

// Server returns the settings of a listener.
func (c Config) Server(clientAuth tls.ClientAuthType) (*tls.Config, error) {
	t, err := c.load(x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, err
	}
	return forServer(t, clientAuth)
}

// Client returns the settings of a client. The caller passes them to ForHost, or sets ServerName in a clone.
func (c Config) Client() (*tls.Config, error) {
	t, err := c.load(x509.ExtKeyUsageClientAuth)
	if err != nil {
		return nil, err
	}
	return c.forClient(t), nil
}

func (c Config) load(usage x509.ExtKeyUsage) (*tls.Config, error) {
	keys, trust, err := c.read()
	if err != nil {
		return nil, err
	}
	t, _, err := c.decode(keys, trust)
	if err != nil {
		return nil, err
	}
	return withBest(t, t.Certificates, usage, time.Now()), nil
}

func (c Config) read() (keys, trust []byte, err error) {
	if keys, err = c.Keys.readKeys(); err != nil {
		return nil, nil, c.keysError(err)
	}
	if trust, err = c.Trust.read(); err != nil {
		return nil, nil, c.trustError(err)
	}
	return keys, trust, nil
}

// decode returns the settings that servers and clients have in common. Without a trust store, the system's authorities apply.
func (c Config) decode(keys, trust []byte) (t *tls.Config, skipped []error, err error) {
	for _, key := range slices.Sorted(maps.Keys(c.Plugins)) {
		return nil, nil, fmt.Errorf("%s=%s is not supported: Blumfeld cannot load Java classes", key, c.Plugins[key])
	}
	if t, err = negotiable(c.Protocols, c.CipherSuites); err != nil {
		return nil, nil, err
	}
	var entries []error
	if !c.Keys.empty() {
		if t.Certificates, entries, err = ownCertificates(keys, c.Keys.Password, c.KeyPassword); err != nil {
			return nil, nil, c.keysError(err)
		}
		for _, err := range entries {
			skipped = append(skipped, c.keysError(err))
		}
	}
	if !c.Trust.empty() {
		if t.RootCAs, entries, err = authorities(trust, c.Trust.Password); err != nil {
			return nil, nil, c.trustError(err)
		}
		for _, err := range entries {
			skipped = append(skipped, c.trustError(err))
		}
	}
	return t, skipped, nil
}

func (c Config) keysError(err error) error { return c.Keys.explain("ssl.keystore", "key", err) }

func (c Config) trustError(err error) error {
	return c.Trust.explain("ssl.truststore", "certificates", err)
}

func forServer(common *tls.Config, clientAuth tls.ClientAuthType) (*tls.Config, error) {
	if len(common.Certificates) == 0 {
		return nil, errors.New("TLS requires ssl.keystore.location or ssl.keystore.key")
	}
	t := common.Clone()
	t.ClientAuth, t.ClientCAs = clientAuth, t.RootCAs
	// Small first records help a browser, which shows a page before it has all of it. A Kafka client waits for the whole response.
	t.DynamicRecordSizingDisabled = true
	return t, nil
}

func (c Config) forClient(common *tls.Config) *tls.Config {
	t := common.Clone()
	if c.SkipHostCheck {
		verifyServer(t, func(*x509.Certificate) error { return nil })
	}
	return t
}

// ForHost returns a client's settings for the connections to one host. Like Java, and unlike crypto/tls, they accept the host as the common
// name of a certificate that has no DNS name.
func ForHost(client *tls.Config, host string) *tls.Config {
	t := client.Clone()
	t.ServerName = host
	if !t.InsecureSkipVerify {
		verifyServer(t, func(leaf *x509.Certificate) error {
			if len(leaf.DNSNames) == 0 && net.ParseIP(host) == nil {
				leaf = &x509.Certificate{DNSNames: []string{leaf.Subject.CommonName}}
			}
			return leaf.VerifyHostname(host)
		})
	}
	return t
}

// verifyServer replaces the check of the server's name. crypto/tls can turn it off only together with the check of the issuer.
func verifyServer(t *tls.Config, checkName func(leaf *x509.Certificate) error) {
	roots, checkSuite := t.RootCAs, t.VerifyConnection
	t.InsecureSkipVerify = true
	t.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates
		err := verify(chain, x509.VerifyOptions{Roots: roots})
		if err == nil {
			err = checkName(chain[0])
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		if checkSuite != nil {
			return checkSuite(state)
		}
		return nil
	}
}

// verify checks the first certificate of a chain.
func verify(chain []*x509.Certificate, o x509.VerifyOptions) error {
	o.Intermediates = x509.NewCertPool()
	for _, issuer := range chain[1:] {
		o.Intermediates.AddCert(issuer)
	}
	_, err := chain[0].Verify(o)
	return err
}
