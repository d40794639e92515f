package broker

import (
	"blumfeld/broker/config"
	"blumfeld/broker/internal/powerloss"
	"blumfeld/broker/replica"
	"blumfeld/broker/settings"
	"blumfeld/controller/metadata"
)

// detectPowerLoss checks whether the previous run ended in a host crash or power loss, and adds the result to the
// health report.
func (n *node) detectPowerLoss(set *replica.Set, live *settings.Live) *powerloss.Start {
	start := powerloss.Detect(powerloss.Options{
		NodeID:     settings.NodeID(n.Values),
		BootID:     n.BootID,
		SingleNode: n.cluster.Alone(),
		Durable:    config.Durable.Of(n.Values),
		FS:         n.FS,
		Set:        set,
		Image:      n.controller.Image,
		Now:        n.Now,
		Logger:     n.Logger,
		FlushMessages: func(t *metadata.Topic) int64 {
			return config.TopicFlushMessages.Of(live.At(n.controller.Image()), t.Configs)
		},
	})
	n.selfCheck.Checks = append(n.selfCheck.Checks, start.AddFindings)
	return start
}
