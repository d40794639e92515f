package settings

import (
	"blumfeld/broker/config"
	"blumfeld/internal/tier/keeper"
)

// TierPolicy returns the rules for the tier of a topic with these overrides.
func TierPolicy(v config.Values, overrides map[string]string) keeper.Policy {
	or := func(value, unset, inherited int64) int64 {
		if value == unset {
			return inherited
		}
		return value
	}
	c := v.Topic(overrides)
	p := keeper.Policy{
		Enabled:         c.RemoteStorage,
		CopyDisabled:    config.TopicRemoteLogCopyDisable.Of(v, overrides),
		DeleteOnDisable: config.TopicRemoteLogDeleteOnDisable.Of(v, overrides),
		Total:           keeper.Limits{Ms: -1, Bytes: -1},
		Local:           keeper.Limits{Ms: or(c.LocalRetentionMs, -2, c.RetentionMs), Bytes: or(c.LocalRetentionBytes, -2, c.RetentionBytes)},
		Within:          config.Millis(config.TopicTierUploadMs.Of(v, overrides)),
	}
	if c.Delete {
		p.Total = keeper.Limits{Ms: c.RetentionMs, Bytes: c.RetentionBytes}
	}
	p.CopyLag.Ms = or(config.TopicRemoteCopyLagMs.Of(v, overrides), -1, p.Local.Ms)
	p.CopyLag.Bytes = or(config.TopicRemoteCopyLagBytes.Of(v, overrides), -1, p.Local.Bytes)
	return p
}
