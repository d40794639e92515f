package queuestatus

import (
	"slices"
	"strconv"

	"blumfeld/internal/queue"
)

// Config is what a caller may know about a group's queue settings.
type Config struct {
	Enabled bool
	Rules   queue.Rules `json:",omitzero"` // zero unless the caller has DescribeConfigs permission on the group
}

// NewConfig returns the Config for a caller that may or may not describe the group's configuration.
func NewConfig(rules queue.Rules, visible bool) Config {
	if !visible {
		return Config{Enabled: rules.Enabled()}
	}
	return Config{Enabled: rules.Enabled(), Rules: rules}
}

// Hidden reports whether the group has settings that the caller may not see.
func (c Config) Hidden() bool { return c.Enabled && !c.Rules.Enabled() }

// Settings returns the group properties that the rules stand for, or nil if they are hidden.
func (c Config) Settings() map[string]string {
	if c.Hidden() {
		return nil
	}
	rules := c.Rules
	settings := make(map[string]string)
	if rules.Backoff > 0 {
		settings["share.retry.backoff.ms"] = strconv.FormatInt(rules.Backoff.Milliseconds(), 10)
		limit := max(rules.MaxBackoff, rules.Backoff)
		settings["share.retry.backoff.max.ms"] = strconv.FormatInt(limit.Milliseconds(), 10)
	}
	if rules.Ordered {
		settings["share.ordering"] = "key"
	}
	if rules.Delay > 0 {
		settings["share.delivery.delay.ms"] = strconv.FormatInt(rules.Delay.Milliseconds(), 10)
	}
	if rules.TimeHeader != "" {
		settings["share.delivery.time.header"] = rules.TimeHeader
	}
	return settings
}

// SettingList returns Settings as a sorted list of NAME=VALUE.
func (c Config) SettingList() (list []string) {
	for name, value := range c.Settings() {
		list = append(list, name+"="+value)
	}
	slices.Sort(list)
	return list
}
