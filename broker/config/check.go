package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// requirement is the error message of a rule over several keys. Kafka checks such a rule with Scala's function
// `require`, which puts "requirement failed: " before the message. A requirement does not have this prefix. apiError
// adds it for responses.
type requirement string

func (r requirement) Error() string { return string(r) }

func require(ok bool, text string) error {
	if ok {
		return nil
	}
	return requirement(text)
}

// check checks the rules over several keys, like Kafka's KafkaConfig. It does not check the single values: Parse and
// the handlers of configuration requests do this before they call `check`.
func (v Values) check() []error {
	errs := slices.DeleteFunc(slices.Concat(v.checkNode(), []error{v.checkQuorum(), v.checkBucket()}, v.checkLogs(), v.checkConnections(), v.checkGroups()),
		func(err error) bool { return err == nil })
	if _, err := v.Listeners(); err != nil {
		errs = append(errs, err)
	}
	return errs
}

// Kafka's classes for replica.selector.class (KIP-392).
const (
	LeaderSelector           = "org.apache.kafka.common.replica.LeaderSelector"
	RackAwareReplicaSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
)

func (v Values) checkNode() []error {
	var errs []error
	if s := ReplicaSelectorClass.Of(v); s != "" && s != LeaderSelector && s != RackAwareReplicaSelector {
		errs = append(errs, errorf("Class %s could not be found for configuration replica.selector.class: use %s or %s.", s, LeaderSelector, RackAwareReplicaSelector))
	}
	if NodeID.Of(v) != BrokerID.Of(v) {
		errs = append(errs, errorf("`node.id` and `broker.id` must be set to the same value. `broker.id` is deprecated, please use `node.id` instead."))
	}
	return append(errs,
		require(ReplicaFetchWaitMaxMs.Of(v) <= ReplicaSocketTimeoutMs.Of(v),
			"replica.socket.timeout.ms should always be at least replica.fetch.wait.max.ms to prevent unnecessary socket timeouts"),
		require(int64(ReplicaFetchWaitMaxMs.Of(v)) <= ReplicaLagTimeMaxMs.Of(v),
			"replica.fetch.wait.max.ms should always be less than or equal to replica.lag.time.max.ms to prevent frequent changes in ISR"))
}

func (v Values) checkLogs() []error {
	retention := TopicRetentionMs.Of(v, nil)
	errs := []error{
		require(TopicSegmentMs.Of(v, nil) >= 1, "log.roll.ms must be greater than or equal to 1"),
		require(TopicSegmentJitterMs.Of(v, nil) >= 0, "log.roll.jitter.ms must be greater than or equal to 0"),
		require(retention >= 1 || retention == -1, "log.retention.ms must be unlimited (-1) or, greater than or equal to 1"),
		require(LogCleanerDedupeBufferSize.Of(v)/max(1, int64(LogCleanerThreads.Of(v))) > 1<<20,
			"log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread."),
	}
	if cordoned := CordonedLogDirs.Of(v); slices.Contains(cordoned, "*") {
		errs = append(errs, require(len(cordoned) == 1, "When cordoned.log.dirs is set to *, it must not contain other values"))
	} else {
		missing := slices.DeleteFunc(cordoned, func(dir string) bool { return slices.Contains(v.LogDirs(), dir) })
		errs = append(errs, require(len(missing) == 0,
			"All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : "+strings.Join(missing, ", ")))
	}
	return errs
}

func (v Values) checkConnections() []error {
	queued := QueuedMaxRequestBytes.Of(v)
	errs := []error{
		require(queued <= 0 || queued >= int64(SocketRequestMaxBytes.Of(v)),
			"queued.max.request.bytes must be larger or equal to socket.request.max.bytes"),
	}
	overrides, err := v.ConnectionsPerIPOverrides()
	if err != nil {
		errs = append(errs, err)
	} else {
		errs = append(errs, require(MaxConnectionsPerIP.Of(v) > 0 || len(overrides) > 0,
			"max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set."))
	}
	delay, idle := int64(ConnectionFailedAuthenticationDelayMs.Of(v)), ConnectionsMaxIdleMs.Of(v)
	return append(errs, require(idle < 0 || delay < idle, fmt.Sprintf(
		"connection.failed.authentication.delay.ms=%d should always be less than connections.max.idle.ms=%d to prevent failed authentication responses from timing out",
		delay, idle)))
}

// ConnectionsPerIPOverrides returns the limits of
// max.connections.per.ip.overrides by address or host name.
func (v Values) ConnectionsPerIPOverrides() (map[string]int, error) {
	overrides := map[string]int{}
	for _, pair := range pairs(MaxConnectionsPerIPOverrides.Of(v)) {
		i := strings.LastIndexByte(pair, ':')
		if i < 0 {
			// Kafka has no message of its own for this mistake. It shows the text of a Java exception, which is copied
			// here.
			return nil, errorf("Error parsing configuration property 'max.connections.per.ip.overrides': begin 0, end -1, length %d", len(pair))
		}
		host, number := strings.TrimSpace(pair[:i]), strings.TrimSpace(pair[i+1:])
		n, err := strconv.ParseInt(number, 10, 32)
		if err != nil {
			return nil, errorf("For input string: %q", number)
		}
		if !validHost(host) {
			return nil, errorf("max.connections.per.ip.overrides contains invalid addresses : %s", host)
		}
		overrides[host] = int(n)
	}
	return overrides, nil
}

// pairs returns the pairs in the value of a key. For example, the value "a:1,b:2" has
// two pairs. Keys with such values have the type String, because Kafka has no type for
// a list of pairs.
func pairs(value string) []string {
	return slices.DeleteFunc(splitList(value), func(s string) bool { return s == "" })
}

func (v Values) checkGroups() []error {
	var errs []error
	atLeast := func(a, b *Def) {
		if v.number(a) < v.number(b) {
			errs = append(errs, errorf("%s must be greater than or equal to %s", a.Name, b.Name))
		}
	}
	for _, b := range bounded() {
		value := b.group.ofBroker()
		if b.lower != nil && b.upper != nil {
			atLeast(b.upper, b.lower)
		}
		if b.lower != nil {
			atLeast(value, b.lower)
		}
		if b.upper != nil && v.number(value) > v.number(b.upper) {
			errs = append(errs, errorf("%s must be less than or equal to %s", value.Name, b.upper.Name))
		}
	}
	atLeast(GroupShareMaxShareSessions.def, GroupShareMaxSize.def)
	for _, h := range heartbeats() {
		if h.interval.Of(v, nil) >= h.session.Of(v, nil) {
			errs = append(errs, errorf("%s must be less than %s", h.interval.def.ofBroker().Name, h.session.def.ofBroker().Name))
		}
	}
	for _, a := range []struct {
		key   BrokerKey[[]string]
		known []string
	}{{GroupConsumerAssignors, []string{"uniform", "range"}}, {GroupStreamsAssignors, []string{"sticky"}}} {
		for _, name := range AssignorNames(a.key.Of(v)) {
			if !slices.Contains(a.known, name) {
				errs = append(errs, errorf("Class %s could not be found for configuration %s: use %s.", name, a.key.Name(), strings.Join(a.known, " or ")))
			}
		}
	}
	if !slices.Contains(GroupCoordinatorRebalanceProtocols.Of(v), "classic") {
		errs = append(errs, errorf("Disabling the 'classic' protocol is not supported."))
	}
	for _, key := range []BrokerKey[int]{OffsetsTopicCompressionCodec, ShareCoordinatorStateTopicCompressionCodec} {
		if id := key.Of(v); id < 0 || id > 4 {
			errs = append(errs, errorf("Unknown compression type id: %d", id))
		}
	}
	if n := len(groupShareAssignors.Of(v)); n != 1 {
		errs = append(errs, errorf("group.share.assignors must contain exactly one assignor, but found %d", n))
	}
	return errs
}

// apiError returns the error for a response. If err is a requirement, this error has the prefix of Scala's `require`,
// as in Kafka. Other errors do not change.
func apiError(err error) error {
	if r, ok := errors.AsType[requirement](err); ok {
		return errorf("requirement failed: %s", string(r))
	}
	return err
}
