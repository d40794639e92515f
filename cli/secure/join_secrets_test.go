package secure

import (
	"log/slog"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/logstore/vfs"
)

// The files for clients of the first broker fit a newcomer, even if a failed start has left it an authority and a new password of its own.
func TestJoinSecrets(t *testing.T) {
	first := open(t, config.Properties{"log.dirs": t.TempDir()})
	secrets, err := first.marshalSecrets()
	if err != nil {
		t.Fatal(err)
	}
	p := config.Properties{"log.dirs": t.TempDir()}
	receive := Receive(open(t, p).Values, vfs.NoSync{}, slog.New(slog.DiscardHandler))
	for _, bad := range []string{"", "{}", string(secrets[:len(secrets)/2])} {
		if receive([]byte(bad)) == nil {
			t.Errorf("secrets of %d bytes are accepted", len(bad))
		}
	}
	if err := receive(secrets); err != nil {
		t.Fatal(err)
	}
	s := open(t, p)
	own, err := s.readPair(brokerFile)
	if err == nil {
		err = own.Certificate.CheckSignatureFrom(first.authority.Certificate)
	}
	if err != nil || s.password != first.password || s.newAdmin {
		t.Errorf("its certificate: %v; same password: %v; it would replace the cluster's admin: %v", err, s.password == first.password, s.newAdmin)
	}
}
