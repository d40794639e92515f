package certs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"blumfeld/internal/lib/textfile"
)

// readKeys reads a key store. Its location may also be a directory with the two files of a Kubernetes TLS Secret.
//
// Deviation: Kafka accepts only a file.
func (s Store) readKeys() ([]byte, error) {
	if info, err := os.Stat(s.Location); err != nil || !info.IsDir() {
		return s.read()
	}
	if s.PEM != "" { // one listener can have its own key while the others use the directory
		return []byte(s.PEM), nil
	}
	// A renewal between the two reads yields a key without its certificate, which decoding rejects.
	var combined strings.Builder
	for _, name := range []string{"tls.key", "tls.crt"} {
		text, err := s.readPEM(name)
		if err != nil {
			return nil, fmt.Errorf("a directory must contain the PEM files tls.key and tls.crt: %w", err)
		}
		combined.WriteString(text + "\n")
	}
	return []byte(combined.String()), nil
}

// readPEM reads one file of a key store directory.
func (s Store) readPEM(name string) (string, error) {
	s.Location = filepath.Join(s.Location, name)
	data, err := s.read()
	if err != nil {
		return "", fmt.Errorf("%v", err) // not wrapped, because explain would drop the file name
	}
	text, err := textfile.Text(data)
	if err != nil || !strings.Contains(text, pemBegin) {
		return "", fmt.Errorf("%s has no PEM block", name)
	}
	return text, nil
}
