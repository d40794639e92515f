package config

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
)

// checkTieredTopic has the rules of Kafka's LogConfig for a topic with remote.storage.enable, in their order and with their messages.
func (v Values) checkTieredTopic(overrides map[string]string) error {
	if !TopicRemoteStorageEnable.Of(v, overrides) {
		return nil
	}
	if Tier.Of(v) == "" {
		return errorf("Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.")
	}
	if v.Topic(overrides).Compact {
		return errorf("Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.")
	}
	of := func(k TopicKey[int64]) limit { return limit{k.Name(), k.Of(v, overrides)} }
	size := tierLimits{of(TopicRetentionBytes), of(TopicLocalRetentionBytes), of(TopicRemoteCopyLagBytes)}
	age := tierLimits{of(TopicRetentionMs), of(TopicLocalRetentionMs), of(TopicRemoteCopyLagMs)}
	why := cmp.Or(size.checkLocal(), age.checkLocal(), size.checkLag(), age.checkLag())
	if TopicRemoteLogCopyDisable.Of(v, overrides) {
		why = cmp.Or(why, size.checkEqual(), age.checkEqual())
	}
	if why != "" {
		return Error(why)
	}
	return nil
}

type limit struct {
	name  string
	value int64
}

// tierLimits are three ages or three sizes: of all records, of those on the disk, and of those that wait for their upload.
type tierLimits struct{ total, local, lag limit }

func (v Values) defaultTierLimits() (age, size tierLimits) {
	of := func(k BrokerKey[int64]) limit { return limit{k.Name(), k.Of(v)} }
	return tierLimits{limit{LogRetentionMs.Name(), TopicRetentionMs.Of(v, nil)}, of(LogLocalRetentionMs), of(LogRemoteCopyLagMs)},
		tierLimits{of(LogRetentionBytes), of(LogLocalRetentionBytes), of(LogRemoteCopyLagBytes)}
}

func (v Values) checkLocalRetention() string {
	age, size := v.defaultTierLimits()
	return cmp.Or(age.checkLocal(), size.checkLocal())
}

func (v Values) checkCopyLag() string {
	age, size := v.defaultTierLimits()
	return cmp.Or(age.checkLag(), size.checkLag())
}

func (l tierLimits) effectiveLocal() int64 {
	if l.local.value == -2 {
		return l.total.value
	}
	return l.local.value
}

func (l limit) mustNot(format string, args ...any) string {
	return fmt.Sprintf("Invalid value %d for configuration %s: Value must not %s", l.value, l.name, fmt.Sprintf(format, args...))
}

func (l tierLimits) checkLocal() string {
	switch {
	case l.total.value < 0:
	case l.local.value == -1:
		return l.local.mustNot("be -1 as %s value is set as %d.", l.total.name, l.total.value)
	case l.local.value > l.total.value:
		return l.local.mustNot("be more than %s property value: %d", l.total.name, l.total.value)
	}
	return ""
}

func (l tierLimits) checkLag() string {
	if local := l.effectiveLocal(); local >= 0 && l.lag.value > local {
		return l.lag.mustNot("exceed %s (effective value: %d)", l.local.name, local)
	}
	return ""
}

func (l tierLimits) checkEqual() string {
	if l.effectiveLocal() == l.total.value {
		return ""
	}
	return fmt.Sprintf("When `remote.log.copy.disable` is set to true, the `%s` and `%s` must be set to the identical value "+
		"because there will be no more logs copied to the remote storage.", l.local.name, l.total.name)
}

// withTierSwitch lets Kafka's switch show whether this broker has a tier.
func (v Values) withTierSwitch() Values {
	if on := Tier.Of(v) != ""; on != remoteLogStorageSystemEnable.Of(v) {
		v.static = maps.Collect(maps.All(v.static))
		v.static[remoteLogStorageSystemEnable.Name()] = strconv.FormatBool(on)
	}
	return v
}
