package cli

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"blumfeld/broker"
	"blumfeld/broker/config"
	"blumfeld/controller/etcd"
	"blumfeld/controller/etcd/remote"
	"blumfeld/controller/store"
)

func openStore(ctx context.Context, dir string, nodeID int32, logger *slog.Logger) (store.Store, error) {
	return etcd.Open(ctx, etcd.Options{Dir: dir, NodeID: nodeID, Logger: logger})
}

// learnVoters asks the controllers at the addresses `servers` for their node ids. It returns the entries for
// controller.quorum.voters.
func learnVoters(ctx context.Context, servers []string, v broker.VoterOptions) (entries []string, err error) {
	voters, err := etcd.LearnVoters(ctx, etcd.LearnOptions{Dir: v.Dir, NodeID: v.NodeID, Servers: servers, ServePeers: v.Serve, Dial: v.Dial, Logger: v.Logger})
	for _, voter := range voters {
		entries = append(entries, voterEntry(voter))
	}
	return entries, err
}

// voterEntry returns a voter as an entry of controller.quorum.voters.
func voterEntry(v etcd.Voter) string {
	return fmt.Sprintf("%d@%s", v.NodeID, strings.TrimPrefix(v.PeerURL, "http://"))
}

// openVoter opens the metadata store of a node with the role controller in a cluster.
func openVoter(ctx context.Context, v broker.VoterOptions) (broker.Voter, error) {
	o := etcd.Options{
		Dir: v.Dir, NodeID: v.NodeID, ServePeers: v.Serve, Dial: v.Dial, ClusterID: v.ClusterID, Logger: v.Logger,
		Managed: v.Managed, VotersRevision: v.VotersRevision, Accept: v.Accept, Silence: v.ElectionTimeout, NoVote: v.NoVote,
		ServeClients: func(s etcd.Server) { v.ServeClients(s) },
	}
	for _, v := range v.Voters {
		o.Voters = append(o.Voters, etcd.Voter{NodeID: v.NodeID, PeerURL: "http://" + v.Address()})
	}
	o.Moved = func(list []etcd.Voter) {
		var voters []config.Voter
		for _, voter := range list {
			voters = append(voters, config.ParseVoter(voterEntry(voter)))
		}
		v.Moved(voters)
	}
	return etcd.Open(ctx, o)
}

// forceVoter makes a stopped voter the only one.
func forceVoter(ctx context.Context, f broker.ForceOptions) (kept string, err error) {
	return etcd.Force(ctx, etcd.ForceOptions{Dir: f.Dir, Logger: f.Logger, Rewrite: f.Rewrite, Confirm: func(s etcd.Survivor) (bool, error) {
		return f.Confirm(config.ParseVoter(voterEntry(s.Voter)), s.Term, s.Index)
	}})
}

// openRemote opens the metadata store of a node that is only a broker.
func openRemote(ctx context.Context, c broker.ClusterStoreOptions) (broker.ClusterStore, error) {
	o := remote.Options{NodeID: c.NodeID, Dial: c.Dial, Accept: c.Accept, Logger: c.Logger}
	for _, v := range c.Voters {
		o.Voters = append(o.Voters, v.Address())
	}
	return remote.Open(ctx, o)
}
