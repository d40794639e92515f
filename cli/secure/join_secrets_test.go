package secure

import (
	"log/slog"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/logstore/vfs"
)

// The files for clients of the first broker fit a newcomer, even if a failed start has left it an authority and a new password of its own.
func TestGift(t *testing.T) {
	first := open(t, config.Properties{"log.dirs": t.TempDir()})
	joinSecrets, err := first.joinSecrets()
	if err != nil {
		t.Fatal(err)
	}
	p := config.Properties{"log.dirs": t.TempDir()}
	receive := Receive(open(t, p).Values, vfs.NoSync{}, slog.New(slog.DiscardHandler))
	for _, bad := range []string{"", "{}", string(joinSecrets[:len(joinSecrets)/2])} {
		if receive([]byte(bad)) == nil {
			t.Errorf("a gift of %d bytes is accepted", len(bad))
		}
	}
	if err := receive(joinSecrets); err != nil {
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
