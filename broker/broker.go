package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"sync"
	"time"

	"blumfeld/broker/api"
	"blumfeld/broker/cluster"
	"blumfeld/broker/config"
	"blumfeld/broker/internal/membership"
	"blumfeld/broker/internal/reset"
	"blumfeld/broker/internal/rollback"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/network"
	"blumfeld/broker/settings"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/mirror"
	"blumfeld/logstore/vfs"
)

// Config configures Run.
type Config struct {
	Values config.Values     // the static configuration
	Topics []config.NewTopic // Run creates these topics if they do not exist
	Init   *clusterfile.File // Run creates what this file declares and the cluster lacks; nil for none
	Trace  string            // APIs whose requests are printed: "all", or comma-separated names or keys

	// OpenStore opens the metadata store of a single node, which is both a broker and the only controller. It creates
	// the store if dir does not contain one.
	OpenStore func(ctx context.Context, dir string, nodeID int32, logger *slog.Logger) (store.Store, error)
	// OpenVoter opens the metadata store of a controller in a cluster, and waits until a leader is elected. Other nodes
	// access the store through the controller listener.
	OpenVoter func(context.Context, VoterOptions) (Voter, error)
	// LearnVoters queries the controllers at the given addresses for their node IDs. It returns entries in the format
	// of controller.quorum.voters, such as 1@host:9093.
	LearnVoters func(ctx context.Context, servers []string, o VoterOptions) ([]string, error)
	// HasVoter reports whether dir contains the metadata store of a voter or a single node.
	HasVoter func(dir string) bool
	// DiscardVoter sets aside the metadata store in dir when the node is no longer a voter.
	DiscardVoter func(dir string) error
	// ForceVoter makes a stopped voter the only voter. It returns the directory in which the old files are preserved.
	ForceVoter func(context.Context, ForceOptions) (kept string, err error)
	// MetadataFiles gives Backup, Restore and Recover access to the files of the metadata store.
	MetadataFiles MetadataFiles
	// OpenRemote connects a broker-only node to the metadata store, and waits until a controller responds.
	OpenRemote func(context.Context, ClusterStoreOptions) (ClusterStore, error)

	// Agree, if set, is called before PrepareStore on a member of a joined cluster. It reconciles the node's security
	// material (JoinOptions.Gift) with that of the other members, which gifts fetches.
	Agree func(ctx context.Context, s store.Store, gifts func(context.Context) [][]byte) error
	// Reissue, if set, is called for each TLS handshake with advertised hosts that may be absent from the properties.
	// It returns a replacement for the stored certificate, or nil to keep it.
	Reissue func(stored *x509.Certificate, hosts ...string) *tls.Certificate
	// OtherBrokers, if set, is called with the other brokers' addresses before Ready and whenever they change. The
	// addresses are for the same listener as Started.Address.
	OtherBrokers func(addresses []string)
	// Removed, if set, is called when this node has been removed from a joined cluster.
	Removed func()
	// PrepareStore, if set, is called before the node loads its metadata from the store.
	PrepareStore func(context.Context, store.Store) error

	Join     JoinOptions
	Ready    func(Started) // called once, as soon as the broker can serve requests
	TraceOut io.Writer
	Debug    string // host:port of the debug server; empty for none
	Logger   *slog.Logger
	LogLevel *slog.LevelVar // the level of Logger; clients can change it (KIP-412)
	Now      func() time.Time
	FS       vfs.FS          // holds the log directories; nil means the OS file system
	Network  network.Network // nil means the OS network
	Bucket   bucket.Store    // nil means the object store configured by blumfeld.tier

	// BootID identifies the current boot of the host. If it is empty, the broker cannot distinguish a power loss from a
	// killed process.
	BootID string
	// ClusterID is used when a new cluster is created. If it is empty, a random ID is generated.
	ClusterID string
	// AdminPorts makes a single or joined node open its controller listeners for admin clients. They must be secured as
	// well as the other listeners.
	AdminPorts bool
	// Container is true if the broker runs in a container, where clients may connect through published ports.
	Container bool
	// ConsolePassword returns the password for the console and the metrics, and is called for each authentication
	// attempt. If it is nil, listeners without authentication serve them only to the local host.
	ConsolePassword func() (string, error)

	// APIs, if set, transforms the table of client APIs. Tests use it to replace handlers.
	APIs func([]api.API) []api.API
	// Faults enables fault injection. FaultsOnLoopback enables it only if all listeners are bound to loopback
	// addresses.
	Faults, FaultsOnLoopback bool
	// Chaos, if set, is the seed for random faults that the broker injects and prints to TraceOut. It implies Faults.
	Chaos *uint64
	// Mirror, if set, is an unnamed mirror to create at startup unless its topics are already mirrored.
	Mirror *mirror.Spec
	// MirrorLogin holds the credentials for the source cluster of Mirror.
	MirrorLogin []byte
}

// Types used by the callbacks in Config; see package cluster.
type (
	ClusterStore        = cluster.Store
	ClusterStoreOptions = cluster.ClusterStoreOptions
	Voter               = cluster.Voter
	VoterOptions        = cluster.VoterOptions
	ConnServer          = cluster.ConnServer
)

// Started describes a node that has completed startup.
type Started struct {
	Address    string   // advertised host:port of the first listener; empty on a controller-only node
	Controller string   // host:port of the controller listener; set only on a controller-only node
	Console    string   // console URL for a local browser; empty if the console is inaccessible
	Dirs       []string // data directories
	NodeID     int32
	Duration   time.Duration // startup time, from Run to Ready
	Joined     bool          // the node is a member of a joined cluster
}

// Run runs a broker until ctx is canceled. It then finishes the requests in progress, flushes the logs and marks the
// shutdown as clean.
//
// If startup fails, Run returns an error without calling Ready. If ctx is canceled during startup, it returns nil.
// After Ready, it returns an error only if all log directories fail or the node can no longer be a member of its
// cluster.
func Run(ctx context.Context, c Config) error {
	if c.Init != nil && !c.Values.HasRole("broker") {
		return errors.New("this node is only a controller, but only brokers apply an --init file")
	}
	if _, neverSyncs := c.FS.(vfs.NoSync); neverSyncs && config.Durable.Of(c.Values) {
		return errors.New("--durable (blumfeld.durable) cannot be used with a temporary broker, which never syncs")
	}

	var once sync.Once
	ready := c.Ready
	c.Ready = func(s Started) { once.Do(func() { ready(s) }) }
	for {
		if err := runOnce(ctx, c); err != rollback.ErrRestartRequired {
			return err
		}
		c.Logger.Warn(rollback.ErrRestartRequired.Error())
	}
}

// runOnce runs the node normally unless it is or becomes paused; see membership.Pause.
func runOnce(ctx context.Context, c Config) error {
	startTime := c.Now()
	c = c.withDefaults()

	pause, err := c.membership().LoadPause()
	if err != nil {
		return err
	}
	if pause != nil {
		return c.servePause(ctx, pause)
	}

	err = c.runSeries(ctx, startTime)
	if pause, ok := errors.AsType[*membership.Pause](err); ok {
		return c.servePause(ctx, pause)
	}
	return err
}

// runNode starts n, waits until ctx is canceled or n.fail is called, and shuts n down.
func (c Config) runNode(ctx context.Context, n *node, startTime time.Time) error {
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	n.fail = fail
	defer n.close()

	started, startErr := n.start(running)
	if startErr == nil {
		started.Duration = c.Now().Sub(startTime)
		n.announce(started)
		n.startChaos()
		n.series.Respond(nil)
		<-running.Done()
	}

	cause := context.Cause(running)
	if cause == reset.ErrResetting {
		n.handOver()
	}
	if pause, ok := errors.AsType[*membership.Pause](cause); ok {
		n.parts.push(func() { c.membership().StorePause(pause) }) // runs after the frontend has stopped
	}
	removed := errors.Is(cause, cluster.ErrRemoved) || errors.Is(startErr, cluster.ErrRemoved)
	if removed && c.Removed != nil {
		// This must run after the last call to OtherBrokers, which could recreate a file that Removed deletes.
		n.parts.push(c.Removed)
	}

	switch {
	case cause == membership.ErrRemoved:
		c.Logger.Warn(cause.Error())
	case removed && startErr == nil: // being drained is a clean exit, but starting after removal is an error
		c.Logger.Warn("stopping: " + cause.Error())
	case ctx.Err() == nil:
		return cmp.Or(cause, startErr)
	case startErr != nil:
		c.Logger.Info("stopped while starting", "err", startErr)
	default:
		c.Logger.Info("stopping")
		n.enableFinalUpload()
	}
	return nil
}

// withDefaults returns c with its optional fields filled in.
func (c Config) withDefaults() Config {
	if c.FS == nil {
		c.FS = vfs.OS{}
	}
	if c.Network == nil {
		c.Network = network.OS{}
	}
	c.Values = c.Values.WithMemory(settings.AvailableMemory())
	return c
}

func (c Config) dirOptions() logdirs.Options {
	return logdirs.Options{Values: c.Values, FS: c.FS, Now: c.Now, Logger: c.Logger}
}
