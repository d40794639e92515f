package provider

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"blumfeld/broker/config"
)

func TestKeyDirectoryBecomesLocation(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	for _, path := range []string{dir + "/tls.key", dir + "/tls.crt", other + "/tls.crt"} {
		if err := os.WriteFile(path, []byte(filepath.Base(path)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	key, chain := "${dir:"+dir+":tls.key}", "${dir:"+dir+":tls.crt}"
	type store struct{ key, chain, location string }
	for name, c := range map[string]struct{ given, want store }{
		"one directory":   {store{key, chain, ""}, store{"", "", dir}},
		"two directories": {store{key, "${dir:" + other + ":tls.crt}", ""}, store{"tls.key", "tls.crt", ""}},
		"a longer chain":  {store{key, chain + chain, ""}, store{"tls.key", "tls.crttls.crt", ""}},
		"other files":     {store{chain, key, ""}, store{"tls.crt", "tls.key", ""}},
		"also a location": {store{key, chain, "file"}, store{"tls.key", "tls.crt", "file"}},
	} {
		for _, prefix := range []string{"ssl.keystore.", "listener.name.outside.ssl.keystore."} {
			properties := func(s store) config.Properties {
				return config.Properties{
					"config.providers": "dir", "config.providers.dir.class": config.DirectoryProvider,
					prefix + "key": s.key, prefix + "certificate.chain": s.chain, prefix + "location": s.location,
				}
			}
			got, _, err := Resolve(properties(c.given), nil)
			if want := properties(c.want); err != nil || !maps.Equal(got, want) {
				t.Errorf("%s: got %v and %v, want %v", name, got, err, want)
			}
		}
	}
}
