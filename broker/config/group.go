package config

import (
	"strconv"
	"strings"
)

// bound is a group key with the broker keys of its lower and its upper limit. nil means no limit.
type bound struct{ group, lower, upper *Def }

// bounded returns the group keys that have limits, in the order in which Kafka checks them.
func bounded() []bound {
	return []bound{
		{ConsumerHeartbeatIntervalMs.def, GroupConsumerMinHeartbeatIntervalMs.def, GroupConsumerMaxHeartbeatIntervalMs.def},
		{ConsumerSessionTimeoutMs.def, GroupConsumerMinSessionTimeoutMs.def, GroupConsumerMaxSessionTimeoutMs.def},
		{ConsumerAssignmentIntervalMs.def, GroupConsumerMinAssignmentIntervalMs.def, GroupConsumerMaxAssignmentIntervalMs.def},
		{ShareHeartbeatIntervalMs.def, GroupShareMinHeartbeatIntervalMs.def, GroupShareMaxHeartbeatIntervalMs.def},
		{ShareSessionTimeoutMs.def, GroupShareMinSessionTimeoutMs.def, GroupShareMaxSessionTimeoutMs.def},
		{ShareRecordLockDurationMs.def, GroupShareMinRecordLockDurationMs.def, GroupShareMaxRecordLockDurationMs.def},
		{ShareDeliveryCountLimit.def, GroupShareMinDeliveryCountLimit.def, GroupShareMaxDeliveryCountLimit.def},
		{SharePartitionMaxRecordLocks.def, GroupShareMinPartitionMaxRecordLocks.def, GroupShareMaxPartitionMaxRecordLocks.def},
		{ShareAssignmentIntervalMs.def, GroupShareMinAssignmentIntervalMs.def, GroupShareMaxAssignmentIntervalMs.def},
		{StreamsHeartbeatIntervalMs.def, GroupStreamsMinHeartbeatIntervalMs.def, GroupStreamsMaxHeartbeatIntervalMs.def},
		{StreamsSessionTimeoutMs.def, GroupStreamsMinSessionTimeoutMs.def, GroupStreamsMaxSessionTimeoutMs.def},
		{StreamsNumStandbyReplicas.def, nil, GroupStreamsMaxStandbyReplicas.def},
		{StreamsAssignmentIntervalMs.def, GroupStreamsMinAssignmentIntervalMs.def, GroupStreamsMaxAssignmentIntervalMs.def},
		{StreamsTaskOffsetIntervalMs.def, GroupStreamsMinTaskOffsetIntervalMs.def, nil},
		{streamsNumWarmupReplicas.def, nil, groupStreamsMaxWarmupReplicas.def},
	}
}

// heartbeats returns the heartbeat interval and the session timeout of each kind of group.
func heartbeats() []struct{ interval, session GroupKey[int] } {
	return []struct{ interval, session GroupKey[int] }{
		{ConsumerHeartbeatIntervalMs, ConsumerSessionTimeoutMs},
		{ShareHeartbeatIntervalMs, ShareSessionTimeoutMs},
		{StreamsHeartbeatIntervalMs, StreamsSessionTimeoutMs},
	}
}

// ofBroker returns the broker key that gives a group key its default. Each group key that has limits has one.
func (d *Def) ofBroker() *Def { return d.synonyms[0].key }

// number returns the value of a broker key of type int, short or long.
func (v Values) number(d *Def) int64 { return decode[int64](v.value(d)) }

func (v Values) groupNumber(d *Def, overrides map[string]string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(overrides[d.Name]), 10, 64)
	if err != nil {
		return integer(v.groupValue(d, nil))
	}
	for _, b := range bounded() {
		if b.group == d && b.lower != nil {
			n = max(n, v.number(b.lower))
		}
		if b.group == d && b.upper != nil {
			n = min(n, v.number(b.upper))
		}
	}
	return n
}

func (v Values) groupValue(d *Def, overrides map[string]string) string {
	if given, ok := overrides[d.Name]; ok {
		if normal, err := d.Parse(given); err == nil {
			return normal
		}
	}
	switch {
	case len(d.synonyms) == 0:
		return d.Default
	case d == StreamsAssignorName.def:
		return AssignorNames(GroupStreamsAssignors.Of(v))[0] // the first assignor is the default
	}
	value, _ := v.value(d.ofBroker())
	return value
}

func groupDef(key string) *Def {
	d, ok := GroupDefs().Lookup(key)
	if !ok {
		panic("config: no group key " + key)
	}
	return d
}

// GroupNumber is [GroupKey.Of] for the name of a key whose type is a number. Like GroupString and GroupList, it panics if the key
// does not exist.
func (v Values) GroupNumber(overrides map[string]string, key string) int64 {
	return v.groupNumber(groupDef(key), overrides)
}

// GroupString returns the value of a group key in its normal form. If the group has its own valid value in `overrides`, this value replaces
// the value of the broker.
func (v Values) GroupString(overrides map[string]string, key string) string {
	return v.groupValue(groupDef(key), overrides)
}

// GroupList returns the value of a group key of type list.
func (v Values) GroupList(overrides map[string]string, key string) []string {
	return splitList(v.GroupString(overrides, key))
}

// Assignors returns the [AssignorNames] of the list in a broker key.
func (v Values) Assignors(key string) []string { return AssignorNames(v.List(key)) }

// AssignorNames replaces Kafka's classes in a list of assignors with the names of these assignors. It overwrites the list.
func AssignorNames(names []string) []string {
	for i, name := range names {
		switch name {
		case "org.apache.kafka.coordinator.group.assignor.UniformAssignor":
			names[i] = "uniform"
		case "org.apache.kafka.coordinator.group.assignor.RangeAssignor":
			names[i] = "range"
		case "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor":
			names[i] = "sticky"
		}
	}
	return names
}
