package config

import "math"

// Timestamp limits
//
// message.timestamp.difference.max.ms has the precedence that it has in Kafka 3.9: it replaces a limit for the past or
// the future that is noTimestampLimit. The broker's keys are resolved first, so a limit that a topic inherits from the
// broker's difference wins over the topic's own difference.
//
// Kafka 4's default limit for the future would always hide the difference, so it does not apply once a difference is set.

const noTimestampLimit = math.MaxInt64

// forTopic returns v for reading the keys of a topic with these overrides.
func (v Values) forTopic(overrides map[string]string) Values {
	_, v.topicHasDifference = overrides[TopicMessageTimestampDifferenceMaxMs.Name()]
	return v
}

// replacedByDifference reports whether a difference is set, and d is the key whose Kafka 4 default it replaces.
func (v Values) replacedByDifference(d *Def) bool {
	if d != LogMessageTimestampAfterMaxMs.def && d != TopicMessageTimestampAfterMaxMs.def {
		return false
	}
	return v.topicHasDifference || LogMessageTimestampDifferenceMaxMs.IsSet(v)
}

// inheritedValue returns the value that a topic inherits from a broker key.
func (v Values) inheritedValue(d *Def) (string, bool) {
	value, ok := v.value(d)
	isLimit := d == LogMessageTimestampBeforeMaxMs.def || d == LogMessageTimestampAfterMaxMs.def
	if isLimit && integer(value) == noTimestampLimit {
		return v.value(LogMessageTimestampDifferenceMaxMs.def)
	}
	return value, ok
}

// timestampLimit returns the limit that a topic enforces for the past or the future.
func (v Values) timestampLimit(key TopicKey[int64], overrides map[string]string) int64 {
	if limit := key.Of(v, overrides); limit != noTimestampLimit {
		return limit
	}
	return TopicMessageTimestampDifferenceMaxMs.Of(v, overrides)
}

// LimitsFutureByDefault reports whether only Kafka 4's default limits the future timestamps of a topic with these
// overrides, so that blumfeld.kafka.defaults=3 would lift the limit.
func (v Values) LimitsFutureByDefault(overrides map[string]string) bool {
	key := TopicMessageTimestampAfterMaxMs
	explicit := key.Override(overrides) != "" || LogMessageTimestampAfterMaxMs.IsSet(v)
	return !explicit && v.forTopic(overrides).defaultOf(key.def) == key.def.Default
}
