package broker

import (
	"context"
	"net/http"
	"runtime/debug"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster"
	"blumfeld/broker/config"
	"blumfeld/broker/coordinators"
	"blumfeld/broker/fetcher"
	"blumfeld/broker/internal/membership"
	"blumfeld/broker/internal/pace"
	"blumfeld/broker/internal/startfile"
	"blumfeld/broker/internal/starttopics"
	"blumfeld/broker/peer"
	"blumfeld/broker/replica"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/broker/throttle"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/lib/background"
	"blumfeld/internal/lib/sizedpool"
)

// manyPartitions is the partition count from which opening or unloading logs leaves enough garbage to justify a forced
// collection. An idle broker would otherwise retain that memory for minutes.
const manyPartitions = 1000

// startBroker starts the components of the broker role.
func (n *node) startBroker(ctx context.Context) (Started, error) {
	v := n.Values
	live := settings.NewLive(v, n.controller.Image)

	// Storage, replication and coordinators.
	n.addProver()
	var s *server.Server
	n.addReader(live, func() { s.Reclaim() })
	p := n.newPartitions(live)
	n.parts.push(n.cluster.Stop)
	n.parts.push(p.replication.Close)
	brokers := n.connectBrokers()
	c := coordinators.New(coordinators.Options{
		Values:     v,
		Live:       live,
		Cluster:    n.cluster,
		Store:      n.store,
		Controller: n.controller,
		Set:        p.set,
		Brokers:    brokers,
		Now:        n.Now,
		Logger:     n.Logger,
	})
	n.parts.push(c.Close)

	// Listeners, request handlers and the server.
	changeListeners := n.followListeners(live)
	site := site{
		listeners: n.added.Load().Sockets(),
		endpoints: n.advertised(live.At(n.controller.Image())),
		password:  n.ConsolePassword,
		container: n.Container,
	}
	site.checkAdvertised(ctx, n.Network, n.Logger)
	deps := n.brokerDeps(brokers, p, c)
	schemas := n.addRegistry(deps, brokers)
	deps.Operations[rpc.FlushMarkers] = c.Flusher.Serve
	n.addTier(deps, live)
	n.addSnapshots(deps, live)
	n.reportTier(deps)
	n.addMirrors(deps, live, brokers, schemas)
	n.reportMirrors(deps)
	n.reportAuditLog()
	power := n.detectPowerLoss(p.set, live)
	logRepair := n.addLogRepair(deps, live, p.rejected)
	// The HTTP handler depends on which listeners request client certificates.
	n.certificates.Apply(live.Apply(n.controller.Image()))
	s = n.newServer(deps, func(s *server.Server) http.Handler {
		return n.httpHandler(s, site, p.set, n.brokerMetrics(deps, c, brokers), schemas)
	})

	configure := func(image *metadata.Image) {
		v := live.Apply(image)
		n.dirs.Configure(v)
		p.configure(v)
		limitConnections(s, v)
		s.SetOverrides(v)
		n.certificates.Apply(v)
		changeListeners(image)
	}
	configure(n.controller.Image())
	file := n.newInitializer(s, schemas)

	// Register with the cluster and start applying metadata.
	self := cluster.Broker{
		Endpoints:   site.endpoints,
		Dirs:        n.dirs,
		Set:         p.set,
		Live:        live,
		Server:      s,
		Replication: p.replication,
	}
	if err := n.joinAndDetectRollback(ctx, self); err != nil {
		return Started{}, err
	}
	if err := power.RewindOffsets(ctx); err != nil {
		return Started{}, err
	}
	n.parts.push(background.Go(func(context.Context) { power.SaveBootID() })) // keeps an fsync off the startup path
	if err := c.Start(ctx); err != nil {
		return Started{}, err
	}
	registration := membership.Registration{Values: v, Controller: n.controller, Fail: n.fail}
	n.parts.push(follow(n.controller,
		// The response to a configuration change waits for p.apply. configure runs first, so that the change is in
		// effect by then.
		configure,
		registration.WhileRegistered(p.apply),
		brokers.Apply,
		registration.WhileRegistered(c.Apply),
		registration.WhileRegistered(n.prover.Apply),
		registration.WhileRegistered(n.uploader.Apply),
		registration.WhileRegistered(n.snapshots.Apply),
		registration.WhileRegistered(n.copier.Apply),
		registration.WhileRegistered(n.mirrors.Apply),
		registration.StopIfRemoved,
	))
	n.startLogMaintenance(p.set)
	n.parts.push(c.StopTxns)

	if err := n.serveClients(ctx, s, p.set, file, logRepair.Run); err != nil {
		return Started{}, err
	}
	return Started{
		NodeID:  settings.NodeID(v),
		Address: site.address(),
		Console: site.consoleURL(n.webListeners()),
		Dirs:    v.LogDirs(),
		Joined:  v.Joined(),
	}, nil
}

// serveClients is the last phase of broker startup. It starts accepting connections and creates the configured topics
// and mirror, and the contents of the cluster file.
func (n *node) serveClients(
	ctx context.Context, s *server.Server, set *replica.Set, file *startfile.Initializer, repairLogs func(context.Context),
) error {
	topics := &starttopics.Creator{
		Topics:      n.startTopics(),
		BeforeReset: n.beforeReset,
		SingleNode:  n.cluster.Alone(),
		Controller:  n.controller,
		Set:         set,
		Logger:      n.Logger,
	}
	if ids := n.controller.Image().AwaitedBrokers(); len(ids) > 0 {
		n.Logger.Warn("the metadata was rebuilt, and all partitions are waiting for log end offsets from other brokers",
			"brokers", ids, "remedy", "start these brokers, or remove a lost one with `blumfeld cluster unregister ID`")
		if n.Init != nil {
			n.Logger.Warn("skipping the --init file until the next startup, because the metadata was rebuilt")
		}
		topics.Topics, file.Apply = nil, nil // the missing brokers may already have these topics
	}
	if err := topics.Prepare(ctx); err != nil {
		return err
	}
	if err := n.createStartupMirror(ctx); err != nil {
		return err
	}
	if err := file.Prepare(ctx); err != nil {
		return err
	}
	if n.controller.Image().PartitionCount() >= manyPartitions {
		debug.FreeOSMemory()
	}

	n.serve(s, file.WrapReady(topics.WrapReady(n.cluster.Ready)))
	if err := n.cluster.Admit(ctx); err != nil {
		return err
	}
	n.frontend.push(background.Go(func(ctx context.Context) {
		if err := n.dirs.Watch(ctx, set, n.cluster.LeaveFailedLogs); err != nil {
			n.fail(err)
		}
	}))
	n.frontend.push(background.Go(repairLogs))
	if err := topics.Finish(ctx, settings.RegistrationTimeout(n.Values)); err != nil {
		return err
	}
	stopRetries, err := file.Finish(ctx)
	n.frontend.push(stopRetries)
	return err
}

// partitions groups a broker's replicas with the components that compact and replicate them.
type partitions struct {
	set                        *replica.Set
	cleaners                   *replica.Cleaners
	replication                *fetcher.Replication
	leaderQuota, followerQuota *throttle.Quota
	balanceQuota               *throttle.Quota
	pace                       *pace.Pacer
	rejected                   chan fetcher.Rejection
}

// newPartitions constructs the components without opening any logs. The caller must close p.replication.
func (n *node) newPartitions(live *settings.Live) *partitions {
	v := n.Values
	peers := n.cluster.Peers()
	p := &partitions{
		leaderQuota:   throttle.NewQuota(throttle.Unlimited),
		followerQuota: throttle.NewQuota(throttle.Unlimited),
		balanceQuota:  throttle.NewQuota(throttle.Unlimited),
		pace:          pace.New(n.Now()),
		rejected:      make(chan fetcher.Rejection, queuedRejections),
	}

	p.set = replica.NewSet(replica.SetOptions{
		NodeID:          settings.NodeID(v),
		Dirs:            n.dirs.All,
		Settings:        live.Topic,
		RecoveryThreads: live.RecoveryThreads,
		MoveRate: func(i *metadata.Image) int64 {
			return config.ReplicaAlterLogDirsIOMaxBytesPerSecond.Of(live.At(i))
		},
		Cordoned: func(i *metadata.Image, dir string) bool { return live.At(i).Cordoned(dir) },
		Newest: func() (*metadata.Image, <-chan struct{}) {
			changed := n.controller.Changed()
			return n.controller.Image(), changed
		},
		// The replicas whose logs are open must follow their new leaders immediately, even while other logs are still
		// being opened. Otherwise writes with acks=all would wait for these replicas.
		RolesChanged: func(i *metadata.Image) { p.replication.Apply(i) },
		HoldRemnants: true, // for package logrepair
		Opened:       n.dirs.Inventory.Opened,
		MaxLag:       time.Duration(config.ReplicaLagTimeMaxMs.Of(v)) * time.Millisecond,
		Remote:       n.reader,
		Contact:      n.cluster.Contact(),
		Logger:       n.Logger,
	})
	n.parts.push(p.set.Stop)
	p.cleaners = replica.NewCleaners(p.set, n.Logger)
	n.parts.push(p.cleaners.Stop)

	p.replication = fetcher.NewReplication(fetcher.Options{
		NodeID:      settings.NodeID(v),
		BrokerEpoch: n.cluster.Epoch,
		Connect:     func(id int32) fetcher.Leader { return peers.Leader(id) },
		Limits:      settings.ReplicaFetch(v),
		Timeout:     config.Millis(config.ReplicaSocketTimeoutMs.Of(v)),
		Quota:       p.followerQuota,
		Rejected:    p.rejected,
		Logger:      n.Logger,
	}, p.set, n.controller.AlterPartitions)
	return p
}

func (p *partitions) configure(v config.Values) {
	p.cleaners.Configure(settings.Cleaner(v))
	p.replication.SetFetchers(config.NumReplicaFetchers.Of(v))
	p.leaderQuota.SetRate(config.LeaderReplicationThrottledRate.Of(v))
	p.balanceQuota.SetRate(config.BalanceRate.Of(v))
	p.pace.SetBalanceRate(config.BalanceRate.Of(v))
	p.followerQuota.SetRate(config.FollowerReplicationThrottledRate.Of(v))
}

func (p *partitions) apply(image *metadata.Image) {
	p.set.Apply(image)
	p.replication.Apply(image)
}

// brokerDeps returns the dependencies of the broker's request handlers.
func (n *node) brokerDeps(brokers *peer.Brokers, p *partitions, c *coordinators.Coordinators) *api.Deps {
	deps := n.newDeps(brokers)
	deps.Partitions = p.set
	deps.LeaderQuota = p.leaderQuota
	deps.BalanceQuota = p.balanceQuota
	deps.Pace = p.pace
	deps.ConvertedSets = new(sizedpool.Pool)
	deps.Sessions = api.NewFetchSessions(config.MaxIncrementalFetchSessionCacheSlots.Of(n.Values), n.Now)
	deps.Faults = n.faultRules()
	deps.WasReset = n.beforeReset != nil
	deps.FetchMaxBytes = config.FetchMaxBytes.Of(n.Values)

	deps.Groups = c.Groups
	deps.Txns = c.Txns
	deps.Markers = c.Markers
	deps.Producers = c.Producers
	deps.ShareStates = c.Shares.States
	deps.ShareRouter = c.Shares.Router
	deps.Shares = c.Shares.Leader
	return deps
}

// startLogMaintenance starts the periodic tasks for logs and log directories, and the expiry of delegation tokens.
func (n *node) startLogMaintenance(set *replica.Set) {
	v := n.Values
	housekeeper := replica.StartHousekeeper(set, replica.HousekeeperOptions{
		Retention:  config.Millis(config.LogRetentionCheckIntervalMs.Of(v)),
		Checkpoint: config.Millis(config.LogFlushOffsetCheckpointIntervalMs.Of(v)),
		Flush:      config.Millis(config.LogFlushSchedulerIntervalMs.Of(v)),
		Producers:  config.Millis(config.ProducerIDExpirationCheckIntervalMs.Of(v)),
		Now:        n.Now,
		Logger:     n.Logger,

		FirstRetention: settings.FirstRetention(v),
	})
	n.parts.push(housekeeper.Stop)

	n.parts.push(background.Go(func(ctx context.Context) { n.dirs.Stamp(ctx, n.controller) }))
	if v.TokenRules().Secret != "" {
		interval := config.Millis(config.DelegationTokenExpiryCheckIntervalMs.Of(v))
		n.parts.push(background.Go(func(ctx context.Context) { n.controller.SweepTokens(ctx, interval) }))
	}
}

// follow passes the current metadata image and each new one to the subscribers, in order, on one goroutine. If they
// fall behind, intermediate images are skipped.
func follow(c *controller.Controller, subscribers ...func(*metadata.Image)) (stop func()) {
	return background.Go(func(ctx context.Context) {
		for {
			changed := c.Changed() // before Image, so that no change is missed
			image := c.Image()
			for _, apply := range subscribers {
				apply(image)
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	})
}
