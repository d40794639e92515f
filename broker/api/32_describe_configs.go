package api

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/security/acl"
)

// DescribeConfigs (key 32), versions 0 to 4. Implements KIP-133, KIP-226 (source and synonyms, version 1), KIP-569
// (type and documentation, version 3), KIP-412 (broker loggers), KIP-714 (client metrics), KIP-1000 (groups).
//
// Deviations: the documentation strings differ from Kafka's. There is only one logger, root. Entries are sorted by
// name; Kafka's order is unspecified. Version 0 marks default values, as Kafka 2 does and Kafka 3.9 does not.

func describeConfigs(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DescribeConfigsRequest)
	out := in.ResponseKind().(*kmsg.DescribeConfigsResponse)

	// If one resource type is unknown, the whole request fails, as in Kafka.
	unknown := slices.ContainsFunc(in.Resources, func(res kmsg.DescribeConfigsRequestResource) bool {
		return !slices.Contains(configResourceTypes(), metadata.ResourceType(res.ResourceType))
	})
	values := dynamicConfig(d)
	budget := d.responseBudget(r)
	describe := func(res kmsg.DescribeConfigsRequestResource) ([]config.Entry, error) {
		if unknown {
			return nil, kerr.InvalidRequest
		}
		if err := r.Check(acl.DescribeConfigs, configResource(res.ResourceType, res.ResourceName)); err != nil {
			return nil, err
		}
		return describeResource(d, values, metadata.ResourceType(res.ResourceType), res.ResourceName, res.ConfigNames)
	}

	for _, res := range in.Resources {
		o := kmsg.NewDescribeConfigsResponseResource()
		o.ResourceType = res.ResourceType
		o.ResourceName = res.ResourceName
		o.Configs = []kmsg.DescribeConfigsResponseResourceConfig{}
		// Kafka sends an empty message, not null, if there is no error.
		o.ErrorMessage = kmsg.StringPtr("")
		entries, err := describe(res)
		if err != nil {
			o.ErrorCode = code(err)
			if m := message(err); m != nil {
				o.ErrorMessage = m
			}
		}
		if err := budget.take(len(entries) * configEntrySize); err != nil {
			return Reply{Hangup: err}
		}
		for _, e := range entries {
			o.Configs = append(o.Configs, describedConfig(e, in.IncludeSynonyms, in.IncludeDocumentation))
		}
		out.Resources = append(out.Resources, o)
	}
	return respond(out)
}

func describeResource(
	d *Deps, values config.Values, kind metadata.ResourceType, name string, only []string,
) ([]config.Entry, error) {
	switch kind {
	case metadata.ResourceTopic:
		if reason := metadata.ValidateTopicName(name); reason != "" {
			return nil, &controller.Error{Code: kerr.InvalidTopicException, Message: reason}
		}
		t, ok := d.appliedImage().Topic(name)
		if !ok {
			return nil, &controller.Error{Code: kerr.UnknownTopicOrPartition}
		}
		return values.DescribeTopic(t.Configs, only), nil
	case metadata.ResourceBroker:
		if name == "" {
			return values.DescribeClusterDefaults(only), nil
		}
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			return nil, invalidRequest("Broker id must be an integer, but it is: %s", name)
		}
		if int32(id) != d.NodeID {
			return nil, invalidRequest("Unexpected broker id, expected %d or empty string, but received %s",
				d.NodeID, name)
		}
		if image := d.appliedImage(); image.Joined() {
			// A cluster formed with --join has different defaults.
			replicationFactor := controller.JoinedFactor(image)
			values = values.AsJoined(strconv.Itoa(replicationFactor))
		}
		return values.DescribeBroker(only), nil
	case resourceBrokerLogger:
		if name == "" {
			return nil, invalidRequest("Broker id must not be empty")
		}
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			return nil, invalidRequest("Broker id must be an integer, but it is: %s", name)
		}
		if int32(id) != d.NodeID {
			return nil, invalidRequest("Unexpected broker id, expected %d but received %s", d.NodeID, name)
		}
		return describeLoggers(d.LogLevel.Level(), only), nil
	case metadata.ResourceClientMetrics:
		if name == "" {
			return nil, invalidRequest("Client metrics subscription name must not be empty")
		}
		return config.DescribeClientMetrics(d.appliedImage().ClientMetricsConfigs(name), only), nil
	default: // a group
		if name == "" {
			return nil, invalidRequest("Group name must not be empty")
		}
		return values.DescribeGroup(d.appliedImage().GroupConfigs(name), only), nil
	}
}

func invalidRequest(format string, args ...any) error {
	return &controller.Error{Code: kerr.InvalidRequest, Message: fmt.Sprintf(format, args...)}
}

func describedConfig(e config.Entry, synonyms, documentation bool) kmsg.DescribeConfigsResponseResourceConfig {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name = e.Name
	c.Value = e.Value
	c.ReadOnly = e.ReadOnly
	c.IsSensitive = e.Sensitive
	c.IsDefault = e.Source == config.SourceDefault // version 0 only
	c.Source = kmsg.ConfigSource(e.Source)
	c.ConfigType = kmsg.ConfigType(e.Type)
	if synonyms {
		for _, s := range e.Synonyms {
			y := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			y.Name = s.Name
			y.Value = s.Value
			y.Source = kmsg.ConfigSource(s.Source)
			c.ConfigSynonyms = append(c.ConfigSynonyms, y)
		}
	}

	// A logger's documentation is always an empty string rather than null.
	if (documentation && e.Doc != "") || e.Source == config.SourceBrokerLogger {
		c.Documentation = &e.Doc
	}
	return c
}
