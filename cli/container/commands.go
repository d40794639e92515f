package container

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/broker/config"
)

// The images of wurstmeister and Bitnami take some values from the output of shell commands in variables.

const hostnameCommand = "HOSTNAME_COMMAND"

// runCommands runs the commands whose output the configuration needs.
func (s *Setup) runCommands() error {
	for _, c := range []struct {
		key    string
		names  []string
		wanted bool
	}{
		{config.NodeID.Name(), []string{"KAFKA_NODE_ID_COMMAND"}, true},
		{config.BrokerID.Name(), []string{"KAFKA_BROKER_ID_COMMAND", "BROKER_ID_COMMAND"}, true},
		{config.ControllerQuorumVoters.Name(), []string{"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND"}, true},
		{config.BrokerRack.Name(), []string{"RACK_COMMAND"}, s.serving},
	} {
		name := s.machine.firstSet(c.names...)
		if name == "" || !c.wanted {
			continue
		}
		if s.primary(c.key) != "" {
			s.warn(name, "skipping this command because %s is set", c.key)
			continue
		}
		value, err := s.output(name)
		if err != nil {
			return err
		}
		s.Properties[c.key], s.added[c.key] = value, true
	}
	if err := s.substitute(hostnameCommand); err != nil {
		return err
	}
	return s.substitute("PORT_COMMAND")
}

// substitute replaces _{name} in all values by the output of the command in this variable.
func (s *Setup) substitute(name string) error {
	placeholder := "_{" + name + "}"
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Properties)), func(key string) bool { return !strings.Contains(s.Properties[key], placeholder) })
	if len(keys) == 0 {
		return nil
	}
	if s.machine.get(name) == "" {
		return fmt.Errorf("%s contains %s, but the environment variable %s is not set", keys[0], placeholder, name)
	}
	// The health check runs every few seconds, and needs no advertised address. "1" is a valid host and a valid port.
	value := "1"
	if s.serving || s.Properties[config.ListenersKey.Name()] == "" || !slices.Equal(keys, []string{config.AdvertisedListeners.Name()}) {
		var err error
		if value, err = s.output(name); err != nil {
			return err
		}
	}
	for _, key := range keys {
		s.Properties[key] = strings.ReplaceAll(s.Properties[key], placeholder, value)
	}
	return nil
}

// output returns the line that the command in a variable prints.
func (s *Setup) output(name string) (string, error) {
	out, err := s.machine.Shell(s.machine.get(name))
	switch out = strings.TrimSpace(out); {
	case err != nil:
		return "", fmt.Errorf("the command in %s failed: %w", name, err)
	case out == "":
		return "", fmt.Errorf("the command in %s printed nothing", name)
	case strings.Contains(out, "\n"):
		return "", fmt.Errorf("the command in %s printed more than one line", name)
	}
	return out, nil
}

// checkScripts refuses the scripts that the images run before Kafka. They edit Kafka's files or call its tools.
func (s *Setup) checkScripts() error {
	scripts := s.machine.glob("/docker-entrypoint-initdb.d", "*.sh")
	if name := s.machine.firstSet("CUSTOM_INIT_SCRIPT"); name != "" {
		scripts = append(scripts, name)
	}
	if len(scripts) == 0 {
		return nil
	}
	return fmt.Errorf("the broker does not run %s: set properties with environment variables, "+
		"and create topics with KAFKA_CREATE_TOPICS or a cluster file in BLUMFELD_INIT", scripts[0])
}
