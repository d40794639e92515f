package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"blumfeld/broker/cluster"
	"blumfeld/broker/config"
	"blumfeld/broker/join"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/peer"
	"blumfeld/broker/server"
	"blumfeld/broker/settings"
)

// JoinOptions configure how a node finds a joined cluster. An existing member needs them only to rejoin, or to find
// voters whose addresses have changed.
type JoinOptions struct {
	// Addresses lists brokers of the cluster. With a shared secret, the node at the first address bootstraps the
	// cluster if no other node responds.
	Addresses []string
	// Token returns the join token or the shared secret. It is called at every startup if Addresses or Shared is set.
	// Unless Shared is set, an existing member starts even if Token is nil or fails.
	Token func() (join.Token, error)
	// Shared is true if Token returns a shared secret.
	Shared bool
	// OwnID is true if the user set node.id. Otherwise the cluster assigns an ID.
	OwnID bool
	// Gift returns the security material that this node sends to joining nodes, and Receive installs it on a joining
	// node. Both are nil without --secure.
	Gift    func() ([]byte, error)
	Receive func([]byte) error
}

// diskState is what a node's directories reveal about its membership.
type diskState struct {
	keyring     *join.Keyring // unusable if corruptKeys is set
	corruptKeys bool
	member      bool   // the keyring belongs to a joined cluster
	hasMetadata bool   // a metadata store exists
	clusterID   string // of the logs; "" if they are new
	nodeID      int32  // -1 if unknown
}

// JoinIfNeeded joins the cluster at c.Join.Addresses if necessary.
//
// The goal is that the same command line is safe at every startup. The outcome depends on the state on disk:
//
//   - A member does nothing, unless its cluster was rebuilt or its node ID was given to another key.
//   - A node whose keys are lost, corrupt or outdated rejoins with its existing ID and logs.
//   - With a shared secret, the node at the first address bootstraps the cluster if no other node responds.
//   - A node that has run standalone is rejected, because its data cannot be merged.
//   - Any other node joins as a new member.
//
// Invariants: JoinIfNeeded never deletes records. It sets a stale metadata store aside only after the cluster has
// admitted the node, except for that of a paused node; see Pause.
func (c Config) JoinIfNeeded(ctx context.Context) error {
	if len(c.Join.Addresses) == 0 {
		_, err := c.openKeyring()
		return err
	}
	if err := c.ArchivePausedData("join"); err != nil {
		return err
	}
	disk, err := c.readDiskState()
	if err != nil {
		return err
	}
	if disk.member && c.Join.Token == nil {
		return nil
	}

	if c.Values.ListsControllers() {
		return errors.New("--join cannot be combined with " +
			"controller.quorum.voters or controller.quorum.bootstrap.servers")
	}
	if err := logdirs.CheckNotKafka(c.Values); err != nil {
		return err
	}
	listeners, err := c.Values.Listeners()
	if err != nil {
		return err
	}
	token, err := c.Join.Token()
	if err != nil {
		if disk.member { // a member can start without a token
			return nil
		}
		return err
	}

	n := join.Newcomer{
		Folder:    c.keyDir(),
		Addresses: c.Join.Addresses,
		Token:     token,
		ClusterID: disk.clusterID,
		Replaced:  disk.member && disk.keyring.Replaced(),
		Receive:   c.Join.Receive,
		Patience:  settings.RegistrationTimeout(c.Values),
		Network:   c.Network,
		Now:       c.Now,
		Logger:    c.Logger,
	}
	if disk.member {
		if rebuiltAt := n.Successors(ctx, disk.keyring, disk.hasMetadata); rebuiltAt != nil {
			n.Addresses = rebuiltAt
			n.Replaced = false
		} else if !n.Replaced {
			return nil
		}
	}
	if disk.member || disk.corruptKeys || disk.hasMetadata {
		n.Stale = logdirs.MetadataFolder(c.Values)
	}

	if err := c.setEndpoint(&n, listeners); err != nil {
		return err
	}
	return c.joinOrBootstrap(ctx, n, disk)
}

func (c Config) readDiskState() (diskState, error) {
	keyring, err := c.openKeyring()
	corrupt := errors.Is(err, join.ErrDamaged)
	if err != nil && !corrupt {
		return diskState{}, err
	}

	disk := diskState{
		keyring:     keyring,
		corruptKeys: corrupt,
		member:      !corrupt && keyring.Joined(),
		hasMetadata: c.hasMetadata(),
	}
	disk.clusterID, disk.nodeID = c.logOwner()
	if disk.member {
		disk.nodeID, _, _ = c.keyDir().NodeID()
	}
	return disk, nil
}

// setEndpoint sets n.Self and n.Listen from the inter-broker listener. It binds the port briefly, so that a port
// conflict is detected before the cluster changes.
func (c Config) setEndpoint(n *join.Newcomer, listeners config.Listeners) error {
	i := slices.IndexFunc(listeners.Bound, func(l config.Listener) bool { return l.Name == listeners.InterBroker })
	interBroker := listeners.Bound[i]
	probe, err := server.Bind(c.Network, interBroker)
	if err != nil {
		return err
	}
	probe.Close()
	interBroker.Port = probe.Port

	n.Self = c.describeSelf(listeners, probe)
	n.Listen = func() ([]net.Listener, error) {
		l, err := server.Bind(c.Network, interBroker)
		if err != nil {
			return nil, err
		}
		return l.Sockets, nil
	}
	return nil
}

// joinOrBootstrap requests admission from the other nodes in n.Addresses. It returns nil without joining if this node
// is to bootstrap the cluster.
func (c Config) joinOrBootstrap(ctx context.Context, n join.Newcomer, disk diskState) error {
	ownAddress := peer.Address(n.Self.Host, n.Self.Port)
	isOwn := func(address string) bool { return strings.EqualFold(address, ownAddress) }
	firstAddress := n.Addresses[0]
	n.Addresses = slices.DeleteFunc(slices.Clone(n.Addresses), isOwn)

	n.MayBegin = c.Join.Shared && isOwn(firstAddress) && !disk.member && !disk.corruptKeys
	if n.MayBegin && startsWithoutJoining(ctx, n, disk) {
		return nil
	}

	wasInCluster, _ := c.WasInCluster() // without evidence, a node with metadata is rejected
	ranStandalone := disk.hasMetadata && !disk.member && (disk.clusterID == "" || !wasInCluster)
	if ranStandalone {
		return fmt.Errorf("--join: %s contains the data of a standalone broker, "+
			"which cannot be merged into a cluster: choose another directory with --log-dirs; "+
			"if this is a member's disk from before the first join and the cluster works without it, "+
			"run `blumfeld reset-metadata --replace --forked` with the same flags", c.Values.MetadataDir())
	}
	if len(n.Addresses) == 0 {
		return fmt.Errorf("--join %s is this node's own address: specify another broker in the cluster", ownAddress)
	}

	if disk.nodeID >= 0 {
		if err := c.checkNodeID(disk.nodeID); err != nil {
			return err
		}
		n.Self.NodeID = disk.nodeID
		n.MayBegin = false
	} else if !c.Join.OwnID {
		n.Self.NodeID = -1 // the cluster assigns one
	}

	err := n.Enter(ctx)
	if err == nil || errors.Is(err, join.ErrNoCluster) {
		return nil
	}
	_, unreachable := errors.AsType[*net.OpError](err)
	if unreachable && c.Join.Shared && !isOwn(firstAddress) {
		return fmt.Errorf("cannot join: %w; the node that advertises %s bootstraps the cluster", err, firstAddress)
	}
	return fmt.Errorf("cannot join: %w", err)
}

// startsWithoutJoining reports whether the bootstrap node can skip the attempt to join.
func startsWithoutJoining(ctx context.Context, n join.Newcomer, disk diskState) bool {
	if len(n.Addresses) == 0 {
		return true
	}
	if !disk.hasMetadata {
		return false
	}
	// The node has run before. It must rejoin only if it has lost the CA key and its cluster is running.
	return disk.keyring.Signs() || !n.ClusterRuns(ctx)
}

// ClusterOptions opens the keyring and returns the cluster options for a node without a configured list of controllers.
// fail stops the node. The metadata store must not be open yet.
func (c Config) ClusterOptions(
	configured config.Listeners, bound []*server.Listener, fail func(error),
) (cluster.JoinOptions, error) {
	i := slices.IndexFunc(bound, func(l *server.Listener) bool { return l.Name == configured.InterBroker })
	o := cluster.JoinOptions{
		Listener:  bound[i],
		Self:      c.describeSelf(configured, bound[i]),
		Addresses: c.Join.Addresses,
		Gift:      c.Join.Gift,
		Fail:      fail,
	}
	if c.Join.Shared {
		secret, err := c.Join.Token()
		if err != nil {
			return o, err
		}
		o.Secret = secret
	}

	keyring, err := c.openKeyring()
	if err != nil {
		return o, err
	}
	o.Keyring = keyring
	o.Infant, o.Called = c.guardNewNode(keyring, fail)
	return o, nil
}
