package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// securityWithoutPrefix returns the keys that can change dynamically only with a
// listener prefix.
func securityWithoutPrefix() []string {
	return []string{"ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password",
		"ssl.keystore.key", "ssl.keystore.certificate.chain",
		"ssl.truststore.type", "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates"}
}

// dynamicDef returns the definition for validating a dynamic broker key, or false
// for an unknown key. Kafka accepts unknown keys, because they can belong to
// plug-ins.
func dynamicDef(key string) (*Def, bool) {
	if d, ok := BrokerDefs().Lookup(key); ok {
		return d, true
	}
	if d, ok := dynamicOnlyDefs().Lookup(key); ok {
		return d, true
	}
	if d, ok := unlistedDefs().Lookup(key); ok && d.Update != ReadOnly {
		return d, true
	}
	return listenerKey(key)
}

// LookupDynamic returns the definition of a key in a broker's dynamic configuration. The key may have a listener prefix.
func LookupDynamic(key string) (*Def, bool) { return dynamicDef(key) }

// dynamicUpdate returns how a key can change, or false for an unknown key.
func dynamicUpdate(key string) (Update, bool) {
	if d, ok := listenerKey(key); ok {
		// With a listener prefix, most keys can only be set for one broker, not for all brokers.
		switch d.Name {
		case "max.connections", "max.connection.creation.rate", "num.network.threads":
			return ClusterWide, true
		}
		return PerBroker, true
	}
	if d, ok := dynamicDef(key); ok {
		return d.Update, true
	}
	return ClusterWide, false
}

// ValidateBrokerDynamic returns an error if the proposed dynamic settings are not allowed
// (Kafka's DynamicBrokerConfig). They are settings of this broker, or of all brokers if
// perBroker is false. The map `proposed` replaces all old settings, so it also has the
// settings that do not change. As in Kafka, every error means INVALID_REQUEST.
func (v Values) ValidateBrokerDynamic(perBroker bool, proposed map[string]string) error {
	keys := slices.Sorted(maps.Keys(proposed))
	only := func(is func(key string) bool) []string {
		return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !is(key) })
	}
	if fixed := only(func(key string) bool { u, known := dynamicUpdate(key); return known && u == ReadOnly }); len(fixed) > 0 {
		return errorf("Cannot update these configs dynamically: [%s]", strings.Join(fixed, ", "))
	}
	if bare := only(func(key string) bool { return slices.Contains(securityWithoutPrefix(), key) }); len(bare) > 0 {
		return errorf("These security configs can be dynamically updated only per-listener using the listener prefix: [%s]", strings.Join(bare, ", "))
	}
	for _, key := range keys {
		if d, ok := dynamicDef(key); ok {
			if err := d.validateDynamic(proposed[key]); err != nil {
				return err
			}
		}
	}
	if !perBroker {
		if single := only(func(key string) bool { u, _ := dynamicUpdate(key); return u == PerBroker }); len(single) > 0 {
			return errorf("Cannot update these configs at default cluster level, broker id must be specified: [%s]", strings.Join(single, ", "))
		}
	} else if err := checkOnlyForCluster(proposed); err != nil {
		return err
	}
	if err := v.checkSASLChange(proposed); err != nil {
		return err
	}
	next := v.With(v.broker, proposed)
	if perBroker {
		next = v.With(proposed, v.cluster)
	}
	next = v.withoutStaleListeners(next)
	for _, err := range next.check() {
		return apiError(err)
	}
	if err := v.checkListenerChange(next); err != nil {
		return err
	}
	return v.checkReconfiguration(next)
}

// validateDynamic works like Validate, but it refuses repeated elements of a list. Kafka
// refuses repeated elements only in dynamic broker keys. Everywhere else, Kafka removes
// them.
func (d *Def) validateDynamic(value string) error {
	if d.Type == List && d.Valid.kind == wordList && repeats(splitList(strings.TrimFunc(value, javaSpace))) {
		return errorf("Configuration '%s' values must not be duplicated.", d.Name)
	}
	return d.Validate(value)
}

// checkReconfiguration returns an error if a component of Kafka's broker would refuse the
// change from v to `next`, although the values are valid.
func (v Values) checkReconfiguration(next Values) error {
	why := v.checkThreads(next)
	for _, check := range []func(Values) string{Values.checkConnectionLimits, Values.checkLocalRetention, Values.checkCopyLag} {
		// An error that existed before the change does not count.
		if before, now := check(v), check(next); before != now {
			why = cmp.Or(why, now)
		}
	}
	if why == "" {
		return nil
	}
	return reconfigurationError(why)
}

func reconfigurationError(why string) error {
	return errorf("Invalid value org.apache.kafka.common.config.ConfigException: %s for configuration Invalid dynamic configuration", why)
}

// checkThreads returns an error message if a thread pool becomes more than twice
// as large, or less than half as large. This broker lacks most of these pools, but it
// refuses the same changes as Kafka.
func (v Values) checkThreads(next Values) string {
	for _, key := range []BrokerKey[int]{numIOThreads, numNetworkThreads, NumReplicaFetchers,
		NumRecoveryThreadsPerDataDir, backgroundThreads,
		remoteLogReaderThreads, RemoteLogManagerCopierThreadPoolSize,
		remoteLogManagerExpirationThreadPoolSize, remoteLogManagerFollowerThreadPoolSize} {
		before, after := key.Of(v), key.Of(next)
		text := fmt.Sprintf("Dynamic thread count update validation failed for %s=%d, value should", key.Name(), after)
		if after < before/2 {
			return fmt.Sprintf("%s be at least half the current value %d", text, before)
		} else if after > before*2 {
			return fmt.Sprintf("%s not be greater than double the current value %d", text, before)
		}
	}
	before, after := LogCleanerThreads.Of(v), LogCleanerThreads.Of(next)
	switch {
	case after < 1:
		return "Log cleaner threads should be at least 1"
	case after < before/2:
		return fmt.Sprintf("Log cleaner threads cannot be reduced to less than half the current value %d", before)
	case after > before*2:
		return fmt.Sprintf("Log cleaner threads cannot be increased to more than double the current value %d", before)
	}
	return ""
}

// checkConnectionLimits returns an error message if a limit is 0. Kafka accepts 0 in the
// static configuration, but not as a dynamic change.
func (v Values) checkConnectionLimits() string {
	for _, key := range []BrokerKey[int]{MaxConnections, MaxConnectionCreationRate} {
		if n := key.Of(v); n <= 0 {
			return fmt.Sprintf("Invalid %s %d", key.Name(), n)
		}
	}
	return ""
}

// ValidateBrokerDynamic returns an error if a key cannot be set dynamically to the
// value. If perBroker is true, the setting is for one broker. Otherwise it is for
// all brokers.
func ValidateBrokerDynamic(perBroker bool, key, value string) error {
	return Values{}.ValidateBrokerDynamic(perBroker, map[string]string{key: value})
}

// ListDefault returns the default of a key of type LIST. isList is false for other types,
// and `known` is false for unknown keys. Clients can append only to lists.
func (t *Defs) ListDefault(key string) (value string, isList, known bool) {
	d, ok := t.Lookup(key)
	if key == DrainBrokers.Name() && t == BrokerDefs() {
		d, ok = DrainBrokers.def, true
	}
	if !ok || d.Type != List {
		return "", false, ok
	}
	return d.Default, true, true
}
