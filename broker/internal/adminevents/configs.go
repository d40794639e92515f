package adminevents

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/internal/audit"
)

// defaultValue stands for a value that was removed or not given.
const defaultValue = "(default)"

type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

func (r configResource) change(action string) change {
	c := change{action: action, resourceType: Word(r.kind), resource: r.name, values: values{}}
	switch {
	case r.kind == kmsg.ConfigResourceTypeGroupConfig:
		c.resourceType = "group"
	case r.kind == kmsg.ConfigResourceTypeBroker && r.name == "":
		c.resource = defaultValue
	}
	return c
}

func alterConfigs(in *kmsg.AlterConfigsRequest, out *kmsg.AlterConfigsResponse, emit emit) {
	if in.ValidateOnly {
		return
	}
	var codes results[configResource]
	for _, r := range out.Resources {
		codes.set(configResource{r.ResourceType, r.ResourceName}, r.ErrorCode)
	}
	for _, r := range in.Resources {
		resource := configResource{r.ResourceType, r.ResourceName}
		c := resource.change("replace-configs")
		for _, entry := range r.Configs {
			c.values[entry.Name] = configValue(r.ResourceType, entry.Name, entry.Value)
		}
		emit(c, codes.of(resource))
	}
}

func incrementalAlterConfigs(
	in *kmsg.IncrementalAlterConfigsRequest, out *kmsg.IncrementalAlterConfigsResponse, emit emit,
) {
	if in.ValidateOnly {
		return
	}
	var codes results[configResource]
	for _, r := range out.Resources {
		codes.set(configResource{r.ResourceType, r.ResourceName}, r.ErrorCode)
	}
	for _, r := range in.Resources {
		resource := configResource{r.ResourceType, r.ResourceName}
		c := resource.change("alter-configs")
		for _, entry := range r.Configs {
			value := configValue(r.ResourceType, entry.Name, entry.Value)
			switch entry.Op {
			case kmsg.IncrementalAlterConfigOpDelete:
				value = defaultValue
			case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
				value = "(" + Word(entry.Op) + ") " + value
			}
			c.values[entry.Name] = value
		}
		emit(c, codes.of(resource))
	}
}

// configValue hides the values of passwords, and of unknown keys, which may be misspelled passwords.
func configValue(kind kmsg.ConfigResourceType, key string, value *string) string {
	var lookup func(key string) (*config.Def, bool)
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		lookup = config.TopicDefs().Lookup
	case kmsg.ConfigResourceTypeGroupConfig:
		lookup = config.GroupDefs().Lookup
	case kmsg.ConfigResourceTypeClientMetrics:
		lookup = config.ClientMetricsDefs().Lookup
	case kmsg.ConfigResourceTypeBrokerLogger:
		return orElse(value, defaultValue)
	default:
		lookup = config.LookupDynamic
	}
	if def, known := lookup(key); !known || def.Sensitive() {
		return audit.Hidden
	}
	return orElse(value, defaultValue)
}
