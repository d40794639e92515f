package config

import "slices"

// SubscriptionKey is the declaration of a key of a client metrics subscription.
type SubscriptionKey[T Value] struct{ declared }

// Of returns the value for a subscription with these settings. It ignores an invalid one.
func (k SubscriptionKey[T]) Of(settings map[string]string) T {
	if given, ok := settings[k.def.Name]; ok {
		if normal, err := k.def.Parse(given); err == nil {
			return decode[T](normal, true)
		}
	}
	return decode[T](k.def.Default, true)
}

// HasMetricsPlugin reports whether metric.reporters names a class that Kafka does not come with.
func (v Values) HasMetricsPlugin() bool {
	return slices.ContainsFunc(metricReporters.Of(v), func(class string) bool { return class != metricReporters.def.Default })
}
