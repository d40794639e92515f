package kafkatest

import (
	"errors"
	"fmt"
	"maps"
	"os"

	"blumfeld/broker/config"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
)

// Option configures the broker created by [Start].
type Option func(*settings) error

type settings struct {
	properties config.Properties
	topics     []config.NewTopic
	init       *clusterfile.File
	silent     bool
	secure     bool
	passwords  map[string]string // by user
	acls       []acl.Binding
}

// Topic creates a topic before Start returns. If partitions is -1, the broker default is used. Each config has the form
// key=value, such as cleanup.policy=compact.
func Topic(name string, partitions int, configs ...string) Option {
	return func(s *settings) error {
		topic := config.NewTopic{Name: name, Partitions: int32(partitions), ReplicationFactor: 1, Configs: map[string]string{}}
		for _, c := range configs {
			key, value, err := config.ParseOverride(c)
			if err != nil {
				return fmt.Errorf("topic %s: %w", name, err)
			}
			topic.Configs[key] = value
		}
		s.topics = append(s.topics, topic)
		return nil
	}
}

// Init creates the topics, seed records and other resources of a cluster file before Start returns, and again after
// each [Broker.Reset], like `blumfeld --init`. The file's ACLs take effect only with [Secure].
func Init(path string) Option {
	return func(s *settings) (err error) {
		if s.init != nil {
			return errors.New("a broker takes only one cluster file")
		}
		s.init, err = clusterfile.Load(path, os.Getenv)
		return err
	}
}

// Properties sets broker properties, named as in Kafka's server.properties, such as auto.create.topics.enable.
func Properties(properties map[string]string) Option {
	return func(s *settings) error {
		maps.Copy(s.properties, properties)
		return nil
	}
}

// Silent omits the broker log from the test output, even if the test fails.
func Silent() Option {
	return func(s *settings) error {
		s.silent = true
		return nil
	}
}
