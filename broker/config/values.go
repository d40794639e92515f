package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"blumfeld/security/jaas"
)

// Source is the layer from which a value comes. DescribeConfigs uses the same numbers from version 1 on.
type Source int8

const (
	SourceTopic          Source = 1 // a topic's own override
	SourceBroker         Source = 2 // dynamic, this broker
	SourceClusterDefault Source = 3 // dynamic, all brokers
	SourceStatic         Source = 4 // properties, flags, quick start
	SourceDefault        Source = 5 // Kafka's default
	SourceBrokerLogger   Source = 6
	SourceClientMetrics  Source = 7 // a client metrics subscription's own setting
	SourceGroup          Source = 8 // a group's own override
)

// Values is the configuration of a broker. It never changes; [Values.With] returns a new Values. The zero Values has
// only Kafka's defaults.
type Values struct {
	static  map[string]string // not normalized; includes the quick start's settings
	implied map[string]bool   // the keys in `static` that the user has not set
	cluster map[string]string // dynamic, for all brokers
	broker  map[string]string // dynamic, for this broker
	java    jaas.Java
	joined  bool // see InJoinedCluster

	topicHasDifference bool // see forTopic

	listenerRule func(Listener, Properties) error // see WithListenerRule
}

// Warning is a setting that the broker accepts although it has no effect.
type Warning struct{ Key, Text string }

func (w Warning) String() string { return w.Key + ": " + w.Text }

// Parse returns the configuration for these properties. The quick start's settings
// form a layer below them. The error joins one [Error] for each mistake. The error
// for an unknown key suggests the most similar known key. Warnings are sorted by
// key.
func Parse(given Properties) (Values, []Warning, error) {
	given = translateKafka3(given)
	v := Values{static: maps.Clone(map[string]string(given)), implied: map[string]bool{}}
	if v.static == nil {
		v.static = map[string]string{}
	}
	var warnings []Warning
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(given)) {
		warning, err := accept(key, given[key])
		if err != nil {
			errs = append(errs, err)
		}
		if warning != "" {
			warnings = append(warnings, Warning{key, warning})
		}
	}
	// node.id and broker.id are the same setting. If only one key is set, the other key gets the same value.
	nodeID, brokerID := NodeID.Name(), BrokerID.Name()
	if id, ok := given[brokerID]; ok && given[nodeID] == "" {
		if strings.TrimSpace(id) == "-1" { // Kafka's default: ZooKeeper chose the id
			delete(v.static, brokerID)
		} else {
			v.static[nodeID] = id
		}
	}
	v.complete(quickStart())
	if _, ok := v.static[brokerID]; !ok {
		v.static[brokerID] = v.static[nodeID]
	}
	if len(errs) > 0 {
		return v, warnings, errors.Join(errs...)
	}
	if !v.ListsControllers() {
		v.complete(alone())
	}
	v.complete(clustered())
	return v, warnings, errors.Join(append(v.check(), v.checkAuthorizer(), v.checkQuotaCallback(), v.checkSASL())...)
}

// complete adds the settings whose keys have no value yet.
func (v Values) complete(settings []setting) {
	for _, s := range settings {
		if _, ok := v.static[s.key]; !ok {
			v.static[s.key], v.implied[s.key] = s.value, true
		}
	}
}

// withoutEffect is the warning for a known key that has no effect.
const withoutEffect = "this property is accepted but has no effect"

func accept(key, value string) (warning string, err error) {
	d, ok := BrokerDefs().Lookup(key)
	if ok {
		normal, err := d.Parse(value)
		if err != nil {
			return "", err
		}
		if d.idle(normal) && !isQuickStart(key, normal) {
			return withoutEffect, nil
		}
		return "", nil
	}
	if d, ok := unlistedDefs().Lookup(key); ok {
		return "", d.Validate(value)
	}
	if base, ok := listenerKey(key); ok {
		if ofSecurity(base) && key != strings.ToLower(key) { // Kafka ignores it too, but silently
			return withoutEffect + ": write it in lower case", base.Validate(value)
		}
		if base.Applied && ofSecurity(base) || base == MaxConnectionCreationRate.def {
			return "", base.Validate(value)
		}
		return withoutEffect, base.Validate(value)
	}
	if _, ok := dynamicOnlyDefs().Lookup(key); ok {
		return "", errorf("%s can only be set dynamically, with IncrementalAlterConfigs", key)
	}
	if providerKey(key, value) {
		return "", nil
	}
	if pluginKey(key) {
		return withoutEffect, nil
	}
	if removed(key) {
		return "this property does not exist in Kafka 4 and is ignored", nil
	}
	if near, ok := BrokerDefs().Nearest(key); ok {
		return "", errorf("Unknown broker config name: %s (did you mean %s?)", key, near)
	}
	return "", errorf("Unknown broker config name: %s", key)
}

// Known reports whether Parse accepts a key. If it does not, Known returns the most similar key, or "" if no key is similar.
func Known(key string) (known bool, similar string) {
	_, ours := BrokerDefs().Lookup(key)
	_, ofListener := listenerKey(key)
	_, unlisted := unlistedDefs().Lookup(key)
	if ours || unlisted || ofListener || pluginKey(key) || removed(key) {
		return true, ""
	}
	similar, _ = BrokerDefs().Nearest(key)
	return false, similar
}

// idle reports whether the key has no effect on this broker and the value is not
// its default in Kafka 3 or 4.
func (d *Def) idle(normal string) bool {
	isDefault := (!d.Null && normal == d.Default) || (d.kafka3.def != nil && normal == *d.kafka3.def)
	return !d.Applied && !isDefault
}

// WithoutEffect returns the reason why a valid value has no effect when it is set
// at run time, or "" if it has an effect. Kafka accepts unknown dynamic broker
// keys. For an unknown key, the reason suggests the most similar known key.
func (t *Defs) WithoutEffect(key, valid string) string {
	if d, ok := dynamicDef(key); ok && ofSecurity(d) && d.Applied {
		if reachesTLS(key, d) {
			return ""
		}
		return withoutEffect
	}
	if d, ok := t.Lookup(key); ok {
		if normal, err := d.Parse(valid); err == nil && d.idle(normal) {
			return withoutEffect
		}
		return ""
	}
	if d, ok := dynamicOnlyDefs().Lookup(key); ok && d.Applied {
		return ""
	}
	if d, ok := unlistedDefs().Lookup(key); ok && d.Update != ReadOnly {
		return ""
	}
	if d, ok := listenerKey(key); ok && d == MaxConnectionCreationRate.def {
		return ""
	}
	if _, ok := dynamicDef(key); ok || pluginKey(key) {
		return withoutEffect
	}
	near, _ := t.Nearest(key)
	return unknownKey(near)
}

// unknownKey returns the warning for an unknown key. `near` is the most similar key, or "".
func unknownKey(near string) string {
	const text = "unknown property has no effect"
	if near == "" {
		return text
	}
	return text + " (did you mean " + near + "?)"
}

func isQuickStart(key, normal string) bool {
	for _, q := range slices.Concat(quickStart(), alone()) {
		if q.key == key {
			return q.value == normal
		}
	}
	return false
}

// pluginKey reports whether Kafka passes the key to a plug-in.
func pluginKey(key string) bool {
	for _, prefix := range []string{"rlmm.config.", "rsm.config.", "config.providers.", "confluent.", "metrics.context."} {
		if strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}

// listenerKey returns the definition of <key> for a key with a listener prefix:
// listener.name.<listener>.[<mechanism>.]<key>.
func listenerKey(key string) (*Def, bool) {
	rest, ok := strings.CutPrefix(key, "listener.name.")
	if !ok {
		return nil, false
	}
	_, base, ok := strings.Cut(rest, ".")
	if !ok {
		return nil, false
	}
	if d, ok := BrokerDefs().Lookup(listenerBase(base)); ok {
		return d, true
	}
	_, base, _ = strings.Cut(base, ".")
	d, ok := BrokerDefs().Lookup(base)
	return d, ok && ofSecurity(d)
}

// ofSecurity reports whether a key is read through Values.ForListener or Values.ForMechanism.
func ofSecurity(d *Def) bool {
	return strings.HasPrefix(d.Name, "ssl.") || strings.HasPrefix(d.Name, "sasl.") || d == ConnectionsMaxReauthMs.def ||
		d == ConnectionFailedAuthenticationDelayMs.def || d == PrincipalBuilderClass.def
}

// listenerBase removes the SASL mechanism from a key, if the key can be set for
// each mechanism.
func listenerBase(base string) string {
	for _, perMechanism := range []string{"sasl.jaas.config", "sasl.login.callback.handler.class", "sasl.login.class",
		"sasl.server.callback.handler.class", "connections.max.reauth.ms"} {
		if strings.HasSuffix(base, perMechanism) {
			return perMechanism
		}
	}
	return base
}

// With returns v with these dynamic settings: the map `broker` has the settings of this broker, and the map
// `cluster` has the settings of all brokers. Both maps can be nil. The maps are not copied and must not
// change after the call.
func (v Values) With(broker, cluster map[string]string) Values {
	v.broker, v.cluster = broker, cluster
	return v
}

// layers returns the layers above Kafka's defaults, the layer with the highest priority first.
func (v Values) layers() [3]layer {
	return [...]layer{{v.broker, SourceBroker}, {v.cluster, SourceClusterDefault}, {v.static, SourceStatic}}
}

type layer struct {
	values map[string]string
	source Source
}

// Lookup returns the effective value of a broker key in its normal form, or false if the
// key has no value (its default is null). It ignores an invalid dynamic value. Such a
// value can exist if another version of the broker accepted it.
//
// It panics if the key does not exist. Lookup and the getters below are for callers that have only the name of a key. The broker
// reads a key through its declaration: see [BrokerKey.Of].
func (v Values) Lookup(key string) (string, bool) {
	d, ok := BrokerDefs().Lookup(key)
	if !ok {
		d, ok = dynamicOnlyDefs().Lookup(key)
	}
	if !ok {
		panic("config: no broker key " + key)
	}
	return v.value(d)
}

// value is Lookup for the definition of a key.
func (v Values) value(d *Def) (string, bool) {
	for _, l := range v.layers() {
		if given, ok := l.values[d.Name]; ok && (l.source == SourceStatic || !d.onlyStatic()) {
			if normal, err := d.Parse(given); err == nil {
				return normal, true
			}
		}
		// If this layer sets a key that has priority over this key, the layers below this layer
		// do not matter.
		if ms := finer(d.Name); ms != "" && l.values[ms] != "" {
			break
		}
	}
	return v.defaultOf(d), !d.Null
}

// onlyStatic reports whether a read-only key is unknown to Kafka. As in Kafka, a dynamic change can store such a key, so it must not count there.
func (d *Def) onlyStatic() bool {
	if d.Update != ReadOnly {
		return false
	}
	_, unlisted := unlistedDefs().Lookup(d.Name)
	return unlisted
}

// finer returns the key that has priority over `key` for the same property, or "" if no such key exists. Usually the
// returned key has a finer unit. If a layer sets the returned key, the values of `key` in lower layers have no
// effect.
func finer(key string) string {
	switch key {
	case "log.roll.hours":
		return "log.roll.ms"
	case "log.roll.jitter.hours":
		return "log.roll.jitter.ms"
	case "log.retention.minutes", "log.retention.hours":
		return "log.retention.ms"
	case "log.flush.scheduler.interval.ms":
		return "log.flush.interval.ms"
	}
	return ""
}

// String returns the value of a key, or "" if the key has no value. Like the functions
// below, it panics if the key does not exist. The functions below also panic if they
// cannot convert the value.
func (v Values) String(key string) string {
	s, _ := v.Lookup(key)
	return s
}

// Int returns the value of a key of type int or short, or 0 if the key has no value.
func (v Values) Int(key string) int { return int(v.Long(key)) }

// Long returns the value of a key of type int, short or long, or 0 if the key has no value.
func (v Values) Long(key string) int64 {
	s, ok := v.Lookup(key)
	if !ok {
		return 0
	}
	n, err := strconv.ParseInt(s, 10, 64)
	must(key, err)
	return n
}

// Float returns the value of a key of type double, or 0 if the key has no value.
func (v Values) Float(key string) float64 {
	s, ok := v.Lookup(key)
	if !ok {
		return 0
	}
	f, ok := parseJavaDouble(s)
	if !ok {
		must(key, errors.New("not a double"))
	}
	return f
}

// Bool returns the value of a key of type boolean.
func (v Values) Bool(key string) bool {
	s, _ := v.Lookup(key)
	b, err := strconv.ParseBool(s)
	must(key, err)
	return b
}

// List returns the value of a key of type list, or nil if the key has no value or an
// empty list.
func (v Values) List(key string) []string {
	return splitList(v.String(key))
}

func must(key string, err error) {
	if err != nil {
		panic(fmt.Sprintf("config: %s: %v", key, err))
	}
}

// LogDirs returns the directories for partitions: log.dirs, or log.dir if log.dirs
// is not set.
func (v Values) LogDirs() []string {
	if dirs := LogDirs.Of(v); len(dirs) > 0 {
		return plainDirs(dirs)
	}
	return plainDirs(LogDir.Of(v))
}

// MetadataDir returns the log directory for metadata: metadata.log.dir, or the first
// directory of LogDirs if metadata.log.dir is not set.
func (v Values) MetadataDir() string {
	if dir, ok := MetadataLogDir.Lookup(v); ok {
		return plainDirs([]string{dir})[0]
	}
	return v.LogDirs()[0]
}
