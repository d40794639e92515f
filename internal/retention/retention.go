// Package retention decides whether a change to a topic's configuration can delete records. It owns that rule for the
// commands that ask for confirmation, and does not depend on a cluster or on how logs enforce retention.
package retention

import (
	"slices"
	"strconv"
	"strings"

	"blumfeld/admin"
	"blumfeld/broker/config"
)

// Shortening returns the keys whose change can delete records sooner. The default that replaces a removed override can
// differ between brokers, so it counts as the worst value.
func Shortening(before admin.Settings, changes []admin.Change) (keys []string) {
	hasNoEffect := func(c admin.Change) bool { return c.Value == nil && !c.Old.Own }
	changes = slices.DeleteFunc(slices.Clone(changes), hasNoEffect)
	deletes, compacts := before.HasPolicy("delete"), before.HasPolicy("compact")
	for _, c := range changes {
		if c.Old.Name == config.TopicCleanupPolicy.Name() {
			deletes = c.Value == nil || strings.Contains(*c.Value, "delete")
			compacts = c.Value == nil || strings.Contains(*c.Value, "compact")
		}
	}
	for _, c := range changes {
		shortens := false
		switch c.Old.Name {
		case config.TopicCleanupPolicy.Name():
			shortens = (deletes && !before.HasPolicy("delete")) || (compacts && !before.HasPolicy("compact"))
		case config.TopicRetentionMs.Name(), config.TopicRetentionBytes.Name():
			shortens = deletes && lowers(c)
		case config.TopicRemoteStorageEnable.Name():
			staysEnabled := c.Value != nil && strings.EqualFold(strings.TrimSpace(*c.Value), "true")
			shortens = c.Old.Value == "true" && !staysEnabled
		case config.TopicMinCompactionLagMs.Name(), config.TopicDeleteRetentionMs.Name():
			shortens = compacts && lowers(c)
		}
		if shortens {
			keys = append(keys, c.Old.Name)
		}
	}
	return keys
}

// lowers reports whether a change can lower a limit. A negative value is no limit.
func lowers(c admin.Change) bool {
	if c.Value == nil {
		return true
	}
	old, _ := strconv.ParseInt(c.Old.Value, 10, 64)
	limit, _ := strconv.ParseInt(strings.TrimSpace(*c.Value), 10, 64) // the broker rejects other text
	return limit >= 0 && (old < 0 || limit < old)
}
