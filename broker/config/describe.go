package config

import (
	"maps"
	"slices"
)

// Entry is one key in a DescribeConfigs response.
type Entry struct {
	Name      string
	Value     *string // nil if there is no value, or if it is secret
	ReadOnly  bool
	Source    Source
	Sensitive bool
	Type      Type // Unknown for a key that no table has
	Doc       string
	Synonyms  []Synonym // possible sources of the value, the effective source first
}

// Synonym is a setting that gives a key its value if no other setting has a higher
// priority.
type Synonym struct {
	Name   string
	Value  *string
	Source Source
}

// DescribeBroker returns the keys of this broker in alphabetical order. The argument is the list of the wanted keys.
// An empty list means all keys.
func (v Values) DescribeBroker(only []string) []Entry {
	v = v.inEffect().withTierSwitch()
	keys := v.withRemoved(BrokerDefs(), shown(BrokerDefs(), nil))
	for _, l := range v.layers() {
		for key := range l.values {
			keys[key] = true
		}
	}
	return describe(keys, only, func(key string) Entry { return v.describeBrokerKey(key, true) })
}

// DescribeClusterDefaults returns the dynamic settings for all brokers.
func (v Values) DescribeClusterDefaults(only []string) []Entry {
	keys := map[string]bool{}
	for key := range v.cluster {
		keys[key] = true
	}
	return describe(keys, only, func(key string) Entry {
		e := v.describeBrokerKey(key, false)
		if !e.Sensitive {
			e.Value = pointer(v.cluster[key])
		}
		return e
	})
}

// DescribeTopic returns the keys of a topic with these overrides.
func (v Values) DescribeTopic(overrides map[string]string, only []string) []Entry {
	v = v.forTopic(overrides)
	entries := describe(v.withRemoved(TopicDefs(), shown(TopicDefs(), overrides)), only, func(key string) Entry {
		e := newEntry(key, TopicDefs())
		d, known := TopicDefs().Lookup(key)
		if known {
			if value, ok := v.topicValue(d, overrides); ok {
				e.Value = &value
			}
		}
		if _, ok := overrides[key]; ok {
			e.Synonyms = append(e.Synonyms, Synonym{key, e.Value, SourceTopic})
		}
		if known && len(d.synonyms) > 0 {
			e.Synonyms = append(e.Synonyms, v.brokerSynonyms(d.synonyms[0].key.Name, e.Sensitive)...)
		}
		return e.sourced()
	})
	return v.withDurable(entries)
}

// DescribeGroup returns the keys of a group with these overrides.
func (v Values) DescribeGroup(overrides map[string]string, only []string) []Entry {
	return describe(shown(GroupDefs(), overrides), only, func(key string) Entry {
		e := newEntry(key, GroupDefs())
		d, known := GroupDefs().Lookup(key)
		if !known {
			return e
		}
		value := v.groupValue(d, overrides)
		e.Value = &value
		if _, ok := overrides[key]; ok {
			e.Synonyms = append(e.Synonyms, Synonym{key, pointer(value), SourceGroup})
		}
		if len(d.synonyms) > 0 {
			e.Synonyms = append(e.Synonyms, v.brokerSynonyms(d.synonyms[0].key.Name, false)...)
		} else {
			e.Synonyms = append(e.Synonyms, Synonym{key, pointer(d.Default), SourceDefault})
		}
		return e.sourced()
	})
}

// DescribeClientMetrics returns the keys of a client metrics subscription with
// these settings.
func DescribeClientMetrics(settings map[string]string, only []string) []Entry {
	return describe(shown(ClientMetricsDefs(), settings), only, func(key string) Entry {
		e := newEntry(key, ClientMetricsDefs())
		if d, ok := ClientMetricsDefs().Lookup(key); ok {
			value := d.Default
			if given, ok := settings[key]; ok {
				if normal, err := d.Parse(given); err == nil {
					value = normal
				}
				e.Synonyms = append(e.Synonyms, Synonym{key, pointer(value), SourceClientMetrics})
			}
			e.Value = &value
		}
		return e.sourced()
	})
}

// CreatedTopic returns the configuration in the CreateTopics response for a topic
// with these overrides. Unlike DescribeTopic, it also accepts log.retention.hours
// as the source of retention.ms.
func (v Values) CreatedTopic(overrides map[string]string) []Entry {
	v = v.forTopic(overrides)
	entries := describe(v.withRemoved(TopicDefs(), shown(TopicDefs(), overrides)), nil, func(key string) Entry {
		e := newEntry(key, TopicDefs())
		if given, ok := overrides[key]; ok {
			e.Value, e.Source = pointer(given), SourceTopic
			return e
		}
		d, _ := TopicDefs().Lookup(key)
		for _, l := range v.layers() {
			for _, s := range d.synonyms {
				if given, ok := l.values[s.key.Name]; ok {
					e.Value, e.Source = pointer(s.convert(given)), l.source
					return e
				}
			}
		}
		if !d.Null {
			e.Value = pointer(v.defaultOf(d))
		}
		return e
	})
	return v.withDurable(entries)
}

func describe(keys map[string]bool, only []string, entry func(key string) Entry) []Entry {
	entries := make([]Entry, 0, len(keys))
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if len(only) == 0 || slices.Contains(only, key) {
			entries = append(entries, entry(key))
		}
	}
	return entries
}

// shown returns the keys in the description of a resource: the keys of the table without
// the internal keys, and all keys that are set.
func shown(t *Defs, set map[string]string) map[string]bool {
	keys := map[string]bool{}
	for d := range t.All() {
		kafkaLacks := d.ofRegistry || d.ofQueue || d.kafka3.removed || d == TopicTierUploadMs.def
		if !d.Internal && !kafkaLacks {
			keys[d.Name] = true
		}
	}
	for key := range set {
		keys[key] = true
	}
	return keys
}

func newEntry(key string, t *Defs) Entry {
	e := Entry{Name: key, Source: SourceDefault, Sensitive: true}
	if d, ok := t.Lookup(key); ok {
		e.Type, e.Sensitive, e.Doc = d.Type, d.Sensitive(), d.Doc
	}
	return e
}

// sourced returns e with the source of its first synonym.
func (e Entry) sourced() Entry {
	if len(e.Synonyms) > 0 {
		e.Source = e.Synonyms[0].Source
	}
	return e
}

// describeBrokerKey describes one key, for this broker or for all brokers. An
// unknown key may be a secret, so its value is not shown.
func (v Values) describeBrokerKey(key string, thisBroker bool) Entry {
	e := newEntry(key, BrokerDefs())
	_, tabled := BrokerDefs().Lookup(key)
	d, known := dynamicDef(key)
	if known {
		e.Type, e.Sensitive = d.Type, d.Sensitive()
		if _, ok := dynamicOnlyDefs().Lookup(key); ok {
			e.Doc = d.Doc
		}
	}
	// Deviation: Kafka hides these values, because it does not know the keys of its authorizer. `acl check` needs them.
	if key == SuperUsers.Name() || key == AllowEveryoneIfNoACLFound.Name() {
		e.Sensitive = false
	}
	// As in Kafka, a key with a listener prefix is reported as read-only, although
	// it can change.
	_, prefixed := listenerKey(key)
	e.ReadOnly = !known || prefixed || d.Update == ReadOnly
	switch {
	case e.Sensitive:
	case tabled:
		if value, ok := v.Lookup(key); ok {
			e.Value = &value
		}
	default:
		for _, l := range v.layers() {
			if given, ok := l.values[key]; ok {
				e.Value = pointer(given)
				break
			}
		}
	}
	e.Synonyms = v.brokerSynonyms(key, e.Sensitive)
	if !thisBroker {
		e.Synonyms = slices.DeleteFunc(e.Synonyms, func(s Synonym) bool { return s.Source != SourceClusterDefault })
	}
	return e.sourced()
}

// brokerSynonyms returns the settings that can give a broker key its value. As in Kafka, the list begins with the
// first setting that has the name of the key itself. For example, log.retention.hours is a synonym of
// log.retention.ms only if log.retention.ms itself is set in the same layer or in a layer with a higher priority.
func (v Values) brokerSynonyms(key string, sensitive bool) []Synonym {
	var synonyms []Synonym
	add := func(name, value string, source Source) {
		s := Synonym{Name: name, Source: source}
		if !sensitive {
			s.Value = &value
		}
		if len(synonyms) > 0 || name == key {
			synonyms = append(synonyms, s)
		}
	}
	names := equivalents(key)
	for _, l := range v.layers() {
		for _, name := range names {
			if given, ok := l.values[name]; ok {
				add(name, given, l.source)
			}
		}
	}
	for _, name := range names {
		if d, ok := BrokerDefs().Lookup(name); ok && !d.Null {
			add(name, v.defaultOf(d), SourceDefault)
		}
	}
	return synonyms
}

// equivalents returns the broker keys for the same setting as `key`, in the order of their priority. The highest
// priority comes first.
func equivalents(key string) []string {
	switch key {
	case "log.roll.ms", "log.roll.hours":
		return []string{"log.roll.ms", "log.roll.hours"}
	case "log.roll.jitter.ms", "log.roll.jitter.hours":
		return []string{"log.roll.jitter.ms", "log.roll.jitter.hours"}
	case "log.flush.interval.ms":
		return []string{"log.flush.interval.ms", "log.flush.scheduler.interval.ms"}
	case "log.retention.ms", "log.retention.minutes", "log.retention.hours":
		return []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}
	}
	if d, ok := listenerKey(key); ok {
		return []string{key, d.Name}
	}
	return []string{key}
}

func pointer(s string) *string { return &s }
