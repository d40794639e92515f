package config

import (
	"crypto/tls"
	"maps"
	"slices"
	"strings"

	"blumfeld/security/certs"
)

// HasTLS reports whether the protocol of the listener is SSL or SASL_SSL.
func (l Listener) HasTLS() bool { return strings.HasSuffix(l.Protocol, "SSL") }

// HasSASL reports whether the protocol of the listener is SASL_PLAINTEXT or SASL_SSL.
func (l Listener) HasSASL() bool { return strings.HasPrefix(l.Protocol, "SASL_") }

// ListenerPrefix returns the prefix of the keys for one listener.
func ListenerPrefix(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "."
}

// ForListener returns the values for one listener: listener.name.<listener>.<key> replaces <key>.
func (v Values) ForListener(listener string) Values { return v.overlay(ListenerPrefix(listener)) }

// ForMechanism is like ForListener, but listener.name.<listener>.<mechanism>.<key> comes first.
func (v Values) ForMechanism(listener, mechanism string) Values {
	return v.ForListener(listener).overlay(ListenerPrefix(listener) + strings.ToLower(mechanism) + ".")
}

// overlay puts the keys with a prefix above all layers, without the prefix.
func (v Values) overlay(prefix string) Values {
	top := make(map[string]string)
	maps.Copy(top, v.broker)
	layers := v.layers()
	for _, l := range slices.Backward(layers[:]) {
		for key, value := range l.values {
			if base, ok := strings.CutPrefix(key, prefix); ok {
				top[base] = value
			}
		}
	}
	v.broker = top
	return v
}

// TLS returns the stores and settings for TLS. Call it on the values of a listener.
func (v Values) TLS() certs.Config {
	c := certs.Config{
		Keys:          certs.Store{Type: SSLKeystoreType.Of(v), Location: SSLKeystoreLocation.Of(v), Password: string(SSLKeystorePassword.Of(v))},
		Trust:         certs.Store{Type: SSLTruststoreType.Of(v), Location: SSLTruststoreLocation.Of(v), Password: string(SSLTruststorePassword.Of(v))},
		KeyPassword:   string(SSLKeyPassword.Of(v)),
		Protocols:     SSLEnabledProtocols.Of(v),
		CipherSuites:  SSLCipherSuites.Of(v),
		Plugins:       v.tlsPlugins(),
		SkipHostCheck: SSLEndpointIdentificationAlgorithm.Of(v) == "",
	}
	if key := SSLKeystoreKey.Of(v); key != "" {
		c.Keys.PEM = string(key + "\n" + SSLKeystoreCertificateChain.Of(v))
	}
	c.Trust.PEM = string(SSLTruststoreCertificates.Of(v))
	return c
}

// tlsPlugins returns the keys that replace a part of Java's TLS.
func (v Values) tlsPlugins() map[string]string {
	plugins := make(map[string]string)
	add := func(key, value string, builtIn ...string) {
		if value != "" && !slices.ContainsFunc(builtIn, func(b string) bool { return strings.EqualFold(b, value) }) {
			plugins[key] = value
		}
	}
	add(SecurityProviders.Name(), SecurityProviders.Of(v))
	add(SSLProvider.Name(), SSLProvider.Of(v), "SunJSSE")
	add(SSLEngineFactoryClass.Name(), string(SSLEngineFactoryClass.Of(v)), "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory")
	add(SSLKeyManagerAlgorithm.Name(), SSLKeyManagerAlgorithm.Of(v), "SunX509", "NewSunX509", "PKIX")
	add(SSLTrustManagerAlgorithm.Name(), SSLTrustManagerAlgorithm.Of(v), "SunX509", "PKIX")
	return plugins
}

// PrincipalRules returns how a certificate becomes a user. Call it on the values of a listener.
func (v Values) PrincipalRules() (certs.Rules, error) {
	rules, err := certs.ParseRules(SSLPrincipalMappingRules.Of(v))
	if err != nil {
		return nil, errorf("%s: %v", SSLPrincipalMappingRules.Name(), err)
	}
	return rules, nil
}

// ClientAuth returns whether a listener asks for client certificates. With SASL, only the key with the listener's prefix counts (KIP-684).
func (v Values) ClientAuth(l Listener) tls.ClientAuthType {
	if _, own := v.given(ListenerPrefix(l.Name) + SSLClientAuth.Name()); l.HasSASL() && !own {
		return tls.NoClientCert
	}
	switch SSLClientAuth.Of(v.ForListener(l.Name)) {
	case "required":
		return tls.RequireAndVerifyClientCert
	case "requested":
		return tls.VerifyClientCertIfGiven
	}
	return tls.NoClientCert
}

// given returns the text of a key that has no declaration of its own.
func (v Values) given(key string) (string, bool) {
	for _, l := range v.layers() {
		if value, ok := l.values[key]; ok {
			return value, true
		}
	}
	return "", false
}

// reachesTLS reports whether a listener uses a dynamic key of security, now or from its next start on. It reads the others only from the properties.
func reachesTLS(key string, d *Def) bool {
	prefix := strings.TrimSuffix(key, d.Name)
	hasMechanism := strings.Count(prefix, ".") > strings.Count(ListenerPrefix(""), ".")
	return strings.HasPrefix(d.Name, "ssl.") && d != SSLPrincipalMappingRules.def && prefix == strings.ToLower(prefix) && !hasMechanism
}

// WithoutEffect is Defs.WithoutEffect for a dynamic key of this broker. It also knows which listeners have TLS.
func (v Values) WithoutEffect(key, valid string) string {
	if d, ok := listenerKey(key); ok && ofSecurity(d) {
		if d.Applied && v.isForAddedListener(key) {
			return ""
		}
		static := v.With(nil, nil)
		listeners, _ := static.Listeners() // Parse has checked them
		_, controllers := static.NodeListeners(listeners)
		all := append(slices.Concat(listeners.Bound, listeners.Controller), controllers.Listener)
		if !slices.ContainsFunc(all, func(l Listener) bool { return l.HasTLS() && key == ListenerPrefix(l.Name)+d.Name }) {
			return withoutEffect
		}
	}
	return BrokerDefs().WithoutEffect(key, valid)
}
