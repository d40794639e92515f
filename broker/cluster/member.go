package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster/member"
	"blumfeld/broker/config"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/peer"
	"blumfeld/broker/replica"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

// leaveTimeout is how long this broker waits until the controller has found new leaders. The wait needs a limit: when all
// brokers stop at the same time, the controller finds no new leaders.
const leaveTimeout = 5 * time.Second

// maxLeave limits the same wait while the metadata keeps changing, because tens of thousands of partitions need longer. Kubernetes kills a
// process after 30 s by default.
const maxLeave = 20 * time.Second

// Member is the Node of a broker or a controller in a cluster.
//
// If this node has the role controller, this role starts first, because the metadata store needs the controller listener. Then the
// heartbeats start. They first ask the active controller to keep this broker fenced. When all partitions are open and the broker serves
// requests, the heartbeats ask the active controller to unfence the broker.
type Member struct {
	node
	role       *controllerRole // nil if this node is only a broker
	store      Store
	set        *replica.Set       // nil before Join
	heartbeats *member.Heartbeats // nil before the registration
	confirmed  atomic.Pointer[time.Time]
	breaks     peer.Breaks
	health     healthState

	ctx     context.Context // ends in Stop
	cancel  context.CancelFunc
	working sync.WaitGroup
}

// OpenStore implements Node. It waits until enough voters run.
func (m *Member) OpenStore(ctx context.Context, dirsID func() string) (_ store.Store, err error) {
	o := ClusterStoreOptions{NodeID: m.id, Voters: m.opts.Values.Voters(), Logger: m.opts.Logger, Dial: m.dialers.controllers.Dial}
	if m.role != nil {
		m.store, err = m.role.openStore(ctx, VoterOptions{ClusterStoreOptions: o, Dir: logdirs.MetadataFolder(m.opts.Values), ClusterID: dirsID})
	} else {
		m.store, err = m.opts.OpenRemote(ctx, o)
	}
	return m.store, err
}

func (m *Member) clusterOptions() *controller.ClusterOptions {
	v := m.opts.Values
	o := &controller.ClusterOptions{
		SessionTimeout:  settings.SessionTimeout(v),
		UncleanElection: config.UncleanLeaderElectionEnable.Of(v),
		Leader:          func() int32 { return m.activeController(m.votes()) },
	}
	if m.role != nil {
		o.Dial = m.dialers.brokers.Dead
		o.VoterProgress = m.voterProgress
	}
	for _, voter := range v.Voters() {
		o.Voters = append(o.Voters, metadata.Voter{NodeID: voter.NodeID, Host: voter.Host, Port: voter.Port})
	}
	if config.AutoLeaderRebalanceEnable.Of(v) {
		o.Rebalance = time.Duration(config.LeaderImbalanceCheckIntervalSeconds.Of(v)) * time.Second
	}
	return o
}

func (m *Member) votes() bool { return m.role != nil && m.role.currentVoter() != nil }

// voterProgress is controller.ClusterOptions.VoterProgress.
func (m *Member) voterProgress(ctx context.Context) map[int32]int64 {
	if voter := m.role.currentVoter(); voter != nil {
		return voter.VoterProgress(ctx)
	}
	return map[int32]int64{m.controller.Leader(): 0} // stands for the progress that the caller has just read
}

// StartController implements Node.
func (m *Member) StartController(ctx context.Context, clusterID string) (*controller.Controller, error) {
	c, err := m.startController(ctx, m.store, clusterID, m.clusterOptions())
	if err != nil {
		return nil, err
	}
	if err := checkLockout(m.opts.Values, m.listeners, c.Image()); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Connect implements Node.
func (m *Member) Connect(deps *api.Deps, brokers *peer.Brokers) {
	if m.role != nil {
		deps.ControllerListener = m.role.listener.Name
		for _, l := range m.role.listeners[1:] {
			deps.FurtherControllerListeners = append(deps.FurtherControllerListeners, l.Name)
		}
		deps.CheckNode = func(listener string, who api.Identity, host string) error {
			return checkClient(m.opts.Values, m.listeners, listener, m.controller.Image(), who, host)
		}
		deps.Voters = voterChanges{id: m.id, controller: m.controller, voter: m.role.currentVoter, ask: m.askVoter}
		deps.Observer = func() bool { return !m.votes() }
	}
	deps.AskController = m.askController
	deps.AskVoter = m.askVoter
	deps.Recent = m.controller.Sync
	deps.AskTxnCoordinator, deps.AskLeader = brokers.AskTxnCoordinator, brokers.AskLeader
	deps.BrokenLinks = m.brokenLinks
}

// askController is api.Deps.AskController. Its requests are rare and can take several seconds. So each request has its own connection,
// and does not delay the heartbeats.
func (m *Member) askController(ctx context.Context, in kmsg.Request) (kmsg.Response, error) {
	id := m.store.Leader()
	if id < 0 {
		return nil, member.ErrNoController
	}
	return m.askVoter(ctx, id, in)
}

func (m *Member) askVoter(ctx context.Context, id int32, in kmsg.Request) (kmsg.Response, error) {
	p := m.Peers().Controller(id)
	defer p.Close()
	out, err := p.Do(ctx, in, 0)
	return out.Body, err // not released, because the caller keeps it
}

// Control replaces Join and Admit on a node that is only a controller. It returns the address of the controller listener.
func (m *Member) Control(ctx context.Context, s *server.Server) (net.Addr, error) {
	if err := m.controller.Announce(ctx); err != nil {
		return nil, err
	}
	m.working.Go(func() { m.controller.RaiseFormat(m.ctx) })
	m.beginRole(s)
	return m.role.listener.Sockets[0].Addr(), nil
}

// beginRole serves the brokers on the controller listener, and takes the duties of the active controller when they fall to this node.
func (m *Member) beginRole(s *server.Server) {
	for _, l := range m.role.listeners {
		l.ServeBrokers(s)
	}
	m.working.Go(func() { m.runRole(m.ctx) })
	m.working.Go(func() { m.role.recordAddress(m.ctx, m.controller) })
}

// Join implements Node.
func (m *Member) Join(ctx context.Context, b Broker) error {
	m.set = b.Set
	m.working.Go(func() { m.examine(b, m.Alone) })
	if m.role != nil {
		m.beginRole(b.Server)
	} else {
		m.working.Go(func() { m.followVoters(m.ctx) })
	}
	return m.register(ctx, b)
}

// register registers the broker, starts its heartbeats, and opens its partitions.
func (m *Member) register(ctx context.Context, b Broker) error {
	limit, cancel := context.WithTimeout(ctx, settings.RegistrationTimeout(m.opts.Values))
	defer cancel()
	if err := b.Dirs.Claim(limit, m.controller); err != nil {
		return err
	}
	joining := m.joining(b)
	joining.Me.InterBroker = m.listeners.InterBroker
	return joining.Join(ctx, member.Joining{Limit: limit, Sleep: backoff.Sleep, Registered: func(epoch int64) {
		m.epoch = epoch
		m.working.Go(func() { m.controller.RaiseFormat(m.ctx) })
		m.startHeartbeats(b.Dirs, false)
	}})
}

// startHeartbeats asks the controller to keep the broker fenced, unless it `serves` already.
func (m *Member) startHeartbeats(dirs *logdirs.Dirs, serves bool) {
	interval := settings.HeartbeatInterval(m.opts.Values)
	m.heartbeats = member.NewHeartbeats(member.HeartbeatOptions{
		NodeID: m.id, Epoch: m.epoch, Interval: interval, Applied: m.set.Image, FullDir: dirs.Full, Report: m.health.report, Logger: m.opts.Logger,
	})
	if serves {
		m.heartbeats.Ready()
	}
	l := &link{
		nodes: m.Peers(), leader: m.store.Leader, controller: m.controller, set: m.set, interval: interval, confirmed: &m.confirmed,
		logger: m.opts.Logger, peers: make(map[int32]*peer.Peer), unlisted: -1, renewal: settings.SessionTimeout(m.opts.Values) / 5,
		health: &m.health,
	}
	m.working.Go(func() {
		defer l.close()
		m.heartbeats.Run(m.ctx, l)
	})
}

// Admit implements Node.
func (m *Member) Admit(ctx context.Context) error {
	m.working.Go(m.offerLogs)
	select {
	case <-m.heartbeats.Ready():
		settings.WarnAboutController(m.opts.Values, m.controller, m.opts.Logger)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// offerLogs tells the cluster the ends of this broker's logs whenever a partition needs them for its election.
func (m *Member) offerLogs() {
	for m.ctx.Err() == nil {
		changed := m.controller.Changed()
		var unopened atomic.Bool
		logEnd := func(t *metadata.Topic, partition int32) (int32, int64, bool) {
			epoch, end, ok := m.set.LogEnd(t, partition)
			if end < 0 {
				unopened.Store(true)
			}
			return epoch, end, ok
		}
		if m.set.Await(m.ctx, m.controller.Image().Revision()) != nil {
			return
		}
		if m.controller.OfferLineages(m.ctx, m.set.RaiseStart, logEnd, m.set.Lineage) != nil {
			backoff.Sleep(m.ctx, 100*time.Millisecond)
			continue
		}
		var retry <-chan time.Time
		if unopened.Load() { // the log can open later, without a change of the metadata
			retry = time.After(5 * time.Second)
		}
		select {
		case <-changed:
		case <-retry:
		case <-m.ctx.Done():
		}
	}
}

// Leave implements Node. It also makes the controller listener refuse new connections of other brokers, because the server stops next.
func (m *Member) Leave() {
	if m.heartbeats != nil && config.ControlledShutdownEnable.Of(m.opts.Values) {
		m.awaitNewLeaders(m.heartbeats.Leave())
	}
	if m.role != nil {
		for _, l := range m.role.listeners {
			l.Brokers().Close()
		}
	}
}

// awaitNewLeaders waits until mayStop is closed, or the controller makes no progress. It does not wait if no other broker is left.
func (m *Member) awaitNewLeaders(mayStop <-chan struct{}) {
	began := time.Now()
	for {
		changed, image := m.controller.Changed(), m.controller.Image()
		if !slices.ContainsFunc(image.Brokers(), func(other metadata.Broker) bool { return other.ID != m.id && image.Active(other.ID) }) {
			return
		}
		select {
		case <-mayStop:
			return
		case <-changed:
		case <-time.After(min(leaveTimeout, maxLeave-time.Since(began))):
			m.opts.Logger.Warn("shutting down although this broker may still lead partitions", "waited", time.Since(began).Round(time.Second))
			return
		}
	}
}

// Stop implements Node.
func (m *Member) Stop() {
	m.cancel()
	m.working.Wait()
}

// Close implements Node.
func (m *Member) Close() {
	m.Stop()
	if m.role != nil {
		m.role.close()
	}
}

// Contact implements Node.
func (m *Member) Contact() *replica.Contact {
	return &replica.Contact{
		Confirmed: func() time.Time {
			if at := m.confirmed.Load(); at != nil {
				return *at
			}
			return time.Time{}
		},
		// The controller fences this broker only if no heartbeat arrives during the session timeout. Followers fetch more often than
		// that; see settings.ReplicaFetch.
		Lasts: settings.SessionTimeout(m.opts.Values),
		Alone: m.Alone,
	}
}

// Sync implements Node.
func (m *Member) Sync(ctx context.Context) error {
	_, err := m.controller.Sync(ctx)
	return err
}

// Ready implements Node.
func (m *Member) Ready() error {
	if !m.opts.Values.HasRole("broker") {
		if m.store.Leader() < 0 {
			return member.ErrNoController
		}
		return nil
	}
	if err := m.health.ready(); err != nil {
		return err
	}
	me, ok := m.controller.Image().Broker(m.id)
	switch {
	case !ok:
		return errors.New("the broker is not registered")
	case me.Leaving:
		return errors.New("the broker is shutting down")
	case me.Fenced:
		return errors.New("the broker is fenced: it is still starting, has lost contact with the active controller, or has a full disk")
	}
	return nil
}

// LeaveFailedLogs implements Node.
func (m *Member) LeaveFailedLogs(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	partitions, err := m.controller.LeaveISR(limited, func(topic string, partition int32) bool {
		_, err := m.set.Get(topic, partition)
		return errors.Is(err, kerr.KafkaStorageError)
	})
	switch {
	case err != nil:
		m.opts.Logger.Warn("failed to hand over the partitions of a failed log directory, will retry", "err", err)
	case partitions > 0:
		m.opts.Logger.Info("handed over the partitions of a failed log directory to other brokers", "partitions", partitions)
	}
	return err
}
