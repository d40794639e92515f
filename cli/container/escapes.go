package container

import (
	"regexp"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/security/certs"
	"blumfeld/security/jaas"
)

// unescaped returns the value of a property in a variable. The other images copy the variable into a properties file, where a backslash begins
// an escape. `differs` says that they would get another value.
//
// Deviation: a value that works with its backslashes keeps them, because passwords and folders of earlier versions must stay what they are.
func unescaped(key, value string) (_ string, differs bool) {
	if !strings.Contains(value, `\`) || strings.HasPrefix(key, "blumfeld.") {
		return value, false
	}
	file, err := config.ReadProperties(strings.NewReader("key=" + value))
	if err != nil || len(file) != 1 { // it was not written for such a file
		return value, false
	}
	if worksLiterally(key, value) {
		return value, true
	}
	return file["key"], false
}

// worksLiterally reports whether the backslashes in a value can be a part of it.
func worksLiterally(key, value string) bool {
	d, known := config.BrokerDefs().Lookup(key)
	for ofListener := strings.HasPrefix(key, "listener.name."); ofListener && !known && key != ""; {
		_, key, _ = strings.Cut(key, ".")
		d, known = config.BrokerDefs().Lookup(key)
	}
	switch key {
	case config.SASLJAASConfig.Name():
		module, err := jaas.ParseModule(value)
		for option := range module.Options {
			if strings.HasPrefix(option, `\`) {
				return false
			}
		}
		return err == nil && !strings.Contains(module.Class, `\`)
	case config.SSLPrincipalMappingRules.Name():
		_, err := certs.ParseRules(value)
		return err == nil
	case config.SuperUsers.Name(): // a distinguished name has escapes of its own, but the type before it has none
		return !regexp.MustCompile(`(^|;)\s*(User)?\\|\\\r?\n\s*\S`).MatchString(value)
	case config.SSLKeystoreKey.Name(), config.SSLKeystoreCertificateChain.Name(), config.SSLTruststoreCertificates.Name(),
		config.ListenerSecurityProtocolMap.Name():
		return false
	case config.OAuthExpectedAudience.Name():
		return true
	}
	switch {
	case !known, strings.Contains(key, config.LogDir.Name()):
		return true
	case d.Type == config.String && regexp.MustCompile(`^\s*(https?|file)\\:`).MatchString(value):
		return false
	}
	_, err := d.Parse(value)
	return err == nil && (d.Type == config.String || d.Type == config.Password)
}
