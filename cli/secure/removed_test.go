package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"blumfeld/broker"
	"blumfeld/broker/config"
)

func TestRemovedNodeKeepsNoSecret(t *testing.T) {
	p := config.Properties{"log.dirs": t.TempDir()}
	s := open(t, p)
	s.Configure(broker.Config{}).Removed()
	files, _ := filepath.Glob(s.path("*/*"))
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil || strings.Contains(string(data), s.password) || strings.Contains(string(data), "PRIVATE KEY") {
			t.Errorf("%s has a secret, or the error %v", path, err)
		}
	}
	if !exists(s.CAFile()) {
		t.Error("clients have lost ca.pem")
	}
	if CheckOpen(p) == nil {
		t.Error("the data opens without --secure")
	}
}

// A service manager starts a removed node again.
func TestRemovedNodeKeepsTheClustersCertificate(t *testing.T) {
	p := config.Properties{"log.dirs": t.TempDir()}
	s := open(t, p)
	s.giveUp()
	s.Close()
	open(t, p).giveUp()
	if got, err := os.ReadFile(s.CAFile()); string(got) != s.authority.CertificatePEM() {
		t.Errorf("ca.pem has another authority, or the error %v", err)
	}
}
