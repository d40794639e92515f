package api

import (
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
)

// This file supplies configuration validation to the controller, which does not depend on the key definitions.

// ConfigRules returns the ConfigsValidator and ListDefault functions for controller.Options. The image function is
// called for every validation and must return the latest metadata.
func ConfigRules(values config.Values, nodeID int32, image func() *metadata.Image) (
	validate func(metadata.ConfigResource, map[string]string) error,
	listDefault func(metadata.ConfigResource, string) (value string, isList, known bool),
) {
	validate = func(r metadata.ConfigResource, configs map[string]string) error {
		if err := checkKafka3Settings(image(), r, configs); err != nil {
			return err
		}
		effective := EffectiveConfig(values, nodeID, image())
		switch r.Type {
		case metadata.ResourceBroker:
			if id, err := strconv.ParseInt(r.Name, 10, 32); err == nil && int32(id) != nodeID {
				return validateOtherNode(values, int32(id), image(), configs)
			}
			perBroker := r.Name != ""
			if err := effective.ValidateBrokerDynamic(perBroker, configs); err != nil {
				return err
			}
			return checkTierDefaults(values, nodeID, image(), perBroker, configs)
		case metadata.ResourceGroup:
			if err := checkQueueSettings(image(), configs); err != nil {
				return err
			}
			return effective.ValidateGroup(configs)
		case metadata.ResourceClientMetrics:
			err := config.ValidateClientMetrics(r.Name, configs)
			if malformed, ok := errors.AsType[config.RequestError](err); ok {
				return invalidRequest("%s", string(malformed))
			}
			return err
		}
		if key := config.RegistryKeyIn(configs); key != "" && image().Format() < metadata.Format4 {
			return config.Error(key + " cannot be set until all nodes are upgraded, " +
				"because older brokers would ignore it.")
		}
		if err := effective.ValidateTopic(configs); err != nil {
			return err
		}
		return checkTierOfTopic(effective, image(), r.Name, configs)
	}

	// The LIST keys of client metrics resources are deliberately left out: they can be set, but not appended to.
	listDefault = func(r metadata.ConfigResource, key string) (value string, isList, known bool) {
		switch r.Type {
		case metadata.ResourceBroker:
			return config.BrokerDefs().ListDefault(key)
		case metadata.ResourceTopic:
			return config.TopicDefs().ListDefault(key)
		}
		return "", false, false
	}
	return validate, listDefault
}

// validateOtherNode validates the dynamic configuration of a node other than this one.
func validateOtherNode(static config.Values, nodeID int32, image *metadata.Image, configs map[string]string) error {
	other := EffectiveConfig(static, nodeID, image)
	if other.CordonsMore(configs) {
		return clientError(kerr.InvalidConfig, "When updating cordoned.log.dirs via controllers, "+
			"the new value must be a subset of the current configuration value.")
	}
	if err := other.ValidateForOtherNode(configs); err != nil {
		return err
	}
	return checkTierDefaults(static, nodeID, image, true /* perBroker */, configs)
}

// EffectiveConfig returns a broker's static configuration with its dynamic overrides applied.
func EffectiveConfig(static config.Values, nodeID int32, image *metadata.Image) config.Values {
	return static.With(image.BrokerConfigs(strconv.Itoa(int(nodeID))), image.BrokerConfigs(""))
}

// resourceBrokerLogger is BROKER_LOGGER of Kafka's ConfigResource.Type. It is the only type whose configuration is not
// in the controller.
const resourceBrokerLogger metadata.ResourceType = 8

// configResourceTypes returns all types of resources that have a configuration.
func configResourceTypes() []metadata.ResourceType {
	return []metadata.ResourceType{metadata.ResourceTopic, metadata.ResourceBroker, resourceBrokerLogger,
		metadata.ResourceClientMetrics, metadata.ResourceGroup}
}

// resourceTypeName returns the name of a resource type in Kafka's tools.
func resourceTypeName(kind metadata.ResourceType) string {
	switch kind {
	case metadata.ResourceTopic:
		return "topic"
	case metadata.ResourceBroker:
		return "broker"
	case resourceBrokerLogger:
		return "broker-logger"
	case metadata.ResourceClientMetrics:
		return "client-metrics"
	}
	return "group"
}

// noEffectReason returns the reason why a valid value of a key has no effect, or "" if it has an effect.
func noEffectReason(v config.Values, kind metadata.ResourceType, key, value string) string {
	switch kind {
	case metadata.ResourceTopic:
		return config.TopicDefs().WithoutEffect(key, value)
	case metadata.ResourceBroker:
		return v.WithoutEffect(key, value)
	case metadata.ResourceGroup:
		return config.GroupDefs().WithoutEffect(key, value)
	case metadata.ResourceClientMetrics:
		return config.ClientMetricsDefs().WithoutEffect(key, value)
	}
	return ""
}
