package certs

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// flaws ranks the keys of a store: a wrong purpose is worse than a wrong time. crypto/tls looks at neither when it chooses a key.
func flaws(c *x509.Certificate, usage x509.ExtKeyUsage, now time.Time) (n int) {
	limited := len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	if limited && !slices.Contains(c.ExtKeyUsage, usage) || c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageDigitalSignature == 0 {
		n += 2
	}
	if now.Before(c.NotBefore) || now.After(c.NotAfter) {
		n++
	}
	return n
}

// withBest returns t with those of the keys that have the fewest flaws. If t has them, it returns t itself, whose sessions can be resumed.
func withBest(t *tls.Config, keys []tls.Certificate, usage x509.ExtKeyUsage, now time.Time) *tls.Config {
	var best []tls.Certificate
	fewest := 0
	for i, k := range keys {
		if n := flaws(k.Leaf, usage, now); i == 0 || n < fewest {
			best, fewest = []tls.Certificate{k}, n
		} else if n == fewest {
			best = append(best, k)
		}
	}
	if t != nil && !slices.EqualFunc(best, t.Certificates, func(a, b tls.Certificate) bool { return a.Leaf == b.Leaf }) {
		t = t.Clone()
		t.Certificates = best
	}
	return t
}

// at returns l with the best keys for this time.
func (l *loaded) at(now time.Time) *loaded {
	next := *l
	next.server = withBest(l.server, l.keys, x509.ExtKeyUsageServerAuth, now)
	next.client = withBest(l.client, l.keys, x509.ExtKeyUsageClientAuth, now)
	return &next
}
