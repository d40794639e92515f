package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/process"
	"blumfeld/security/certs"
)

// withTLS can begin an address for `dial`. The connection then logs in as benchUser.
const withTLS = "SASL_SSL://"

const (
	benchUser     = "bench"
	benchPassword = "bench-secret"
	mechanism     = "SCRAM-SHA-256"
)

func secureRows() []row {
	return []row{
		{name: "produce to 12 partitions over TLS", setup: onSecureBroker, fills: true, run: onlySpeed(defaultLoad.to(12, 12).atTopSpeed)},
		{name: "fetch from the page cache over TLS", setup: onSecureBroker, fills: true, run: onlySpeed(catchUp)},
	}
}

// secureKafka returns a Kafka with a further listener, and an authorizer.
func secureKafka(ctx context.Context, work, launcher string) (*broker, error) {
	s, err := newSecurity(work)
	if err != nil {
		return nil, err
	}
	const controllerOffset = 1000 // of the launcher
	n := kafkaNode{launcher: launcher, state: filepath.Join(work, "kafka-secure"), port: s.plainPort,
		properties: s.properties(fmt.Sprint(",CONTROLLER://127.0.0.1:", s.plainPort+controllerOffset))}
	if _, err := n.command(ctx, "install"); err != nil {
		return nil, err
	}
	theirs := s.addTo(n.broker())
	return theirs, theirs.reset(ctx)
}

func secureNode(binary, work string, args ...string) (*broker, error) {
	s, err := newSecurity(work)
	if err != nil {
		return nil, err
	}
	args = append(args, process.Overrides(s.properties("")...)...)
	return s.addTo(blumfeldNode(process.Options{Binary: binary, Dir: filepath.Join(work, fmt.Sprint("blumfeld-secure-", s.plainPort)), Port: s.plainPort, Args: args})), nil
}

// security has the ports and the key store of one broker.
type security struct {
	plainPort, tlsPort int
	keys               string
}

func newSecurity(work string) (s security, err error) {
	for _, port := range []*int{&s.plainPort, &s.tlsPort} {
		if *port, err = process.FreePort(); err != nil {
			return s, err
		}
	}
	authority, err := certs.NewAuthority("bench", time.Now(), 24*time.Hour)
	if err != nil {
		return s, err
	}
	own, err := authority.Issue("broker", []string{"127.0.0.1"}, time.Now(), 24*time.Hour)
	if err != nil {
		return s, err
	}
	s.keys = filepath.Join(work, fmt.Sprint("keys-", s.tlsPort, ".pem"))
	return s, os.WriteFile(s.keys, []byte(own.KeyPEM()+own.CertificatePEM()), 0o600)
}

// properties names one cipher suite, because the brokers prefer different ones.
func (s security) properties(moreListeners string) []string {
	const login = ".scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"
	return []string{
		deletionDelay,
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:%d,%s127.0.0.1:%d%s", s.plainPort, withTLS, s.tlsPort, moreListeners),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + s.keys, "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
		"sasl.enabled.mechanisms=" + mechanism, "listener.name.sasl_ssl" + login,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true",
	}
}

// addTo makes the load of a broker use TLS, and makes its start create the user.
func (s security) addTo(b *broker) *broker {
	b.loadAddr = fmt.Sprint(withTLS, "127.0.0.1:", s.tlsPort)
	start := b.start
	b.start = func(ctx context.Context) error {
		if err := start(ctx); err != nil {
			return err
		}
		if err := createUser(ctx, b); err != nil {
			return errors.Join(err, b.stop(context.WithoutCancel(ctx)))
		}
		return nil
	}
	return b
}

// createUser returns when the user can log in.
func createUser(ctx context.Context, b *broker) error {
	return request(ctx, b.addr, func(ctx context.Context, cl *kgo.Client) (int16, error) {
		user := kadm.UpsertSCRAM{User: benchUser, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: benchPassword}
		results, err := kadm.NewClient(cl).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
		if err = errors.Join(err, results.Error()); err != nil {
			return 0, err
		}
		for {
			w, err := dial(ctx, b.loadAddr)
			if err == nil {
				w.Close()
				return 0, nil
			}
			if ended := sleep(ctx, 100*time.Millisecond); ended != nil {
				return 0, errors.Join(ended, err)
			}
		}
	})
}

// encrypt has the key exchange of Kafka's Java client, and resumes no session. It does not check the certificate of the bench's own broker.
func encrypt(conn net.Conn) net.Conn {
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}, DynamicRecordSizingDisabled: true})
}

// logIn sends the requests with which a client begins a connection.
func (w *wire) logIn(ctx context.Context) error {
	versions, handshake, agreed := kmsg.NewPtrApiVersionsRequest(), kmsg.NewPtrSASLHandshakeRequest(), kmsg.NewPtrSASLHandshakeResponse()
	handshake.Version, handshake.Mechanism = 1, mechanism
	if err := errors.Join(w.ask(versions, versions.ResponseKind()), w.ask(handshake, agreed), kerr.ErrorForCode(agreed.ErrorCode)); err != nil {
		return err
	}
	session, message, err := scram.Auth{User: benchUser, Pass: benchPassword}.AsSha256Mechanism().Authenticate(ctx, "")
	for done := false; err == nil && !done; {
		req, resp := kmsg.NewPtrSASLAuthenticateRequest(), kmsg.NewPtrSASLAuthenticateResponse()
		req.Version, req.SASLAuthBytes = 2, message
		if err = errors.Join(w.ask(req, resp), kerr.ErrorForCode(resp.ErrorCode)); err == nil {
			done, message, err = session.Challenge(slices.Clone(resp.SASLAuthBytes))
		}
	}
	return err
}
