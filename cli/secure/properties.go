// Package secure implements `blumfeld --secure`. It owns the properties that the flag implies and the files that it
// generates in the data directory: a CA, the broker certificate and client configuration for the admin user. It does
// not depend on how the broker uses them.
package secure

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"blumfeld/broker/config"
	"blumfeld/internal/lib/oserr"
	"blumfeld/security/sasl"
)

const (
	protocol = "SASL_SSL"
	admin    = "admin"
)

// Check returns an error if a property that the user has set contradicts --secure.
func Check(given config.Properties) error {
	if err := checkAlone(given); err != nil {
		return err
	}
	controllers := controllerListeners(given)
	for _, key := range slices.Sorted(maps.Keys(given)) {
		base := key
		if rest, ok := strings.CutPrefix(key, "listener.name."); ok {
			_, base, _ = strings.Cut(rest, ".")
		}
		if why := contradiction(base, given[key], controllers); why != "" {
			return errContradicts(key, why)
		}
	}
	return nil
}

// checkDynamic is Check for a listener that opens with dynamic settings. These can be from a time when the broker
// admitted everybody, so they must not bring logins of their own either.
func checkDynamic(l config.Listener, dynamic config.Properties) error {
	if l.Protocol != protocol {
		return errContradicts(l.Protocol, "every listener must use "+protocol)
	}
	for _, key := range slices.Sorted(maps.Keys(dynamic)) {
		base := strings.TrimPrefix(key, config.ListenerPrefix(l.Name))
		if strings.Contains("."+base, ".sasl.") {
			return errContradicts(key, "credentials must be set in the broker properties")
		}
		if why := contradiction(base, dynamic[key], nil); why != "" {
			return errContradicts(key, why)
		}
	}
	return nil
}

func errContradicts(what, why string) error {
	return fmt.Errorf("%s conflicts with --secure: %s", what, why)
}

// contradiction returns why --secure refuses a key without its listener's prefix, or "".
func contradiction(key, value string, controllers []string) string {
	switch value = strings.TrimSpace(value); {
	case value == "":
	case strings.HasPrefix(key, "ssl.keystore."), key == config.SSLKeyPassword.Name():
		return "the broker generates its own certificate"
	case key == config.SSLClientAuth.Name() && value != "none":
		return "clients authenticate with passwords, not certificates"
	case key == config.AllowEveryoneIfNoACLFound.Name() && !strings.EqualFold(value, "false"):
		return "access is denied unless an ACL allows it"
	case key == config.SASLEnabledMechanisms.Name() && !slices.Contains(entries(value), sasl.ScramSHA512):
		return "the admin user requires " + sasl.ScramSHA512
	case key == config.SecurityInterBrokerProtocol.Name() && !strings.EqualFold(value, protocol),
		key == config.InterBrokerListenerName.Name() && isWeaker(value):
		return "every listener must use " + protocol
	case key == config.ListenersKey.Name(), key == config.AdvertisedListeners.Name():
		if slices.ContainsFunc(names(value), isWeaker) {
			return "use " + protocol + "://HOST:PORT for each listener"
		}
	case key == config.ListenerSecurityProtocolMap.Name():
		for _, pair := range entries(value) {
			if name, is, _ := strings.Cut(pair, ":"); name != is && isWeaker(is) && !slices.Contains(controllers, name) {
				return "every listener must use " + protocol
			}
		}
	}
	return ""
}

// checkAlone reads the properties that make a cluster by themselves: the others are not complete yet.
func checkAlone(p config.Properties) error {
	quorum := config.Properties{}
	for _, key := range []string{
		config.NodeID.Name(), config.BrokerID.Name(), config.ProcessRoles.Name(),
		config.ControllerQuorumVoters.Name(), config.ControllerQuorumBootstrapServers.Name(), config.ClusterEnable.Name(),
	} {
		if value, ok := p[key]; ok && config.Accepts(key, value) {
			quorum[key] = value
		}
	}
	if v, _, _ := config.Parse(quorum); v.ListsControllers() {
		return errors.New("--secure requires a single node or --join, but the properties list controllers: see docs/operations/security.md")
	}
	return nil
}

func isWeaker(name string) bool {
	return slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT"}, strings.ToUpper(strings.TrimSpace(name)))
}

// entries returns the elements of a list, in capitals and without spaces.
func entries(list string) []string {
	return strings.FieldsFunc(strings.ToUpper(strings.Join(strings.Fields(list), "")), func(r rune) bool { return r == ',' })
}

// names returns the names in a list of listeners.
func names(listeners string) []string {
	list := entries(listeners)
	for i := range list {
		list[i], _, _ = strings.Cut(list[i], "://")
	}
	return list
}

func controllerListeners(p config.Properties) []string {
	return append(entries(p[config.ControllerListenerNames.Name()]), "CONTROLLER")
}

// Complete returns the properties with what --secure stands for. It touches no file. Call Check first: a listener
// PLAINTEXT is taken for a default, and gets another name.
func Complete(given config.Properties) config.Properties {
	p := maps.Clone(given)
	v, _, _ := config.Parse(p) // the caller reports the mistakes that remain
	if _, ok := p[config.ListenersKey.Name()]; !ok {
		p[config.ListenersKey.Name()] = strings.Join(config.ListenersKey.Of(v), ",")
	}
	for _, key := range []string{config.ListenersKey.Name(), config.AdvertisedListeners.Name()} {
		if rest, ok := strings.CutPrefix(p[key], "PLAINTEXT://"); ok {
			p[key] = protocol + "://" + rest
		}
	}
	listeners, controllers := names(p[config.ListenersKey.Name()]), controllerListeners(p)
	var protocols []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(listeners, controllers)))) {
		protocols = append(protocols, name+":"+protocol)
	}
	p[config.ListenerSecurityProtocolMap.Name()] = strings.Join(protocols, ",")

	add := func(key, value string) {
		if strings.TrimSpace(p[key]) == "" {
			p[key] = value
		}
	}
	first := slices.IndexFunc(listeners, func(name string) bool { return !slices.Contains(controllers, name) })
	if first >= 0 && p[config.SecurityInterBrokerProtocol.Name()] == "" {
		add(config.InterBrokerListenerName.Name(), listeners[first])
	}
	add(config.SASLEnabledMechanisms.Name(), sasl.ScramSHA512+","+sasl.ScramSHA256)
	add(config.SASLMechanismInterBrokerProtocol.Name(), sasl.ScramSHA512)
	add(config.AuthorizerClassName.Name(), config.StandardAuthorizer)
	add(config.SSLAllowSANChanges.Name(), "true") // the addresses of the machine can change
	p[config.SuperUsers.Name()] = strings.TrimSuffix("User:"+admin+";"+p[config.SuperUsers.Name()], ";")
	p[config.SSLKeystoreType.Name()], p[config.SSLKeystoreLocation.Name()] = "PEM", filepath.Join(v.MetadataDir(), brokerFile)
	return p
}

// CheckOpen returns an error if these properties would let everybody at data that --secure has protected, or cannot
// work without the flag. With an authorizer in them, the user has taken over. The error wraps an *fs.PathError if the
// answer is unknown because the metadata directory is inaccessible.
func CheckOpen(p config.Properties) error {
	v, _, _ := config.Parse(p)
	if v.Policy() != nil {
		return nil
	}
	var readErr error
	for _, dir := range append(v.LogDirs(), v.MetadataDir()) {
		secured, err := hasAuthority(dir)
		if err != nil && dir == v.MetadataDir() { // a broker can start with any other directory offline
			readErr = fmt.Errorf("cannot read the metadata directory %s: %w", dir, err)
		}
		if secured {
			return fmt.Errorf("the data in %s belongs to a broker started with --secure: add that flag, or to allow unauthenticated access, delete the directory %s",
				dir, filepath.Join(dir, ownFolder))
		}
	}
	if lacksFlag(p) {
		return errors.New("listener " + protocol + " requires a certificate and users: add --secure (required on every node of a secure cluster), " +
			"or set ssl.keystore.location and the other properties described in docs/operations/security.md")
	}
	return readErr
}

// lacksFlag reports whether the properties have the listener of --secure, and no sign that the user sets it up.
func lacksFlag(p config.Properties) bool {
	for key := range p {
		if strings.Contains(key, "ssl.") || strings.Contains(key, "sasl.") || key == config.ListenerSecurityProtocolMap.Name() {
			return false
		}
	}
	return slices.Contains(names(p[config.ListenersKey.Name()]), protocol)
}

// hasAuthority reports whether dir has the subdirectory that --secure creates. One that cannot be read counts. If dir
// itself is inaccessible, it returns an error.
func hasAuthority(dir string) (bool, error) {
	entries, err := os.ReadDir(filepath.Join(dir, ownFolder))
	if errors.Is(err, fs.ErrNotExist) || oserr.Is(err, syscall.ENOTDIR) {
		return false, nil
	}
	if err != nil {
		siblings, _ := os.ReadDir(dir)
		listed := slices.ContainsFunc(siblings, func(e fs.DirEntry) bool { return e.Name() == ownFolder })
		if listed || exists(filepath.Join(dir, ownFolder)) {
			return true, nil
		}
		return false, err
	}
	isAuthority := func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), filepath.Base(authorityFile)) }
	return slices.ContainsFunc(entries, isAuthority), nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
