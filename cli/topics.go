package cli

import (
	"fmt"

	"blumfeld/broker/config"
	"blumfeld/internal/lib/units"
)

// parseTopics returns the topics of all flags --topic and of the value of topicsVariable.
func parseTopics(flags []string, variable string) ([]config.NewTopic, error) {
	topics, err := config.ParseNewTopics(variable)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", topicsVariable, err)
	}
	for _, flag := range flags {
		more, err := config.ParseNewTopics(flag)
		if err != nil {
			return nil, fmt.Errorf("--topic: %w", err)
		}
		topics = append(topics, more...)
	}
	for _, t := range topics {
		if err := units.ResolveAll(t.Configs); err != nil {
			return nil, fmt.Errorf("topic %q: %w", t.Name, err)
		}
	}
	return topics, nil
}
