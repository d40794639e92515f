package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster"
	"blumfeld/broker/config"
	"blumfeld/broker/door"
	"blumfeld/broker/internal/finalupload"
	"blumfeld/broker/internal/listeners"
	"blumfeld/broker/internal/reset"
	"blumfeld/broker/internal/selfcheck"
	"blumfeld/broker/join"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/metrics"
	"blumfeld/broker/peer"
	"blumfeld/broker/repair"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
	"blumfeld/broker/trace"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/audit"
	"blumfeld/internal/bucket"
	"blumfeld/internal/fault/injector"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror/copier"
	"blumfeld/internal/mirror/manager"
	"blumfeld/internal/tier/identity"
	"blumfeld/internal/tier/reader"
	"blumfeld/internal/tier/snapshots"
	"blumfeld/internal/tier/uploader"
	"blumfeld/logstore"
	"blumfeld/security/quota"
)

// stopGrace is how long shutdown waits for requests in progress.
const stopGrace = 10 * time.Second

// node holds the components of a running node. They receive their dependencies as options and callbacks, and never
// refer to the node type.
//
// Startup runs on one goroutine. Each component registers its stop function as soon as it has started, so close also
// cleans up after a partial startup. Shutdown has two phases, each in reverse startup order: the frontend stack stops
// incoming requests, and then the parts stack stops the components that served them.
//
// Health checks and handshakes already run during startup, so the fields that are set while they may be reading are
// atomic.
type node struct {
	Config
	fail            context.CancelCauseFunc // shuts the node down with a cause; see runNode
	frontend, parts stack

	// Network.
	configured   config.Listeners
	listeners    []*server.Listener            // static listeners for clients and brokers
	added        atomic.Pointer[listeners.Set] // dynamic listeners; nil until the broker role starts
	registryPort *server.Listener              // nil unless the schema registry has a dedicated port
	adminPorts   []*server.Listener            // see Config.AdminPorts
	certificates door.Certificates
	doors        door.Doors // TLS and SASL handshakes, by listener
	doorOptions  door.Options
	lobby        *server.Lobby                 // nil on a single node
	serving      atomic.Pointer[server.Server] // nil until connections are served

	// Cluster and metadata.
	keyring           *join.Keyring // nil with a configured list of voters
	cluster           cluster.Node
	store             store.Store
	controller        *controller.Controller
	startedController atomic.Pointer[controller.Controller] // for goroutines that start before controller is set

	// Local and tiered storage.
	dirs          *logdirs.Dirs
	bucket        bucket.Store
	prover        *identity.Verifier
	reader        *reader.Reader
	uploader      *uploader.Uploader
	snapshots     *snapshots.Manager // nil without an object store
	finalUpload   finalupload.Upload
	schemaBatches repair.Schemas // nil on a controller-only node

	// Mirroring.
	copier  *copier.Copier
	mirrors *manager.Manager

	// Health and diagnostics.
	auditLog          *audit.Log // nil if it is disabled
	ready             readiness
	selfCheck         *selfcheck.Broker // nil on a controller-only node
	links             *selfcheck.Links
	tap               trace.Tap
	noRoom            atomic.Int64 // set by the balancer; see metrics.Collector.NoRoom
	noVote            atomic.Bool  // see VoterOptions.NoVote
	controllerMetrics metrics.Late // used only on a controller-only node

	// Fault injection and resets.
	faults      *injector.Set // nil if fault injection is disabled
	series      *reset.Coordinator
	beforeReset *metadata.Image // the metadata before the last reset, or nil
	wipeErr     error
}

// stack holds stop functions, which unwind calls in reverse order.
type stack []func()

func (s *stack) push(stop func()) { *s = append(*s, stop) }

func (s stack) unwind() {
	for _, stop := range slices.Backward(s) {
		stop()
	}
}

func (n *node) close() {
	n.finalUpload.BeforeLeaving()
	n.frontend.unwind()
	n.finalUpload.AfterServing()
	n.parts.unwind()
}

// closeFunc returns a stop function that closes files and logs any error.
func (n *node) closeFunc(files io.Closer) func() {
	return func() {
		if err := files.Close(); err != nil {
			n.Logger.Error("failed to close the broker's files", "err", err)
		}
	}
}

// start starts the node. The caller must call close, even after an error.
func (n *node) start(ctx context.Context) (Started, error) {
	isBroker := n.Values.HasRole("broker")
	if len(n.Topics) > 0 && !isBroker {
		return Started{}, errors.New("this node is only a controller, but only brokers create topics at startup")
	}
	if err := n.tap.Print(n.Trace, n.TraceOut); err != nil {
		return Started{}, err
	}
	values, err := n.membership().Identify()
	if err != nil {
		return Started{}, err
	}
	n.Values = values

	if err := n.openAuditLog(); err != nil {
		return Started{}, err
	}
	if err := n.listen(ctx); err != nil {
		return Started{}, err
	}
	if err := n.openFiles(ctx); err != nil {
		return Started{}, err
	}
	if n.hasBucket() || !isBroker {
		if err := repair.CompleteTakeOver(ctx, n.dirOptions(), n.store, n.controller); err != nil {
			return Started{}, err
		}
	}

	if isBroker {
		return n.startBroker(ctx)
	}
	return n.startController(ctx)
}

// listen binds all sockets. It runs first, so that a port conflict fails startup before any file is modified.
func (n *node) listen(ctx context.Context) (err error) {
	if n.Debug != "" {
		debugger, err := server.ServeDebug(n.Network, n.Debug, n.Logger)
		if err != nil {
			return err
		}
		n.parts.push(debugger.Stop)
	}
	if err := n.loadSecurity(); err != nil {
		return err
	}

	o := cluster.Options{
		Doors:        n.doors,
		Certificates: n.certificates.Sources,
		CheckTLS:     n.checkDynamicConfig,
		Image:        n.image,
		Values:       n.Values,
		Network:      n.Network,
		Ready:        n.checkReady,
		Logger:       n.Logger,
		OpenStore:    n.OpenStore,
		OpenVoter:    n.withVoteTracking(n.withControllerMetrics()),
		LearnVoters:  n.LearnVoters,
		OpenRemote:   n.OpenRemote,
		HasVoter:     n.HasVoter,
		DiscardVoter: n.DiscardVoter,
		NoRoom:       n.noRoom.Store,
		AuditLog:     n.auditLog,
	}
	o.Values, err = cluster.LearnVoters(ctx, o)
	if err != nil {
		return err
	}
	n.Values = o.Values
	n.configured, err = n.Values.Listeners()
	if err != nil {
		return err
	}
	if err := cluster.CheckListeners(ctx, o, n.configured); err != nil {
		return err
	}

	n.frontend.push(n.closeListeners)
	for _, configured := range n.configured.Bound {
		l, err := n.series.Bind(n.Network, configured)
		if err != nil {
			return err
		}
		n.listeners = append(n.listeners, l)
	}
	if err := n.bindRegistry(); err != nil {
		return err
	}
	n.bindAdminPorts()

	if !n.Values.ListsControllers() {
		o.Join, err = n.membership().ClusterOptions(n.configured, n.listeners, n.fail)
		if err != nil {
			return err
		}
		n.keyring = o.Join.Keyring
	}
	n.cluster, err = cluster.New(o, n.configured)
	if err != nil {
		return err
	}
	n.parts.push(n.cluster.Close)
	return nil
}

// loadSecurity loads the certificates and SASL configuration. It runs early, because voter discovery needs them.
func (n *node) loadSecurity() error {
	configured, err := n.Values.Listeners()
	if err != nil {
		return err
	}
	n.certificates, err = door.NewCertificates(n.Values, configured, n.Now, n.Logger)
	if err != nil {
		return err
	}

	n.doorOptions = door.Options{
		Values:       n.Values,
		Listeners:    configured,
		Certificates: n.certificates,
		Reissue:      n.reissue(),
		Image:        n.image,
		AuditLog:     n.auditLog,
		Now:          n.Now,
		Logger:       n.Logger,
	}.Shared()
	n.doors, err = door.New(n.doorOptions)
	return err
}

// image returns the latest metadata image, or nil if none has been loaded yet.
func (n *node) image() *metadata.Image {
	if c := n.startedController.Load(); c != nil {
		return c.Image()
	}
	return nil
}

func (n *node) closeListeners() {
	if set := n.added.Load(); set != nil {
		set.Close()
	}
	for _, l := range n.listeners {
		l.Close()
	}
	for _, l := range n.adminPorts {
		l.Close()
	}
	if n.registryPort != nil {
		n.registryPort.Close()
	}
}

// openFiles opens the log directories and the metadata store, and checks that they belong together.
func (n *node) openFiles(ctx context.Context) (err error) {
	o := n.dirOptions()
	o.Slept = n.reclaim
	n.dirs = logdirs.New(o)
	closeDirs := sync.OnceFunc(n.closeFunc(n.dirs))
	n.parts.push(closeDirs)
	if n.Values.HasRole("broker") {
		if err := n.dirs.Open(logstore.OpenDirOrOffline); err != nil {
			return err
		}
	}
	n.dirs.ReadInventory(n.cluster.Alone()) // can take directories offline
	if n.Values.HasRole("broker") {
		if err := n.dirs.Check(); err != nil {
			return err
		}
	}

	cancelLobby := n.startLobby()
	defer cancelLobby()
	n.store, err = n.cluster.OpenStore(ctx, n.knownClusterID)
	if err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	n.parts.push(n.closeFunc(n.store))
	n.parts.push(closeDirs) // close the logs first, because closing the store can block on other voters
	n.parts.push(n.wipeIfDue)
	if err := n.dirs.CheckMetadata(ctx, n.store); err != nil {
		return err
	}
	if err := n.agree(ctx); err != nil {
		return err
	}
	if n.PrepareStore != nil {
		if err := n.PrepareStore(ctx, n.store); err != nil {
			return err
		}
	}

	n.controller, err = n.cluster.StartController(ctx, n.ClusterID)
	if err != nil {
		return err
	}
	n.controller.SetEndpoints(n.controllerEndpoints())
	n.controller.SetDirectory(n.dirs.MetadataDirectoryID())
	n.startedController.Store(n.controller)
	n.parts.push(n.controller.Close)
	if err := n.dirs.CheckClusterID(n.controller.Image().ClusterID(), false); err != nil {
		return err
	}

	err = n.series.Opened(ctx, n.FS, n.dirs.All)
	if err == reset.ErrResetting {
		n.Logger.Warn("completing a reset that was interrupted")
		n.fail(err)
	}
	return err
}

// knownClusterID returns the cluster ID that this voter reports to new voters, so that they join only their own
// cluster. It falls back to the metadata, because a controller-only node has no log directories, and a replacement
// directory has no ID until the data loss is accepted.
func (n *node) knownClusterID() string {
	id := n.dirs.ClusterID()
	if c := n.startedController.Load(); id == "" && c != nil {
		return c.Image().ClusterID()
	}
	return id
}

// reclaim returns memory to the OS if many idle logs were unloaded.
func (n *node) reclaim(logs int) {
	if s := n.serving.Load(); s != nil && logs >= manyPartitions {
		s.Reclaim()
	}
}

// startController starts the remaining components of a controller-only node.
func (n *node) startController(ctx context.Context) (Started, error) {
	n.parts.push(n.cluster.Stop)
	s := n.newServer(n.newDeps(n.connectBrokers()), nil)
	configure := func(image *metadata.Image) {
		v := api.EffectiveConfig(n.Values, settings.NodeID(n.Values), image)
		limitConnections(s, v)
		s.SetOverrides(v)
		n.certificates.Apply(v)
	}
	configure(n.controller.Image())
	n.parts.push(follow(n.controller, configure))
	n.controllerMetrics.Store(n.collector(s, nil))
	address, err := n.cluster.(*cluster.Member).Control(ctx, s) // a single node is always a broker too
	if err != nil {
		return Started{}, fmt.Errorf("metadata: %w", err)
	}
	n.serve(s, n.cluster.Ready)
	return Started{
		NodeID:     settings.NodeID(n.Values),
		Controller: address.String(),
		Dirs:       []string{n.Values.MetadataDir()},
	}, nil
}

// connectBrokers returns a pool of connections to other brokers, which are opened on demand.
func (n *node) connectBrokers() *peer.Brokers {
	peers := n.cluster.Peers()
	n.links = &selfcheck.Links{Connect: func(id int32) peer.Conn { return peers.Broker(id) }}
	brokers := peer.NewBrokers(settings.RequestTimeout(n.Values), n.links.Open)
	n.parts.push(brokers.Close)
	return brokers
}

// newDeps returns the handler dependencies that brokers and controllers have in common.
func (n *node) newDeps(brokers *peer.Brokers) *api.Deps {
	deps := &api.Deps{
		NodeID:              settings.NodeID(n.Values),
		InterBrokerListener: n.configured.InterBroker,
		Config:              n.Values,
		Policy:              n.Values.Policy(),
		Audit:               api.NewAudit(n.Logger, n.Now),
		AuditLog:            n.auditLog,
		Controller:          n.controller,
		Operations:          make(map[rpc.Op]rpc.Handler),
		Meters:              quota.NewMeters(n.Values.QuotaWindow(), n.Values.MutationWindow()),
		ResponseMaxBytes:    api.DefaultResponseMaxBytes,
		LogLevel:            n.LogLevel,
		Now:                 n.Now,
	}
	deps.ServeAuditLog()
	n.cluster.Connect(deps, brokers)
	n.connectAdminPorts(deps)
	return deps
}

// newServer returns a server that has no listeners yet.
func (n *node) newServer(deps *api.Deps, httpHandler func(*server.Server) http.Handler) *server.Server {
	v := n.Values
	descriptors := settings.DescriptorsOf(v)
	o := server.Options{
		Deps:              deps,
		APIs:              api.Table(),
		Tap:               &n.tap,
		Doors:             n.doors,
		Web:               httpHandler,
		MaxRequest:        int32(config.SocketRequestMaxBytes.Of(v)),
		QueuedMaxBytes:    config.QueuedMaxRequestBytes.Of(v),
		MaxIdle:           config.Millis(config.ConnectionsMaxIdleMs.Of(v)),
		SendBuffer:        config.SocketSendBufferBytes.Of(v),
		ReceiveBuffer:     config.SocketReceiveBufferBytes.Of(v),
		ClientDescriptors: descriptors.Clients,
		BrokerDescriptors: descriptors.Brokers,
		Controllers:       deps.ControllerListener,
		Container:         n.Container,
		LookupHost:        n.Network.LookupHost,
		Now:               n.Now,
		Logger:            n.Logger,
	}
	if n.APIs != nil {
		o.APIs = n.APIs(o.APIs)
	}
	if len(n.listeners) > 1 {
		o.InterBroker = n.configured.InterBroker
	}

	s := server.New(o)
	n.frontend.push(func() {
		n.cluster.Leave()
		n.closeListeners()
		s.Stop(stopGrace)
	})
	return s
}

func limitConnections(s *server.Server, v config.Values) {
	s.SetLimits(config.MaxConnections.Of(v), config.MaxConnectionsPerIP.Of(v))
	s.SetConnectionRates(v)
}

// serve starts accepting connections and installs ready as the /readyz check.
func (n *node) serve(s *server.Server, ready func() error) {
	if set := n.added.Load(); set != nil {
		set.Serve(s)
	}
	for _, l := range n.listeners {
		for _, socket := range l.Sockets {
			s.Serve(n.lobby.Yield(socket), l.Name)
		}
	}
	for _, l := range n.adminPorts {
		for _, socket := range l.Sockets {
			s.Serve(socket, l.Name)
		}
	}
	if l := n.registryPort; l != nil {
		for _, socket := range l.Sockets {
			s.ServeRegistry(socket, l.Name)
		}
	}

	n.serving.Store(s)
	n.ready.started.Store(&ready)
	n.serveTokens()
	n.parts.push(repair.ServeFullBackups(n.Network, n.Values.MetadataDir(), n.store, n.schemaBatches, n.Logger))
}

// readiness holds the /readyz check, which can be queried before startup completes.
type readiness struct{ started atomic.Pointer[func() error] }

func (r *readiness) check() error {
	if ready := r.started.Load(); ready != nil {
		return (*ready)()
	}
	return errors.New("the node is starting")
}
