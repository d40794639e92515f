//go:build synctests

package source

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"blumfeld/integration/memnet"
	"blumfeld/internal/mirror"
	"blumfeld/security/certs"
	"blumfeld/security/sasl"
)

const secret = "s3cret"

// world is a network in memory with the machine "kafka". Its brokers 1 and 2 have the ports 9091 and 9092.
type world struct {
	*testing.T
	Dialer
	net       *memnet.Network
	authority certs.Pair
	pair      certs.Pair
	spec      mirror.Spec
}

func inWorld(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, net: memnet.New(), spec: mirror.Spec{From: []string{"kafka:9091"}}}
		w.net.Name("kafka", "10.0.0.2")
		w.Dialer = Dialer{Network: w.net.Host("10.0.0.1"), Self: "ours"}
		var err error
		w.authority, err = certs.NewAuthority("authority", time.Now(), time.Hour)
		w.want(err, "")
		w.pair, err = w.authority.Issue("kafka", []string{"kafka"}, time.Now(), time.Hour)
		w.want(err, "")
		test(w)
	})
}

// want checks a part of an error's text, or with "" that there is none.
func (w *world) want(err error, part string) {
	w.Helper()
	if text := fmt.Sprint(err); (err == nil) != (part == "") || !strings.Contains(text, part) || strings.Contains(text, secret) {
		w.Fatalf("got the error %q, want %q", text, part)
	}
}

func (w *world) open(login []byte) *Client {
	c, err := w.Open(w.spec, login)
	w.want(err, "")
	w.Cleanup(c.Close)
	return c
}

func (w *world) listen(port int, security string) net.Listener {
	l, err := w.net.Host("10.0.0.2").Listen(w.Context(), "tcp", fmt.Sprint("10.0.0.2:", port))
	w.want(err, "")
	w.Cleanup(func() { l.Close() })
	if !strings.Contains(security, "TLS") {
		return l
	}
	c := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{w.pair.Certificate.Raw}, PrivateKey: w.pair.Key}}, ClientCAs: x509.NewCertPool()}
	if c.ClientCAs.AddCert(w.authority.Certificate); strings.Contains(security, "mTLS") {
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	return tls.NewListener(l, c)
}

func (w *world) web(port int, security string, handler http.HandlerFunc) {
	s := &http.Server{Handler: handler}
	w.Cleanup(func() { s.Close() })
	go s.Serve(w.listen(port, security))
}

// broker gives empty answers, except for the login and the list of brokers.
type broker struct {
	cluster  string
	security string // has "TLS", "mTLS", "SASL"
	versions *kversion.Versions
	fetch    func(nc net.Conn, frame []byte) // replaces the write of an answer to Fetch
	spoil    func(kmsg.Response)
	brokers  int

	mu   sync.Mutex
	seen []kmsg.Request
}

func (w *world) start(id int, b *broker) *broker {
	if b.versions == nil {
		b.versions = kversion.Stable()
	}
	l := w.listen(9090+id, b.security)
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go b.serve(nc)
		}
	}()
	return b
}

func (b *broker) serve(nc net.Conn) {
	defer nc.Close()
	session := sasl.Session{Server: mechanisms()}
	for size := uint32(0); binary.Read(nc, binary.BigEndian, &size) == nil && size < 1<<20; {
		r := kbin.Reader{Src: make([]byte, size)}
		io.ReadFull(nc, r.Src)
		in := kmsg.RequestForKey(r.Int16())
		in.SetVersion(r.Int16())
		frame := kbin.AppendInt32(make([]byte, 4), r.Int32())
		if r.NullableString(); in.IsFlexible() {
			if kmsg.SkipTags(&r); in.Key() != int16(kmsg.ApiVersions) {
				frame = append(frame, 0)
			}
		}
		in.ReadFrom(r.Src)
		out := b.answer(in, &session)
		if out == nil {
			return
		}
		frame = out.AppendTo(frame)
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		if b.fetch != nil && in.Key() == int16(kmsg.Fetch) {
			b.fetch(nc, frame)
		} else {
			nc.Write(frame)
		}
	}
}

func (b *broker) answer(in kmsg.Request, session *sasl.Session) kmsg.Response {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seen = append(b.seen, in)
	response, needsLogin := in.ResponseKind(), strings.Contains(b.security, "SASL")
	switch out := response.(type) {
	case *kmsg.ApiVersionsResponse:
		if newest, _ := b.versions.LookupMaxKeyVersion(in.Key()); out.Version > newest {
			out.Version, out.ErrorCode = 0, kerr.UnsupportedVersion.Code
		}
		b.versions.EachMaxKeyVersion(func(key, version int16) {
			if out.ErrorCode == 0 || key == in.Key() {
				out.ApiKeys = append(out.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
			}
		})
	case *kmsg.SASLHandshakeResponse:
		if !needsLogin {
			out.ErrorCode = kerr.IllegalSaslState.Code
		} else if err := session.Handshake(in.(*kmsg.SASLHandshakeRequest).Mechanism); err != nil {
			out.ErrorCode = err.Code
		}
	case *kmsg.SASLAuthenticateResponse:
		message := in.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes
		reply, lifetime, err := session.Authenticate(message, time.Now())
		if out.SASLAuthBytes, out.SessionLifetimeMillis = reply, lifetime.Milliseconds(); err != nil {
			out.ErrorCode, out.ErrorMessage = err.Code, new(string(message))
		}
	case *kmsg.MetadataResponse:
		if needsLogin && session.Check(time.Now()) != nil {
			return nil
		}
		out.ClusterID = &b.cluster
		for id := range int32(max(b.brokers, 1)) {
			out.Brokers = append(out.Brokers, kmsg.MetadataResponseBroker{NodeID: id + 1, Host: "kafka", Port: 9091 + id})
		}
	}
	if b.spoil != nil {
		b.spoil(response)
	}
	return response
}

func mechanisms() sasl.Server {
	alice := sasl.Login{Principal: "User:alice"}
	accept := func(ok bool) error {
		if !ok {
			return kerr.SaslAuthenticationFailed
		}
		return nil
	}
	return sasl.Server{
		sasl.Plain: {Begin: sasl.NewPlainUsers(map[string]string{"user_alice": secret}).Begin, MaxSession: 5 * time.Second},
		sasl.ScramSHA512: {Begin: sasl.Scram{Hash: sasl.SHA512, Find: func(string, bool, time.Time) (sasl.Credential, sasl.Login, bool) {
			c, err := sasl.SHA512.FromPassword(secret, []byte("salt"), 4096)
			return c, alice, err == nil
		}}.Begin},
		sasl.OAuthBearer: {Begin: sasl.Bearer(func(token string, _ time.Time) (sasl.Login, error) { return alice, accept(token == secret) }).Begin},
		mskIAM: {Begin: func() sasl.Exchange {
			return func(message []byte, _ time.Time) ([]byte, *sasl.Login, error) {
				return []byte("{}"), &alice, accept(strings.Contains(string(message), `"x-amz-credential":"of-the-command/`))
			}
		}},
	}
}
