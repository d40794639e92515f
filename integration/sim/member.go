package sim

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/cluster/member"
	"blumfeld/broker/inventory"
	"blumfeld/controller/liveness"
	"blumfeld/controller/metadata"
	"blumfeld/internal/status/degraded"
	"blumfeld/logstore"
)

// join starts the controller, and lets package member register the broker and open its partitions.
func (p *process) join(ctx context.Context) {
	for p.controller.Start(ctx) != nil || p.images.load(ctx) != nil || p.claimLogs(ctx) != nil {
		if !sleep(ctx, 100*ms) {
			return
		}
	}
	p.start(0, p.lead)
	b := member.Broker{
		Me: metadata.Broker{
			ID: p.node.id, Endpoints: []metadata.Endpoint{{Listener: listener, Protocol: "PLAINTEXT", Host: "host", Port: 9092}},
			Incarnation: p.c.incarnation(),
		},
		Controller: p.controller, Inventory: p.inventory, Set: p.set,
		Opening: func(image *metadata.Image) inventory.Opening {
			return inventory.Opening{Config: func(t *metadata.Topic) logstore.Config { return p.c.settings(image, t).Log }}
		},
	}
	if err := b.Join(ctx, member.Joining{Limit: ctx, Sleep: sleep, Registered: p.registered}); err != nil {
		if p.alive() {
			p.c.note("broker %d cannot join, and ends: %v", p.node.id, err)
			p.after(0, p.kill)
		}
		return
	}
	p.follow(p.set.Image())
	p.ready = true
	p.heart.Ready()
	p.every(100*ms, p.propose)
	p.every(100*ms, p.offer)
	p.c.returned(p.node)
}

// registered begins the heartbeats.
func (p *process) registered(epoch int64) {
	p.c.note("broker %d has epoch %d", p.node.id, epoch)
	p.epoch = epoch
	p.heart = member.NewHeartbeats(member.HeartbeatOptions{
		NodeID: p.node.id, Epoch: epoch, Interval: p.c.heartbeats, Applied: p.set.Image, Logger: p.deps.Logger,
		FullDir: func() string { return "" }, // the checks expect that a broker with a full disk stays unfenced
		Report:  func() *degraded.Report { return &degraded.Report{Own: p.symptom} },
	})
	p.start(0, func(ctx context.Context) { p.heart.Run(ctx, heartbeatLink{p}) })
}

// heartbeatLink implements member.Link on the simulated network.
type heartbeatLink struct{ *process }

func (p heartbeatLink) Send(ctx context.Context, next func() liveness.Heartbeat) (liveness.Reply, error) {
	active := p.c.knownLeader(p.process)
	if active == nil {
		return liveness.Reply{}, member.ErrNoController
	}
	beat := next()
	reply, err := liveness.Reply{}, context.DeadlineExceeded
	_ = taskOf(ctx).wait(func(wake func()) { // if the process ends, there is no answer
		p.after(2*p.c.heartbeats, wake)
		p.c.deliver(p.node.id, active.node.id, func() {
			active.after(0, func() {
				active.start(200*ms, func(ctx context.Context) {
					answer, failure := active.controller.Heartbeat(ctx, beat)
					p.c.deliver(active.node.id, p.node.id, func() {
						p.after(0, func() {
							if errors.Is(failure, kerr.StaleBrokerEpoch) || errors.Is(failure, kerr.BrokerIDNotRegistered) {
								p.c.fail("broker %d has lost its registration: %v", p.node.id, failure)
							}
							reply, err = answer, failure
							wake()
						})
					})
				})
			})
		})
	})
	return reply, err
}

func (p heartbeatLink) Pause(ctx context.Context, d time.Duration, _ <-chan struct{}) {
	select {
	case <-p.mayStop:
		if !p.lingers {
			p.after(0, p.stop)
		}
	default:
	}
	sleep(ctx, max(d, 50*ms)) // shorter pauses would only cost steps
}
