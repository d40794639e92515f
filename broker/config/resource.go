package config

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// RequestError describes an invalid configuration. Kafka returns INVALID_REQUEST for
// it, not INVALID_CONFIG.
type RequestError string

func (e RequestError) Error() string { return string(e) }

// ValidateGroup returns an error if a group cannot have these overrides (Kafka's
// GroupConfig). It checks each value, the broker's limits, and the combination of
// the values. The error is an [Error], which means INVALID_CONFIG.
func (v Values) ValidateGroup(overrides map[string]string) error {
	if err := GroupDefs().validateAll(overrides); err != nil {
		return err
	}
	for _, b := range bounded() {
		if given, ok := overrides[b.group.Name]; ok {
			if err := v.checkBounds(b, groupInt(given)); err != nil {
				return err
			}
		}
	}
	if given, ok := overrides[StreamsAssignorName.Name()]; ok {
		name, known := strings.TrimFunc(given, javaSpace), AssignorNames(GroupStreamsAssignors.Of(v))
		if !slices.Contains(known, name) {
			return errorf("streams.assignor.name '%s' is not a registered task assignor. Registered assignors are: [%s].", name, strings.Join(known, ", "))
		}
	}
	effective := func(k GroupKey[int]) int64 {
		if given, ok := overrides[k.Name()]; ok {
			return groupInt(given)
		}
		return v.number(k.def.ofBroker())
	}
	for _, h := range heartbeats() {
		if effective(h.session) <= effective(h.interval) {
			return errorf("%s must be greater than %s", h.session.Name(), h.interval.Name())
		}
	}
	if queue := strings.TrimFunc(ErrorsDeadLetterQueueTopicName.Override(overrides), javaSpace); strings.HasPrefix(queue, "__") {
		return errorf("errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")
	}
	return v.checkBackoff(overrides)
}

// checkBounds returns an error if the value of a group is outside the broker's limits.
func (v Values) checkBounds(b bound, value int64) error {
	switch key := b.group.Name; {
	case b.lower != nil && b.upper != nil:
		if lower, upper := v.number(b.lower), v.number(b.upper); value < lower || value > upper {
			return errorf("%s must be in the range %d to %d inclusive.", key, lower, upper)
		}
	case b.lower != nil && value < v.number(b.lower):
		return errorf("%s must be greater than or equal to %d", key, v.number(b.lower))
	case b.upper != nil && value > v.number(b.upper):
		return errorf("%s must be less than or equal to %d", key, v.number(b.upper))
	}
	return nil
}

// groupInt returns the number in a valid value.
func groupInt(valid string) int64 { return integer(strings.TrimFunc(valid, javaSpace)) }

// ValidateClientMetrics returns an error if a client metrics subscription cannot
// have these settings (Kafka's ClientMetricsConfigs). An [Error] means
// INVALID_CONFIG, a [RequestError] means INVALID_REQUEST.
func ValidateClientMetrics(subscription string, settings map[string]string) error {
	if subscription == "" {
		return RequestError("Subscription name can't be empty")
	}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if _, ok := ClientMetricsDefs().Lookup(key); !ok {
			return RequestError(ClientMetricsDefs().unknown + key)
		}
	}
	if err := ClientMetricsDefs().validateAll(settings); err != nil {
		return err
	}
	if given, ok := settings["interval.ms"]; ok {
		if n := groupInt(given); n < 100 || n > hourMs {
			return RequestError("Invalid value " + strconv.FormatInt(n, 10) + " for interval.ms, interval must be between 100 and 3600000 (1 hour)")
		}
	}
	for _, pattern := range splitList(strings.TrimFunc(settings["match"], javaSpace)) {
		name, expression, ok := strings.Cut(pattern, "=")
		if ok {
			_, err := regexp.Compile(expression)
			ok = err == nil && slices.Contains(matchParams(), strings.TrimSpace(name))
		}
		if !ok {
			return errorf("Illegal client matching pattern: %s", pattern)
		}
	}
	return nil
}

// matchParams returns the properties by which a subscription can select clients
// (KIP-714).
func matchParams() []string {
	return []string{"client_instance_id", "client_id", "client_software_name", "client_software_version",
		"client_source_address", "client_source_port"}
}
