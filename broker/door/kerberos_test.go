package door

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/internal/kerberos/kerberostest"
	"blumfeld/security/jaas"
	client "blumfeld/security/login"
	"blumfeld/security/sasl"
)

// After version 0 of SaslHandshake, the last message of Kerberos has no answer. A pipe would block the door if it wrote one.
func TestKerberosInBareFrames(t *testing.T) {
	kdc := kerberostest.New(t)
	module := func(principal string) string {
		return kerberostest.Module(principal, kdc.Add(principal+"@"+kerberostest.Realm))
	}
	java := jaas.Java{jaas.KerberosProperty: kdc.Conf("kdc", ""), jaas.FileProperty: kdc.Write("jaas.conf",
		"KafkaServer { "+module("kafka/one")+sasl.PlainModule+" required; }; KafkaClient { "+module("alice")+" };")}
	v, _, err := config.Parse(config.Properties{
		"listeners": "A://:9092,B://:9094", "listener.security.protocol.map": "A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name": "A",
		"listener.name.a.sasl.kerberos.principal.to.local.rules": "RULE:[1:$1]/U", "connection.failed.authentication.delay.ms": "0",
	})
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	check(err)
	listeners, _ := v.Listeners()
	doors, err := New(Options{Values: v.WithJava(java), Listeners: listeners, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	check(err)
	alice, err := client.FromProperties(nil, java)
	check(err)
	alice.DialKDC = kdc.Dial
	mechanism, err := alice.New()
	check(err)
	session, first, err := mechanism.Authenticate(t.Context(), "one:9092")
	check(err)

	enter := func(listener string) (Entry, error) {
		near, server := net.Pipe()
		var talking sync.WaitGroup
		defer talking.Wait()
		defer server.Close()
		talking.Go(func() {
			receive := func() []byte {
				var size uint32
				binary.Read(near, binary.BigEndian, &size)
				frame, _ := io.ReadAll(io.LimitReader(near, int64(size)))
				return frame
			}
			near.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.SASLHandshakeRequest{Mechanism: sasl.GSSAPI}, 0))
			receive()
			for message, done, err := first, false, error(nil); err == nil; done, message, err = session.Challenge(receive()) {
				if near.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)); done {
					return
				}
			}
		})
		return doors[listener].Admit(t.Context(), server, nil)
	}
	if e, err := enter("A"); e.Identity.Principal != "User:ALICE" {
		t.Errorf("principal %q, error %v", e.Identity.Principal, err)
	}
	if _, err := enter("B"); err == nil || !strings.Contains(err.Error(), "replay") {
		t.Errorf("the same message at another listener: %v", err)
	}
}
