package config

import (
	"maps"
	"slices"
	"strings"
)

// This file has the rules that let configurations for Kafka 3.9 work. Its safe values are always accepted;
// blumfeld.kafka.defaults selects only defaults, and which keys DescribeConfigs lists.

// kafka3Def is how a key differs between Kafka 3.9 and Kafka 4.
type kafka3Def struct {
	def     *string // the default in Kafka 3.9, if it differs
	unset   *string // the value with which Kafka 3.9 means "not set", if Kafka 4 rejects it
	removed bool    // Kafka 4 lacks the key
	minimum int64   // the minimum in Kafka 4, if that is higher than Def.Valid requires
}

// HasKafka3Defaults reports whether blumfeld.kafka.defaults selects Kafka 3.9.
func (v Values) HasKafka3Defaults() bool { return KafkaDefaults.Of(v) == 3 }

// ServesLegacyClients reports whether the broker serves the protocol versions that Kafka 4.0 removed.
func (v Values) ServesLegacyClients() bool { return LegacyClientsEnable.Of(v) }

// defaultOf returns the default of a key in the Kafka version that blumfeld.kafka.defaults selects.
func (v Values) defaultOf(d *Def) string {
	if d.kafka3.def != nil && (v.HasKafka3Defaults() || v.replacedByDifference(d)) {
		return *d.kafka3.def
	}
	return d.Default
}

// OnlyInKafka3 reports whether a setting is valid here, but not in Kafka 4.
func (t *Defs) OnlyInKafka3(key, value string) bool {
	d, ok := t.Lookup(key)
	if !ok {
		return false
	}
	normal, err := d.Parse(value)
	if err != nil {
		return false
	}
	return d.kafka3.removed || (d.kafka3.minimum > 0 && integer(normal) < d.kafka3.minimum)
}

// withRemoved adds to the keys of a description those that Kafka 4 removed, if the broker has Kafka 3's defaults or
// sets the key's broker synonym. A tool that copies a description to Kafka 4 would otherwise fail on them.
func (v Values) withRemoved(t *Defs, keys map[string]bool) map[string]bool {
	all := v.HasKafka3Defaults()
	inherited := func(s synonym) bool { return v.isSet(s.key) }
	for d := range t.All() {
		if d.kafka3.removed && (all || slices.ContainsFunc(d.synonyms, inherited)) {
			keys[d.Name] = true
		}
	}
	return keys
}

// tokenMasterKey is Kafka 3's other name for delegation.token.secret.key.
const tokenMasterKey = "delegation.token.master.key"

// translateKafka3 returns the static properties with Kafka 3's notations replaced by those of Kafka 4.
func translateKafka3(given Properties) Properties {
	translated := maps.Clone(given)
	for key, value := range given {
		d, ok := BrokerDefs().Lookup(key)
		if !ok {
			continue
		}
		value = strings.TrimFunc(value, javaSpace)
		if d.kafka3.unset != nil && value == *d.kafka3.unset {
			delete(translated, key)
		} else if d.Valid.kind == wordList && slices.Contains(splitList(value), "") {
			translated[key] = strings.Join(pairs(value), ",")
		}
	}
	if secret, ok := given[tokenMasterKey]; ok && given[DelegationTokenSecretKey.Name()] == "" {
		delete(translated, tokenMasterKey)
		translated[DelegationTokenSecretKey.Name()] = secret
	}
	return translated
}
