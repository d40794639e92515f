package provider

import (
	"strings"

	"blumfeld/broker/config"
)

// followKeyDirectories replaces a key and a chain that come from one directory's tls.key and tls.crt with that
// directory as the key store location. Resolved text never changes, whereas a location is reloaded.
//
// Deviation: Kafka serves the original certificate until it restarts.
func (r resolver) followKeyDirectories(resolved config.Properties) {
	for key, value := range r.given {
		prefix, isKey := strings.CutSuffix(key, config.SSLKeystoreKey.Name())
		if !isKey {
			continue
		}
		chain, location := prefix+config.SSLKeystoreCertificateChain.Name(), prefix+config.SSLKeystoreLocation.Name()
		dir := r.directoryOf(value, "tls.key")
		if dir == "" || dir != r.directoryOf(r.given[chain], "tls.crt") || r.given[location] != "" {
			continue
		}
		// Empty values, unlike absent ones, hide the properties without the listener prefix.
		resolved[key], resolved[chain], resolved[location] = "", "", dir
	}
}

// directoryOf returns DIR if the whole value is ${PROVIDER:DIR:file} for a DirectoryConfigProvider, and "" otherwise.
func (r resolver) directoryOf(value, file string) string {
	inner, opens := strings.CutPrefix(value, "${")
	inner, closes := strings.CutSuffix(inner, "}")
	if !opens || !closes || strings.Contains(inner, "}") {
		return ""
	}
	name, rest, _ := strings.Cut(inner, ":")
	class := strings.TrimSpace(r.given[config.ConfigProviders.Name()+"."+name+config.ProviderClass])
	dir, key := splitPath(rest)
	if class != config.DirectoryProvider || key != file {
		return ""
	}
	return dir
}
