// Package config implements broker, topic, group and client metrics configuration. It owns the table of all Apache
// Kafka 4.4.0 properties, with each one's type, default, valid values, importance and update mode. It parses and
// validates values, using Kafka's error messages, and resolves precedence between layers.
//
// The package does not depend on where values come from (flags, a file or the metadata store) or on the code that uses
// them. It is stateless: [Parse] returns immutable [Values], and callers add the dynamic layers with [Values.With].
//
// # Layers
//
// As in Kafka's DynamicBrokerConfig, a broker property takes its value from the first layer that sets it:
//
//  1. per-broker dynamic settings (IncrementalAlterConfigs with a broker ID)
//  2. cluster-wide dynamic settings (IncrementalAlterConfigs with an empty broker name)
//  3. static settings: the properties file and flags, then the quick start defaults
//  4. Kafka's default
//
// A topic property without an override falls back to a broker property: segment.bytes to log.segment.bytes, for
// example. Three topic properties have several broker synonyms. If more than one is set, the finest time unit wins, so
// log.retention.ms takes precedence over log.retention.minutes and log.retention.hours.
//
// # Declarations
//
// The table_*.go files declare each property once, with its type, default, validation rule and description. Code reads
// a property through its declaration, so a wrong name or type is a compile error:
//
//	LogSegmentBytes.Of(values)
//	TopicRetentionMs.Of(values, overrides)
//
// Properties that have an effect are exported. The rest are unexported and marked noEffect; the broker accepts them but
// logs a warning. A test fails if an exported property is never read, or if code looks up a property by name.
// docs/reference/properties.md is generated from the declarations.
//
// quickstart.go lists the defaults that differ from Kafka's. kafka3.go adds the keys, values and defaults of Kafka 3.9.
package config
