package broker

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/broker/settings"
	"blumfeld/broker/throttle"
	"blumfeld/controller/metadata"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/tier/identity"
	"blumfeld/internal/tier/snapshots"
	"blumfeld/internal/tier/uploader"
)

// addTier prepares the work for tiered topics. It is also needed without a bucket, because their retention is a part of it.
func (n *node) addTier(deps *api.Deps, live *settings.Live) {
	quota := throttle.NewQuota(throttle.Unlimited)
	n.uploader = uploader.New(uploader.Options{
		NodeID: deps.NodeID, BrokerEpoch: n.cluster.Epoch, Set: deps.Partitions, Controller: n.controller,
		Bucket: n.bucket, Proved: n.prover.MayWrite, ReadOnly: config.TierReadOnly.Of(n.Values),
		Policy: live.Tier,
		Throttle: func(ctx context.Context, bytes int) error {
			for ctx.Err() == nil {
				quota.SetRate(config.RemoteLogManagerCopyMaxBytesPerSecond.Of(live.Current()))
				wait := quota.Wait(n.Now())
				if wait == 0 {
					quota.Add(n.Now(), bytes)
					break
				}
				if wait > time.Second {
					backoff.Sleep(ctx, time.Second) // the rate can change
				} else {
					backoff.Sleep(ctx, wait+time.Duration(bytes)) // the smallest upload wakes first, so new records do not wait behind a history
				}
			}
			return ctx.Err()
		},
		Interval: config.Millis(config.RemoteLogManagerTaskIntervalMs.Of(n.Values)),
		Rest:     func() { <-time.After(time.Millisecond) },
		Copiers:  func() int { return config.RemoteLogManagerCopierThreadPoolSize.Of(live.Current()) },
		Now:      n.Now, Logger: n.Logger,
	})
	n.parts.push(n.uploader.Stop)
	deps.Tier = n.uploader
}

// stopUploads gives the bucket what it lacks when the broker is told to stop. Its zero value does nothing.
type stopUploads struct {
	prover    *identity.Prover
	uploader  *uploader.Uploader
	snapshots *snapshots.Manager
	left      time.Duration // of blumfeld.tier.stop.ms
}

// prepareStopUploads is for a node that has started, and stops at its user's wish. After a failure its records prove nothing.
func (n *node) prepareStopUploads() {
	if n.snapshots != nil && !config.TierReadOnly.Of(n.Values) {
		n.lastUploads = stopUploads{n.prover, n.uploader, n.snapshots, config.Millis(config.TierStopMs.Of(n.Values))}
	}
}

// uploadBeforeLeaving runs while a member still serves. If all nodes stop, its successors and the controllers may not be there later.
func (n *node) uploadBeforeLeaving() {
	if u := &n.lastUploads; u.left > 0 && !n.cluster.Alone() {
		// The second pass has what arrived during the first. A successor that stops too may never learn that these records are committed.
		spare := u.left / 5
		for pass := 0; pass < 2 && u.left > spare; pass++ {
			_ = u.flush(u.left - spare) // uploadAfterServing tries again, and tells what is left
		}
	}
}

// uploadAfterServing runs when no more records arrive.
func (n *node) uploadAfterServing() {
	if u := &n.lastUploads; u.left > 0 {
		u.left -= n.awaitLastLeaders(u.left / 5)
		if err := u.flush(u.left); err != nil {
			n.Logger.Warn("the broker stops although the bucket lacks some of its latest data", "err", err,
				"remedy", "keep the disks; if the store only needs more time, raise "+config.TierStopMs.Name())
		}
	}
}

// awaitLastLeaders waits for the partitions that other stopping brokers are just handing to this one, and returns how long that took. The last
// active broker does not wait when it leaves, so it would miss them.
func (n *node) awaitLastLeaders(limit time.Duration) time.Duration {
	began, giveUp, me := time.Now(), time.After(limit), settings.NodeID(n.Values)
	for {
		changed, image, coming := n.controller.Changed(), n.controller.Image(), false
		for t := range image.Topics() {
			coming = coming || slices.ContainsFunc(t.Partitions, func(p metadata.PartitionState) bool {
				return p.Leader != metadata.NoLeader && !image.Active(p.Leader) && slices.Contains(p.ISR, me)
			})
		}
		if !coming || !image.Active(me) {
			return time.Since(began)
		}
		select {
		case <-changed:
		case <-giveUp:
			return limit
		}
	}
}

func (u *stopUploads) flush(limit time.Duration) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if u.prover.Err() != nil { // it would refuse the writes, although the store can be back
		u.prover.Refresh(ctx, limit/2)
	}
	var both errgroup.Group
	both.Go(func() error { return u.uploader.Flush(ctx) })
	both.Go(func() error { return u.snapshots.Flush(ctx) })
	err := both.Wait()
	u.left = max(u.left-time.Since(began), u.left-limit)
	return err
}
