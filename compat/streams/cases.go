package main

import (
	"context"
	"path/filepath"
	"strings"
)

const (
	atLeastOnce = "at_least_once"
	exactlyOnce = "exactly_once_v2"
)

// shortTimeouts returns the properties of a broker with short timeouts and a cleaner that runs often.
func shortTimeouts() []string {
	return []string{
		"group.min.session.timeout.ms=500",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=100",
		"log.cleaner.backoff.ms=200",
		"group.streams.min.session.timeout.ms=500", "group.streams.session.timeout.ms=1500",
		"group.streams.min.heartbeat.interval.ms=100", "group.streams.heartbeat.interval.ms=300",
		"group.streams.initial.rebalance.delay.ms=100",
		"offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3",
	}
}

// cases returns all cases by name.
func cases() map[string]testCase {
	with := func(guarantee string, run func(context.Context, *scenario, string) error) func(context.Context, *scenario) error {
		return func(ctx context.Context, s *scenario) error { return run(ctx, s, guarantee) }
	}
	smoke := func(guarantee string, killed bool) func(context.Context, *scenario) error {
		return func(ctx context.Context, s *scenario) error { return smokeTest(ctx, s, guarantee, killed) }
	}
	return withChaos(map[string]testCase{
		"streams/smoke-test/at-least-once":         {own: shortTimeouts(), run: smoke(atLeastOnce, false)},
		"streams/smoke-test/exactly-once":          {own: shortTimeouts(), run: smoke(exactlyOnce, true)},
		"streams/word-count/kafka-demo":            {run: wordCountDemo},
		"streams/word-count/at-least-once":         {run: with(atLeastOnce, wordCount)},
		"streams/word-count/exactly-once":          {run: with(exactlyOnce, wordCount)},
		"streams/word-count/streams-group":         {streamsGroup: true, run: with(exactlyOnce, wordCount)},
		"streams/rebalance/streams-group":          {streamsGroup: true, run: with(exactlyOnce, rebalance)},
		"streams/standby/streams-group":            {streamsGroup: true, own: append(shortTimeouts(), "group.streams.num.standby.replicas=1"), run: with(exactlyOnce, standby)},
		"streams/instance-killed/streams-group":    {streamsGroup: true, own: shortTimeouts(), run: instanceKilledExactlyOnce},
		"streams/broker-killed/streams-group":      {streamsGroup: true, own: shortTimeouts(), run: brokerKilledExactlyOnce},
		"streams/joins/at-least-once":              {run: with(atLeastOnce, joins)},
		"streams/joins/exactly-once":               {run: with(exactlyOnce, joins)},
		"streams/windows/at-least-once":            {run: with(atLeastOnce, windows)},
		"streams/windows/exactly-once":             {run: with(exactlyOnce, windows)},
		"streams/rebalance/at-least-once":          {run: with(atLeastOnce, rebalance)},
		"streams/rebalance/exactly-once":           {run: with(exactlyOnce, rebalance)},
		"streams/aborted/exactly-once":             {own: shortTimeouts(), run: aborted},
		"streams/reset/at-least-once":              {run: with(atLeastOnce, reset)},
		"streams/reset/exactly-once":               {run: with(exactlyOnce, reset)},
		"streams/standby/at-least-once":            {own: shortTimeouts(), run: with(atLeastOnce, standby)},
		"streams/standby/exactly-once":             {own: shortTimeouts(), run: with(exactlyOnce, standby)},
		"streams/restore/at-least-once":            {own: shortTimeouts(), run: with(atLeastOnce, restore)},
		"streams/restore/exactly-once":             {own: shortTimeouts(), run: with(exactlyOnce, restore)},
		"streams/instance-killed/at-least-once":    {own: shortTimeouts(), run: instanceKilledAtLeastOnce},
		"streams/instance-killed/exactly-once":     {own: shortTimeouts(), run: instanceKilledExactlyOnce},
		"streams/broker-killed/at-least-once":      {own: shortTimeouts(), run: brokerKilledAtLeastOnce},
		"streams/broker-killed/exactly-once":       {own: shortTimeouts(), run: brokerKilledExactlyOnce},
		"streams/one-of-three-killed/exactly-once": {own: shortTimeouts(), cluster: true, run: oneOfThreeKilled},
		"streams/zombie/exactly-once":              {own: shortTimeouts(), run: zombie},
	})
}

// settings returns the StreamsConfig for an instance of the case's application. Each pair is key=value and replaces a
// default.
func (s *scenario) settings(instance, guarantee string, pairs ...string) map[string]string {
	config := map[string]string{
		"application.id":             s.name,
		"bootstrap.servers":          s.address(),
		"processing.guarantee":       guarantee,
		"state.dir":                  s.stateDir(instance),
		"commit.interval.ms":         "100",
		"statestore.cache.max.bytes": "0", // so that the application writes every update
		"num.stream.threads":         "2",
		"session.timeout.ms":         "6000",
		"heartbeat.interval.ms":      "300",
	}
	if s.own != nil {
		config["session.timeout.ms"] = "1500"
	}
	if s.streamsGroup {
		config["group.protocol"] = "streams"
		delete(config, "session.timeout.ms") // with this protocol, the broker decides the times
		delete(config, "heartbeat.interval.ms")
	}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		config[key] = value
	}
	return config
}

// stateDir returns the state directory of an instance.
func (s *scenario) stateDir(instance string) string { return filepath.Join(s.dir, "state-"+instance) }
