package container

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/internal/lib/textfile"
)

// bitnamiPrefix begins the name of each property in Bitnami's image.
const bitnamiPrefix = "KAFKA_CFG_"

// isBitnami reports whether the variables are meant for Bitnami's image.
func isBitnami(env []string) bool {
	return slices.ContainsFunc(env, func(entry string) bool {
		return strings.HasPrefix(entry, bitnamiPrefix) || strings.HasPrefix(entry, "ALLOW_PLAINTEXT_LISTENER=")
	})
}

// bitnamiAliases returns the variables that Bitnami's image reads as a property with another name. The other images ignore them.
func bitnamiAliases() map[string]string {
	return map[string]string{
		"KAFKA_LOGS_DIRS":         config.LogDirs.Name(),
		"KAFKA_SEGMENT_BYTES":     config.LogSegmentBytes.Name(),
		"KAFKA_MAX_MESSAGE_BYTES": config.MessageMaxBytes.Name(),
	}
}

func (s *Setup) readBitnami() {
	if !isBitnami(s.machine.Env) {
		return
	}
	aliases := bitnamiAliases()
	for _, name := range slices.Sorted(maps.Keys(aliases)) {
		if value := s.machine.get(name); value != "" {
			s.addAll(config.Properties{aliases[name]: value}, name)
		}
	}
	p, warnings := Properties(s.machine.Env, bitnamiPrefix)
	s.Warnings = append(s.Warnings, warnings...)
	s.addAll(p, bitnamiPrefix+"*")
}

// Lookup returns the value of a variable. As in Bitnami's image, the variable name_FILE can name a file with the value.
func (m Machine) Lookup(name string) (string, error) {
	file := m.get(name + "_FILE")
	if file == "" || m.get(name) != "" {
		return m.get(name), nil
	}
	text, err := textfile.ReadFS(m.Root, m.name(file), maxFile, textfile.Value) // a password can be any bytes
	if err != nil {
		return "", fmt.Errorf("%s_FILE: %w", name, err)
	}
	return strings.TrimSpace(text), nil
}

// readInitialControllers reads the first voters of a dynamic quorum. Each entry is id@host:port:directory-id.
func (s *Setup) readInitialControllers() error {
	const name = "KAFKA_INITIAL_CONTROLLERS"
	list, err := s.machine.Lookup(name)
	if list == "" {
		return err
	}
	voters := strings.Split(list, ",")
	for i, entry := range voters {
		if strings.Count(entry, ":") < 2 {
			return fmt.Errorf("%s: %q does not have the form id@host:port:directory-id", name, entry)
		}
		voters[i] = entry[:strings.LastIndexByte(entry, ':')]
	}
	s.add(config.ControllerQuorumVoters.Name(), strings.Join(voters, ","))
	return nil
}
