package settings

import (
	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/internal/tier/uploader"
)

// Tier returns the rules for the tier of a topic. The defaults come from the same image: a mix of two could have a retention that nobody has set.
func (l *Live) Tier(image *metadata.Image, t *metadata.Topic) uploader.Policy {
	p := TierPolicy(l.At(image), t.Configs)
	if image.Format() < metadata.Format5 { // an older version has imported the topic from Kafka, and can still lead it
		p.CopyDisabled = true
	}
	return p
}

// TierPolicy returns the rules for the tier of a topic with these overrides.
func TierPolicy(v config.Values, overrides map[string]string) uploader.Policy {
	or := func(value, unset, inherited int64) int64 {
		if value == unset {
			return inherited
		}
		return value
	}
	c := v.Topic(overrides)
	p := uploader.Policy{
		Enabled:         c.RemoteStorage,
		CopyDisabled:    config.TopicRemoteLogCopyDisable.Of(v, overrides),
		DeleteOnDisable: config.TopicRemoteLogDeleteOnDisable.Of(v, overrides),
		Total:           uploader.Limits{Ms: -1, Bytes: -1},
		Local:           uploader.Limits{Ms: or(c.LocalRetentionMs, -2, c.RetentionMs), Bytes: or(c.LocalRetentionBytes, -2, c.RetentionBytes)},
		Within:          config.Millis(config.TopicTierUploadMs.Of(v, overrides)),
	}
	if c.Delete {
		p.Total = uploader.Limits{Ms: c.RetentionMs, Bytes: c.RetentionBytes}
	}
	p.CopyLag.Ms = or(config.TopicRemoteCopyLagMs.Of(v, overrides), -1, p.Local.Ms)
	p.CopyLag.Bytes = or(config.TopicRemoteCopyLagBytes.Of(v, overrides), -1, p.Local.Bytes)
	return p
}
