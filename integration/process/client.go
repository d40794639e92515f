package process

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// ClientOptions returns the options of a client for brokers that the test can kill at any moment. The client quickly
// notices the new leader of a partition.
func ClientOptions(addrs ...string) []kgo.Opt {
	const soon = 20 * time.Millisecond
	return []kgo.Opt{
		kgo.SeedBrokers(addrs...), kgo.Dialer(DialKilled), kgo.MetadataMinAge(soon),
		kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.UnknownTopicRetries(-1),
	}
}

// AdminLogin returns the further options of a client for a node that has started with --secure. They fit all nodes of its cluster.
func (o Options) AdminLogin() ([]kgo.Opt, error) {
	settings, password, err := o.AdminSecrets()
	return []kgo.Opt{kgo.Dialer(DialKilledTLS(settings)), kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism())}, err
}

// AdminSecrets returns the settings for TLS and the password of the user admin, for a node that has started with --secure.
func (o Options) AdminSecrets() (*tls.Config, string, error) {
	authority, err := os.ReadFile(filepath.Join(o.Dir, "client", "ca.pem"))
	if err != nil {
		return nil, "", err
	}
	settings := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	settings.RootCAs.AppendCertsFromPEM(authority)
	properties, err := os.ReadFile(filepath.Join(o.Dir, "client", "librdkafka.properties"))
	_, rest, _ := strings.Cut(string(properties), "\nsasl.password=")
	password, _, _ := strings.Cut(rest, "\n")
	return settings, password, err
}

// DialKilled connects to a broker that may be killed at any moment. If a connection ends before the first response, kgo
// assumes that the broker needs TLS or SASL, and drops its buffered records. So if the broker ends the connection, the
// returned connection reports a reset. A reset is also the usual effect of a kill.
func DialKilled(ctx context.Context, network, host string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, host)
	if err != nil {
		return nil, err
	}
	return killedConn{conn}, nil
}

// DialKilledTLS is like DialKilled, with TLS. The settings must have a ServerName.
func DialKilledTLS(settings *tls.Config) func(ctx context.Context, network, host string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := DialKilled(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return killedConn{tls.Client(conn, settings)}, nil
	}
}

type killedConn struct{ net.Conn }

func (c killedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == io.EOF {
		err = &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ECONNRESET)}
	}
	return n, err
}
