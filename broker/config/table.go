package config

import (
	"cmp"
	"slices"
	"sync"
)

// declarations are the keys of one type of resource, in the order of the source. Only the declarations in the files table_*.go add
// keys, while the package is initialized.
type declarations []*Def

var brokerKeys, dynamicOnlyKeys, unlistedKeys, topicKeys, groupKeys, clientMetricsKeys declarations

// null is the default of a key without a default value. It cannot be a real default,
// because no value contains a NUL byte.
const null = "\x00"

// brokerKey declares a broker key. `def` is Kafka's default as DescribeConfigs prints it, or null.
func brokerKey[T Value](name, def string, valid Rule, importance Importance, update Update, doc string, traits ...trait) BrokerKey[T] {
	return BrokerKey[T]{brokerKeys.add(name, typeOf[T](), def, valid, importance, update, doc, traits)}
}

func dynamicOnlyKey[T Value](name, def string, valid Rule, importance Importance, update Update, doc string, traits ...trait) BrokerKey[T] {
	return BrokerKey[T]{dynamicOnlyKeys.add(name, typeOf[T](), def, valid, importance, update, doc, traits)}
}

// unlistedKey declares a key that DescribeConfigs lists only if it is set, because in Kafka it belongs to a plug-in or does not exist.
func unlistedKey[T Value](name, def string, valid Rule, doc string, traits ...trait) BrokerKey[T] {
	return BrokerKey[T]{unlistedKeys.add(name, typeOf[T](), def, valid, Medium, ReadOnly, doc, traits)}
}

func topicKey[T Value](name, def string, valid Rule, importance Importance, doc string, traits ...trait) TopicKey[T] {
	return TopicKey[T]{overridable{topicKeys.add(name, typeOf[T](), def, valid, importance, ReadOnly, doc, traits)}}
}

func groupKey[T Value](name, def string, valid Rule, importance Importance, doc string, traits ...trait) GroupKey[T] {
	return GroupKey[T]{overridable{groupKeys.add(name, typeOf[T](), def, valid, importance, ReadOnly, doc, traits)}}
}

func clientMetricsKey[T Value](name, def string, valid Rule, importance Importance, doc string, traits ...trait) SubscriptionKey[T] {
	return SubscriptionKey[T]{clientMetricsKeys.add(name, typeOf[T](), def, valid, importance, ReadOnly, doc, traits)}
}

func (ds *declarations) add(name string, typ Type, def string, valid Rule, importance Importance, update Update, doc string, traits []trait) declared {
	d := &Def{rank: len(*ds), Name: name, Type: typ, Default: def, Valid: valid, Importance: importance, Update: update, Doc: doc, Applied: true}
	if def == null {
		d.Default, d.Null = "", true
	}
	for _, t := range traits {
		t(d)
	}
	*ds = append(*ds, d)
	return declared{d}
}

// trait is an optional part of a declaration.
type trait func(*Def)

// noEffect marks a key that the broker only validates and reports.
func noEffect(d *Def) { d.Applied = false }

// clusterWide marks an unlisted key that can also be set at run time.
func clusterWide(d *Def) { d.Update = ClusterWide }

// internal marks a key for tests and tuning.
func internal(d *Def) { d.Internal = true }

// ofRegistry marks a topic key of the schema registry.
func ofRegistry(d *Def) { d.ofRegistry = true }

// ofQueue marks a group key of work queues.
func ofQueue(d *Def) { d.ofQueue = true }

// inKafka3 gives the default that a key had in Kafka 3.9.
func inKafka3(def string) trait { return func(d *Def) { d.kafka3.def = &def } }

// unsetInKafka3 gives the value with which a properties file for Kafka 3.9 leaves a key unset.
func unsetInKafka3(value string) trait { return func(d *Def) { d.kafka3.unset = &value } }

// removedInKafka4 marks a key of Kafka 3.9 that Kafka 4 lacks.
func removedInKafka4(d *Def) { d.kafka3.removed = true }

// minimumInKafka4 gives Kafka 4's minimum for a key whose rule is that of Kafka 3.9.
func minimumInKafka4(n int64) trait { return func(d *Def) { d.kafka3.minimum = n } }

// from names a broker key that gives a topic key or group key its default (Kafka's ServerTopicConfigSynonyms and
// GroupConfig.brokerSynonym). Of several such keys, the first that has a value applies.
func from[T Value](k BrokerKey[T]) trait { return fromUnit(k, 1) }

// fromUnit works like `from`, for a broker key whose unit is `unit` times larger.
func fromUnit[T Value](k BrokerKey[T], unit int64) trait {
	return func(d *Def) { d.synonyms = append(d.synonyms, synonym{k.def, unit}) }
}

// The tables are built at their first use and never change.
var (
	brokerDefs        = sync.OnceValue(func() *Defs { return brokerKeys.table("Unknown broker config name: ") })
	dynamicOnlyDefs   = sync.OnceValue(func() *Defs { return dynamicOnlyKeys.table("") })
	unlistedDefs      = sync.OnceValue(func() *Defs { return unlistedKeys.table("") })
	topicDefs         = sync.OnceValue(func() *Defs { return topicKeys.table("Unknown topic config name: ") })
	groupDefs         = sync.OnceValue(func() *Defs { return groupKeys.table("Unknown group config name: ") })
	clientMetricsDefs = sync.OnceValue(func() *Defs { return clientMetricsKeys.table("Unknown client metrics configuration: ") })
)

// BrokerDefs returns the table of broker keys.
func BrokerDefs() *Defs { return brokerDefs() }

// TopicDefs returns the table of topic keys.
func TopicDefs() *Defs { return topicDefs() }

// GroupDefs returns the table of the keys in the configuration of a group.
func GroupDefs() *Defs { return groupDefs() }

// ClientMetricsDefs returns the table of the keys of a client metrics
// subscription.
func ClientMetricsDefs() *Defs { return clientMetricsDefs() }

func (ds declarations) table(unknown string) *Defs {
	t := &Defs{defs: slices.Clone(ds), byName: make(map[string]*Def, len(ds)), unknown: unknown}
	slices.SortFunc(t.defs, func(a, b *Def) int { return cmp.Compare(a.Name, b.Name) })
	for _, d := range ds {
		t.byName[d.Name] = d
	}
	return t
}
