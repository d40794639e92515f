// Package config owns the configuration of brokers, topics, groups and client metrics. It
// has the table of all keys of Apache Kafka 4.4.0, with type, default, valid values,
// importance and update mode. It parses and validates values, with Kafka's error messages.
// It decides which value is effective if several layers set the same key.
//
// Package config must not know where values come from (flags, a file, the metadata
// store) or which code uses them. It has no state: [Parse] returns an immutable
// [Values], and callers pass the dynamic layers to [Values.With].
//
// # Layers
//
// The value of a broker key comes from the first of these layers that has the key,
// as in Kafka's DynamicBrokerConfig:
//
//  1. dynamic settings of this broker (IncrementalAlterConfigs with a broker id)
//  2. dynamic settings of all brokers (IncrementalAlterConfigs with an empty broker name)
//  3. static settings: the properties file and flags, then the quick start's settings
//  4. Kafka's default
//
// The value of a topic key is the topic's own override. Without an override, it is the
// value of a broker key. For example, segment.bytes gets the value of log.segment.bytes.
// Three topic keys have several broker keys, with different units of time. If several of
// these broker keys are set, the key with the finest unit applies. For example,
// log.retention.ms has priority over log.retention.minutes and log.retention.hours.
//
// # Declarations
//
// The files table_*.go declare each key once, with its type, default, rule and documentation. Code reads a key through its
// declaration, so a wrong name or type does not compile:
//
//	LogSegmentBytes.Of(values)
//	TopicRetentionMs.Of(values, overrides)
//
// A key with an effect has an exported identifier. All other keys have the trait noEffect, and no other package can read them. The
// broker accepts them, but logs a warning. A test fails if no code reads an exported key, or if code reads a key by its name.
// docs/reference/properties.md is generated from the declarations.
//
// quickstart.go lists the settings in which a broker without configuration differs from
// Kafka's defaults.
package config
