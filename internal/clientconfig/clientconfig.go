// Package clientconfig owns the keys security.* and ssl.* of a Kafka client, for commands and mirrors. It must not know connections.
package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/security/certs"
)

// Listener returns the kind of listener that a client expects.
func Listener(p config.Properties) (l config.Listener, _ error) {
	for key := range p {
		if strings.HasPrefix(key, "security.") && key != "security.protocol" && p[key] != "" {
			return l, fmt.Errorf("%s is not supported", key)
		}
	}
	l.Protocol = strings.ToUpper(cmp.Or(strings.TrimSpace(p["security.protocol"]), "PLAINTEXT"))
	if !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, l.Protocol) {
		return l, errors.New("security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL")
	}
	return l, nil
}

// TLS reads the keys ssl.*, which a client shares with a broker.
func TLS(p config.Properties) (certs.Config, error) {
	ssl := make(config.Properties)
	for _, key := range slices.Sorted(maps.Keys(p)) {
		if !strings.HasPrefix(key, "ssl.") {
			continue
		}
		if known, _ := config.Known(key); !known {
			return certs.Config{}, fmt.Errorf("%s is not supported", key)
		}
		ssl[key] = p[key]
	}
	values, warnings, err := config.Parse(ssl)
	if err != nil {
		return certs.Config{}, err
	}
	if len(warnings) > 0 {
		return certs.Config{}, fmt.Errorf("this value of %s is not supported", warnings[0].Key)
	}
	return values.TLS(), nil
}
