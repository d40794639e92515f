package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"blumfeld/integration/process"
	"blumfeld/security/certs"
)

// withTLS can begin an address for `dial`.
const withTLS = "SSL://"

// kafkaWithTLS returns a Kafka with a second listener.
func kafkaWithTLS(ctx context.Context, work, launcher string) (*broker, error) {
	l, err := newListeners(work)
	if err != nil {
		return nil, err
	}
	const controllerOffset = 1000 // of the launcher
	n := kafkaNode{launcher: launcher, state: filepath.Join(work, "kafka"), port: l.plainPort,
		properties: l.properties(fmt.Sprint(",CONTROLLER://127.0.0.1:", l.plainPort+controllerOffset))}
	if _, err := n.command(ctx, "install"); err != nil {
		return nil, err
	}
	b := n.broker()
	b.tlsAddr = l.tlsAddr()
	return b, nil
}

func blumfeldWithTLS(binary, work string, args ...string) (*broker, error) {
	l, err := newListeners(work)
	if err != nil {
		return nil, err
	}
	args = append(args, process.Overrides(l.properties("")...)...)
	b := blumfeldNode(process.Options{Binary: binary, Dir: filepath.Join(work, "blumfeld"), Port: l.plainPort, Args: args})
	b.tlsAddr = l.tlsAddr()
	return b, nil
}

// listeners has the ports and the key store of one broker.
type listeners struct {
	plainPort, tlsPort int
	keys               string
}

func newListeners(work string) (l listeners, err error) {
	for _, port := range []*int{&l.plainPort, &l.tlsPort} {
		if *port, err = process.FreePort(); err != nil {
			return l, err
		}
	}
	ca, err := certs.NewAuthority("bench", time.Now(), 24*time.Hour)
	if err != nil {
		return l, err
	}
	own, err := ca.Issue("broker", []string{"127.0.0.1"}, time.Now(), 24*time.Hour)
	if err != nil {
		return l, err
	}
	l.keys = filepath.Join(work, "keys.pem")
	return l, os.WriteFile(l.keys, []byte(own.KeyPEM()+own.CertificatePEM()), 0o600)
}

func (l listeners) tlsAddr() string { return fmt.Sprint(withTLS, "127.0.0.1:", l.tlsPort) }

// properties names one cipher suite, because the brokers prefer different ones.
func (l listeners) properties(moreListeners string) []string {
	return slices.Concat(loadSettings, []string{
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,%s%s", l.plainPort, l.tlsAddr(), moreListeners),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + l.keys, "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
	})
}

// encrypt has the key exchange of Kafka's Java client. It does not check the certificate of the bench's own broker.
func encrypt(conn net.Conn) net.Conn {
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}})
}
