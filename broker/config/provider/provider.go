// Package provider implements Kafka's config providers (KIP-297). It owns the resolution of placeholders such as
// ${env:NAME} and ${file:PATH:KEY}, and does not depend on dynamic settings. Never pass it a value received over the
// network: that would let a client read files on the broker's host.
package provider

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/internal/lib/system"
)

// Resolve returns the properties with their placeholders replaced. A replacement is not searched for further
// placeholders. `environ` has the form of os.Environ. Errors and warnings never contain a replacement, which can be a
// secret.
//
// Deviation: Kafka keeps a placeholder that it cannot resolve, and so creates folders with such names.
func Resolve(given config.Properties, environ []string) (config.Properties, []config.Warning, error) {
	r := resolver{given: given, environ: environ, files: map[string]config.Properties{}}
	resolved := maps.Clone(given)
	var warnings []config.Warning
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(given)) {
		// As in Kafka, the providers themselves are configured without placeholders. An unknown key is Parse's to
		// refuse.
		if !strings.Contains(given[key], "${") || strings.HasPrefix(key, config.ConfigProviders.Name()) {
			continue
		}
		if known, _ := config.Known(key); !known {
			continue
		}
		value, literal, err := r.expand(given[key])
		d, declared := config.BrokerDefs().Lookup(key)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		case value != given[key] && !config.Accepts(key, value):
			errs = append(errs, fmt.Errorf("%s: %s resolves to an invalid value%s", key, given[key], expectation(d)))
		case literal != "" && declared && d.Applied && d.Type != config.Password:
			warnings = append(warnings, config.Warning{Key: key,
				Text: literal + " is left unresolved, as in Kafka; a placeholder must refer to a provider in config.providers, as in ${env:NAME}"})
		}
		resolved[key] = value
	}
	r.followKeyDirectories(resolved)
	return resolved, warnings, errors.Join(errs...)
}

// ResolveAll is Resolve for the properties of a client, whose keys and valid values package config does not know.
func ResolveAll(given config.Properties, environ []string) (config.Properties, error) {
	r := resolver{given: given, environ: environ, files: map[string]config.Properties{}}
	resolved := maps.Clone(given)
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if strings.Contains(given[key], "${") && !strings.HasPrefix(key, config.ConfigProviders.Name()) {
			var err error
			if resolved[key], _, err = r.expand(given[key]); err != nil {
				return nil, fmt.Errorf("%s: %w", key, err)
			}
		}
	}
	return resolved, nil
}

// expectation describes the valid values of a key, for the end of a message. d is nil for a key with a listener prefix.
func expectation(d *config.Def) string {
	if d == nil {
		return ""
	}
	return " (" + strings.TrimSpace(d.Type.String()+" "+d.Valid.String()) + ")"
}

type resolver struct {
	given   config.Properties
	environ []string
	files   map[string]config.Properties // each file is read once, because it can be a pipe
}

// expand replaces the placeholders in a value. Text such as ${HOME} is no placeholder, because it names no provider:
// expand returns one such text as `literal`.
func (r resolver) expand(value string) (expanded, literal string, err error) {
	expanded = regexp.MustCompile(`\$\{[^}]*\}`).ReplaceAllStringFunc(value, func(placeholder string) string {
		name, rest, ok := strings.Cut(placeholder[len("${"):len(placeholder)-len("}")], ":")
		if !ok {
			literal = placeholder
			return placeholder
		}
		path, key := splitPath(rest)
		replacement, failure := r.lookup(name, path, key)
		if failure != nil && err == nil {
			err = fmt.Errorf("cannot resolve %s: %w", placeholder, failure)
		}
		// Deviation: Kafka keeps the final line break of a file, although a quoted password cannot contain one.
		if strings.Contains(value, `"`+placeholder+`"`) {
			return strings.TrimRight(replacement, "\r\n")
		}
		return replacement
	})
	return expanded, literal, err
}

// splitPath splits PATH:KEY or KEY.
//
// Deviation: Kafka ends the path at the colon of a drive.
func splitPath(text string) (path, key string) {
	drive := ""
	if system.Windows && system.HasDrive(text) {
		drive = text[:2]
	}
	if path, key, ok := strings.Cut(text[len(drive):], ":"); ok {
		return drive + path, key
	}
	return "", text
}

// lookup asks the provider with this name.
func (r resolver) lookup(name, path, key string) (string, error) {
	list := config.ConfigProviders.Name()
	if !slices.ContainsFunc(strings.Split(r.given[list], ","), func(listed string) bool { return strings.TrimSpace(listed) == name }) {
		return "", fmt.Errorf("%s does not list a provider %q", list, name)
	}
	prefix := list + "." + name
	switch class := strings.TrimSpace(r.given[prefix+config.ProviderClass]); class {
	case config.EnvVarProvider:
		return r.variable(prefix+config.ProviderAllowlist, path, key)
	case config.FileProvider:
		return r.property(prefix+config.ProviderPaths, path, key)
	case config.DirectoryProvider:
		return r.content(prefix+config.ProviderPaths, path, key)
	case "":
		return "", fmt.Errorf("%s is not set", prefix+config.ProviderClass)
	default:
		return "", fmt.Errorf("cannot load Java class %s; the supported providers are %s, FileConfigProvider and DirectoryConfigProvider", class, config.EnvVarProvider)
	}
}
