package config

import (
	"math"
	"strconv"
	"time"
)

// Value is the Go type of a key. It determines the key's [Type].
type Value interface {
	bool | string | int | int16 | int64 | float64 | []string | ClassName | Secret
}

// ClassName is the value of a key of type [Class]: the name of a Java class.
type ClassName string

// Secret is the value of a key of type [Password].
type Secret string

func typeOf[T Value]() Type {
	switch any((*T)(nil)).(type) {
	case *bool:
		return Bool
	case *int:
		return Int
	case *int16:
		return Short
	case *int64:
		return Long
	case *float64:
		return Double
	case *[]string:
		return List
	case *ClassName:
		return Class
	case *Secret:
		return Password
	}
	return String
}

// decode converts a value in its normal form. A key without a value gives the zero value.
func decode[T Value](normal string, ok bool) (value T) {
	if !ok {
		return value
	}
	switch p := any(&value).(type) {
	case *bool:
		*p = normal == "true"
	case *string:
		*p = normal
	case *int:
		*p = int(integer(normal))
	case *int16:
		*p = int16(integer(normal))
	case *int64:
		*p = integer(normal)
	case *float64:
		*p, _ = parseJavaDouble(normal)
	case *[]string:
		*p = splitList(normal)
	case *ClassName:
		*p = ClassName(normal)
	case *Secret:
		*p = Secret(normal)
	}
	return value
}

// integer converts a number that Def.Parse has accepted.
func integer(normal string) int64 {
	n, err := strconv.ParseInt(normal, 10, 64)
	must(normal, err)
	return n
}

// Millis converts the value of a key in milliseconds. Kafka uses the largest number for "never": it becomes the longest duration.
func Millis[N int | int64](ms N) time.Duration {
	return time.Duration(min(int64(ms), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

// declared is the common part of the keys of all resources.
type declared struct{ def *Def }

// Name returns the name of the key, for example log.segment.bytes.
func (k declared) Name() string { return k.def.Name }

// BrokerKey is the declaration of a broker key.
type BrokerKey[T Value] struct{ declared }

// Of returns the effective value, or the zero value if the key has none.
func (k BrokerKey[T]) Of(v Values) T { return decode[T](v.value(k.def)) }

// Lookup works like Of, but also reports whether the key has a value. Only a key without a default can have none.
func (k BrokerKey[T]) Lookup(v Values) (T, bool) {
	normal, ok := v.value(k.def)
	return decode[T](normal, ok), ok
}

// IsDefault reports whether the effective value is Kafka's default.
func (k BrokerKey[T]) IsDefault(v Values) bool {
	normal, ok := v.value(k.def)
	return normal == v.defaultOf(k.def) && ok != k.def.Null
}

// overridable is the common part of the keys of topics and groups.
type overridable struct{ declared }

// Override returns the text that a topic or group has set itself, or "". It does not parse the text, and ignores the broker.
func (k overridable) Override(overrides map[string]string) string { return overrides[k.def.Name] }

// TopicKey is the declaration of a topic key.
type TopicKey[T Value] struct{ overridable }

// Of returns the effective value for a topic with these overrides, or the zero value if the key has none. It ignores an invalid
// override.
func (k TopicKey[T]) Of(v Values, overrides map[string]string) T {
	return decode[T](v.topicValue(k.def, overrides))
}

// GroupKey is the declaration of a group key.
type GroupKey[T Value] struct{ overridable }

// Of returns the effective value for a group with these overrides. If the group's own number is outside of the broker's limits, the
// nearest limit applies, as in Kafka.
func (k GroupKey[T]) Of(v Values, overrides map[string]string) T {
	if k.def.Type == Int || k.def.Type == Long {
		return decode[T](strconv.FormatInt(v.groupNumber(k.def, overrides), 10), true)
	}
	return decode[T](v.groupValue(k.def, overrides), true)
}

// IsDefault reports whether neither the group nor the broker has changed Kafka's default.
func (k GroupKey[T]) IsDefault(v Values, overrides map[string]string) bool {
	_, own := overrides[k.def.Name]
	return !own && v.groupValue(k.def, nil) == k.def.Default
}
