// Package repair implements the commands that operate on a node's files: import, backup, restore, recover,
// recover-quorum and accept-loss. It also owns the socket that serves online backups. It does not depend on listeners,
// clients or other nodes.
package repair

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"blumfeld/broker/logdirs"
	"blumfeld/broker/network"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/controller/store"
	"blumfeld/internal/bucket"
	"blumfeld/logstore"
)

// Options describe the node on which a command works.
type Options struct {
	logdirs.Options
	Network   network.Network
	OpenStore func(ctx context.Context, dir string, nodeID int32, logger *slog.Logger) (store.Store, error)
	Files     Files
	Members   []int32 // of the joined cluster, as far as this node knows them

	Bucket       bucket.Store // nil without tiered storage
	HasServed    bool         // a broker has run on the log directories
	WasInCluster bool         // the log directories have served in a cluster with other nodes
}

// stopped has the files of a stopped node. Each command opens what it needs.
type stopped struct {
	Options
	dirs       *logdirs.Dirs
	store      store.Store
	controller *controller.Controller
}

func newStopped(o Options) *stopped { return &stopped{Options: o, dirs: logdirs.New(o.Options)} }

func (n *stopped) openStore(ctx context.Context) error {
	if !n.Values.HasRole("controller") {
		return errors.New("metadata: this node is only a broker; the metadata is stored on the controllers")
	}
	s, err := n.OpenStore(ctx, logdirs.MetadataFolder(n.Values), settings.NodeID(n.Values), n.Logger)
	if err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	n.store = s
	return nil
}

// startController starts the controller. If the metadata is new, the cluster gets the id clusterID.
func (n *stopped) startController(ctx context.Context, clusterID string) (err error) {
	n.controller, err = settings.StartController(ctx, n.store, n.Values, clusterID, nil, n.Logger)
	return err
}

// close adds the errors of closing the files to *err.
func (n *stopped) close(err *error) {
	if n.controller != nil {
		n.controller.Close()
	}
	*err = errors.Join(*err, n.dirs.Close())
	if n.store != nil {
		*err = errors.Join(*err, n.store.Close())
	}
}

// checkOnline must follow any listing of logs before a log is treated as missing. A listing that fails returns nothing
// and takes its directory offline.
func (n *stopped) checkOnline() error {
	for _, dir := range n.dirs.All {
		if err := dir.Offline(); err != nil {
			return fmt.Errorf("log directory %s: %w", dir.Path(), err)
		}
	}
	return nil
}

// openLog opens a log with the broker's default settings. The settings hardly matter, because the callers write no
// records. All records of the log are committed, because the partition has no other replica.
func (n *stopped) openLog(dir *logstore.Dir, found logstore.FoundLog) (*logstore.Log, error) {
	log, err := dir.Open(found.Topic, found.Partition, found.TopicID, settings.Log(n.Values.Topic(nil)))
	if err != nil {
		return nil, err
	}
	log.SetHighWatermark(log.Offsets().LogEnd)
	return log, nil
}

// firstEpoch returns the next leader epoch after the latest epoch in the log.
func firstEpoch(log *logstore.Log) int32 {
	if latest, ok := log.LatestEpoch(); ok {
		return latest + 1
	}
	return 0
}
