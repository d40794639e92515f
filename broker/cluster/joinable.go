package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/join"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/peer"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

// JoinOptions are what a Joinable needs beside Options.
type JoinOptions struct {
	Keyring   *join.Keyring
	Listener  *server.Listener // between brokers; New puts a gate before it
	Self      join.Self
	Addresses []string               // see join.Upkeep
	Secret    join.Token             // see join.Service
	Gift      func() ([]byte, error) // see join.Service
	Fail      func(error)            // ends the node
	// While Infant is true, Called gets each host that takes this single node for a member of its cluster. Both can be nil.
	Infant func() bool
	Called func(host string)
}

// Joinable is the Node of a broker without a configured list of voters. It is alone until it admits the first newcomer, and is then a Member
// without a restart. A newcomer is a Member from its start. While it is alone, it needs no heartbeats, and nobody can replace it.
type Joinable struct {
	Member
	keyring  *join.Keyring
	gate     *server.Gate
	entrance *entrance
	seat     *seat
	started  atomic.Pointer[controller.Controller]
	broker   Broker
	me       metadata.Broker // the registration, while the node is alone

	recordsAddress bool // no other node can write its new address into the metadata
}

func newJoinable(n node) *Joinable {
	o, k := n.opts.Join, n.opts.Join.Keyring
	n.opts.Values = n.opts.Values.InJoinedCluster(n.id)
	n.dialers = dialers{brokers: n.nodeDialer(join.Broker), controllers: n.nodeDialer(join.Controller)}
	j := &Joinable{Member: Member{node: n}, keyring: k}
	j.ctx, j.cancel = context.WithCancel(context.Background())
	j.entrance = &entrance{keyring: k, listener: o.Listener, infant: o.Infant, called: o.Called}
	j.gate = server.NewGate(o.Listener, server.GateOptions{
		Expects: j.entrance.expects, Prefix: join.Prefix, Receive: j.entrance.receive, Places: settings.DescriptorsOf(n.opts.Values).Gate(), Logger: n.opts.Logger,
	})
	j.entrance.logger = j.gate.Logger()
	j.entrance.service = &join.Service{
		Keyring: k, Self: o.Self, Secret: o.Secret, Gift: o.Gift, Controller: j.started.Load, Clustered: j.clustered,
		Network: n.opts.Network, AuditLog: n.opts.AuditLog, Logger: j.gate.Logger(),
	}
	j.seat = &seat{
		node: &j.node, keyring: k, entrance: j.entrance, store: newSwitchStore(), started: make(chan struct{}),
		upkeep: join.Upkeep{Keyring: k, Self: o.Self, Addresses: o.Addresses, Network: n.opts.Network, Logger: n.opts.Logger},
	}
	j.store = j.seat.store
	return j
}

// OpenStore implements Node.
func (j *Joinable) OpenStore(ctx context.Context, dirsID func() string) (store.Store, error) {
	j.seat.dirsID = dirsID
	if j.Alone() {
		single, err := j.opts.OpenStore(ctx, logdirs.MetadataFolder(j.opts.Values), j.id, j.opts.Logger)
		if err != nil {
			return nil, err
		}
		return j.store, j.seat.store.replace(single, 0)
	}
	if _, ok := j.keyring.Me(); !ok {
		return nil, j.removed()
	}
	j.seat.upkeep.Renew(ctx) // after a failure, `attend` tries again
	j.gate.Open()
	err := j.seat.upkeep.CheckOriginal(ctx, j.opts.Join.Self)
	if err == nil && j.keyring.OnlyVoter() {
		j.seat.later, err = j.seat.checkRivals(ctx, dirsID(), startDelay)
	}
	if err != nil {
		defer j.reportOldCopy()
		return nil, errors.Join(err, j.seat.upkeep.SaveRival())
	}
	j.attend()
	if err := j.arrive(ctx); err != nil {
		return nil, err
	}
	return j.store, j.takeSeat(ctx)
}

// startDelay is how long a member whose machine is off holds up the start of the only voter.
const startDelay = time.Second

// takeSeat opens the store of a member, and from then on keeps it right.
func (j *Joinable) takeSeat(ctx context.Context) error {
	err := j.seat.open(ctx)
	if err == nil {
		j.working.Go(func() { j.seat.keep(j.ctx) })
	}
	return err
}

// StartController implements Node.
func (j *Joinable) StartController(ctx context.Context, clusterID string) (*controller.Controller, error) {
	var o *controller.ClusterOptions
	if !j.Alone() {
		o = j.clusterOptions()
	}
	c, err := j.startController(ctx, j.store, clusterID, o)
	if err != nil {
		return nil, err
	}
	// After a restore, the new keys tell the old members that their cluster has been rebuilt.
	if j.Alone() && (j.opts.Join.Secret.Shared() || len(c.Image().AwaitedBrokers()) > 0) {
		err = j.keyring.CreateAuthority()
	} else if !j.Alone() {
		if err = j.keyring.CheckAdmitted(c.Image(), j.seat.later); err == nil {
			err = j.settleAddress(ctx, c)
		}
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	j.keyring.Follow(c.Image())
	j.started.Store(c)
	return c, nil
}

func (j *Joinable) clusterOptions() *controller.ClusterOptions {
	o := j.Member.clusterOptions()
	o.Dial, o.VoterProgress = j.dialers.brokers.Dead, j.seat.progress
	o.Leader = func() int32 { return j.activeController(j.seat.voter.Load() != nil) }
	return o
}

// Connect implements Node.
func (j *Joinable) Connect(deps *api.Deps, brokers *peer.Brokers) {
	j.Member.Connect(deps, brokers)
	deps.ControllerListener, deps.Alone = JoinedControllers, j.Alone
	deps.CheckNode = func(listener string, _ api.Identity, _ string) error {
		if listener != JoinedControllers {
			return errors.New("this listener is not used for inter-node traffic in a joined cluster")
		}
		return nil
	}
}

// Join implements Node.
func (j *Joinable) Join(ctx context.Context, b Broker) error {
	j.broker, j.set = b, b.Set
	j.working.Go(func() { j.examine(b, j.Alone) })
	j.entrance.controllers.Store(b.Server)
	if j.Alone() {
		joining := j.joining(b)
		j.me = joining.Me
		return j.joinAlone(ctx, joining, b.Dirs)
	}
	j.follow()
	announced := b // the goroutine above reads b
	announced.Endpoints = j.reachable(b.Endpoints)
	return j.register(ctx, announced)
}

// reachable gives the endpoints without a host the one at which the other nodes reach this node. They pass it on to clients.
func (j *Joinable) reachable(endpoints []metadata.Endpoint) []metadata.Endpoint {
	me, _ := j.keyring.Me()
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		if endpoints[i].Host == "" {
			endpoints[i].Host = me.Host
		}
	}
	return endpoints
}

// Admit implements Node.
func (j *Joinable) Admit(ctx context.Context) error {
	j.entrance.brokers.Store(j.broker.Server)
	j.working.Go(func() {
		if err := j.keyring.ClearAwaited(j.ctx, j.controller); err != nil {
			j.opts.Logger.Warn("failed to remove the list of awaited brokers", "err", err)
		}
	})
	if !j.Alone() {
		return j.Member.Admit(ctx)
	}
	j.working.Go(func() {
		if err := j.grow(j.ctx); err != nil && j.ctx.Err() == nil {
			j.opts.Join.Fail(fmt.Errorf("cannot become the first node of a cluster: %w", err))
		}
	})
	return nil
}

// switchTime is how long the running calls of the metadata store may delay a switch.
const switchTime = 5 * time.Second

// grow waits for the first newcomer, and makes the single node a member. Clients notice only that changes of the metadata wait a moment.
// After a crash, the next start continues: either the keyring has joined, or the metadata still has the newcomer.
func (j *Joinable) grow(ctx context.Context) error {
	offer := sync.OnceFunc(func() { j.working.Go(j.offerLogs) })
	if j.controller.Image().Undecided() { // a user can give up all other brokers
		offer()
	}
	for changed := j.controller.Changed(); !j.controller.Image().Joined(); changed = j.controller.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := j.keyring.Found(j.controller.Image(), j.id); err != nil {
		return err
	}
	if err := j.seat.store.replace(nil, switchTime); err != nil {
		return err
	}
	if err := j.takeSeat(ctx); err != nil {
		return err
	}
	j.controller.Grow(j.clusterOptions())
	j.me.Endpoints, j.me.InterBroker = j.reachable(j.me.Endpoints), j.listeners.InterBroker
	if _, err := j.controller.JoinCluster(ctx, j.me, controller.LastRun{}); err != nil { // the same incarnation keeps its epoch
		return err
	}
	// What a member does at its start. A full disk must not end the node: the next start then only looks like one after a crash.
	evidence := j.broker.Dirs.Inventory
	err := evidence.SaveEpoch(j.epoch)
	if err == nil {
		err = evidence.Save(ctx, j.controller, true)
	}
	if err != nil {
		j.opts.Logger.Warn("failed to save the log directory inventory", "err", err)
	}
	descriptors := settings.DescriptorsOf(j.opts.Values)
	j.broker.Server.SetDescriptors(descriptors.Clients, descriptors.Brokers)
	j.confirmed.Store(new(time.Now())) // there has been no controller that could fence this broker
	j.startHeartbeats(j.broker.Dirs, true)
	offer()
	j.attend()
	j.follow()
	j.becomeMember()
	j.opts.Logger.Info("this broker is now the first node of a cluster")
	return nil
}

// follow starts the work that needs the metadata.
func (j *Joinable) follow() {
	close(j.seat.started)
	j.working.Go(func() {
		for j.ctx.Err() == nil {
			changed := j.controller.Changed()
			j.keyring.Follow(j.controller.Image())
			select {
			case <-changed:
			case <-j.ctx.Done():
			}
		}
	})
}

// attend starts the work that a member needs to reach the metadata at all.
func (j *Joinable) attend() {
	j.working.Go(func() { j.seat.upkeep.Run(j.ctx) })
	j.working.Go(j.askWhileCutOff)
	j.working.Go(j.watchHistory)
	j.working.Go(func() {
		for j.ctx.Err() == nil {
			changed := j.keyring.Changed()
			if _, ok := j.keyring.Me(); !ok {
				j.opts.Join.Fail(j.removed())
				return
			}
			j.seat.tellVoters()
			select {
			case <-changed:
			case <-j.ctx.Done():
			}
		}
	})
}

// askWhileCutOff gets the roster from the other members while no heartbeat is confirmed.
func (j *Joinable) askWhileCutOff() {
	const first, longest = 300 * time.Millisecond, 5 * time.Second
	for pause := first; backoff.Sleep(j.ctx, pause); {
		if at := j.confirmed.Load(); at != nil && time.Since(*at) < settings.SessionTimeout(j.opts.Values) {
			pause = time.Second
			continue
		}
		j.seat.upkeep.Refresh(j.ctx)
		pause = min(2*pause, longest)
	}
}

// ErrRemoved ends a node that the cluster has removed.
var ErrRemoved = errors.New("was removed from its cluster")

// removed deletes the key of the authority, which a drained voter may still have, and returns ErrRemoved.
func (j *Joinable) removed() error {
	if err := j.seat.upkeep.ForgetSigner(); err != nil {
		j.opts.Logger.Error("failed to delete the CA key", "err", err)
	}
	if j.keyring.Replaced() {
		return fmt.Errorf("node %d %w because a node with a different disk joined with the same ID. Keep this directory: if partitions are waiting for its logs, "+
			"stop the other node %[1]d and restart this one with --join and a token", j.id, ErrRemoved)
	}
	return fmt.Errorf("node %d %w: to join as a new broker, choose another directory with --log-dirs. If recover-quorum removed the node, "+
		"keep this directory instead: move the `cluster` subdirectory elsewhere and start the node with --join and a token. Do this before any unclean election", j.id, ErrRemoved)
}

// Leave implements Node.
func (j *Joinable) Leave() {
	if j.Alone() {
		return
	}
	if _, member := j.keyring.Me(); member { // nobody would answer a removed node
		j.Member.Leave()
	}
}

// Close implements Node.
func (j *Joinable) Close() {
	j.Stop()
	j.gate.Close()
	j.entrance.serving.Wait()
}

// Sync implements Node.
func (j *Joinable) Sync(ctx context.Context) error {
	if j.Alone() {
		return nil
	}
	return j.Member.Sync(ctx)
}

// Ready implements Node.
func (j *Joinable) Ready() error {
	if j.Alone() {
		return j.health.ready()
	}
	return j.Member.Ready()
}

// AwaitsVote reports whether this node is a new voter that does not count for a majority yet.
func (j *Joinable) AwaitsVote() bool {
	voter := j.seat.voter.Load()
	return !j.Alone() && j.seat.listed() && (voter == nil || !slices.Contains((*voter).Voting(), j.id))
}

// VotesAlone reports whether this node has the only vote, although more voters are listed.
func (j *Joinable) VotesAlone() bool {
	voter := j.seat.voter.Load()
	return voter != nil && !j.keyring.OnlyVoter() && slices.Equal((*voter).Voting(), []int32{j.id})
}

// LeaveFailedLogs implements Node.
func (j *Joinable) LeaveFailedLogs(ctx context.Context) error {
	if j.Alone() {
		return nil
	}
	return j.Member.LeaveFailedLogs(ctx)
}
