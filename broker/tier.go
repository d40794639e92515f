package broker

import (
	"context"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/settings"
	"blumfeld/broker/throttle"
	"blumfeld/internal/backoff"
	"blumfeld/internal/tier/keeper"
)

// addTier prepares the work for tiered topics. It is also needed without a bucket, because their retention is a part of it.
func (n *node) addTier(deps *api.Deps, live *settings.Live) {
	quota := throttle.NewQuota(throttle.Unlimited)
	n.keeper = keeper.New(keeper.Options{
		NodeID: deps.NodeID, BrokerEpoch: n.cluster.Epoch, Set: deps.Partitions, Controller: n.controller,
		Bucket: n.bucket, ReadOnly: config.TierReadOnly.Of(n.Values),
		Policy: live.Tier,
		Throttle: func(ctx context.Context, bytes int) error {
			for ctx.Err() == nil {
				quota.SetRate(config.RemoteLogManagerCopyMaxBytesPerSecond.Of(live.Current()))
				wait := quota.Wait(n.Now())
				if wait == 0 {
					quota.Add(n.Now(), bytes)
					break
				}
				backoff.Sleep(ctx, min(wait, time.Second)) // the rate can change
			}
			return ctx.Err()
		},
		Interval: config.Millis(config.RemoteLogManagerTaskIntervalMs.Of(n.Values)),
		Rest:     func() { <-time.After(time.Millisecond) },
		Copiers:  func() int { return config.RemoteLogManagerCopierThreadPoolSize.Of(live.Current()) },
		Now:      n.Now, Logger: n.Logger,
	})
	n.parts.push(n.keeper.Stop)
	deps.Tier = n.keeper
}
