package etcd

import (
	"context"
	"log/slog"
	"net"
	"sync"
)

// LedClusters asks the voters at some addresses, and returns the cluster id of each other one that has a leader. An id can be "".
func LedClusters(ctx context.Context, nodeID int32, servers []string, dial func(context.Context, string) (net.Conn, error)) (ids []string) {
	p := newPeers(&Options{NodeID: nodeID, Dial: dial, Logger: slog.New(slog.DiscardHandler)}, new(identity))
	defer p.close()
	answers, errs := make([]answer, len(servers)), make([]error, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { errs[i] = p.call(ctx, joinTimeout, peerURL(server)+idPath, nil, &answers[i]) })
	}
	asking.Wait()
	for i, a := range answers {
		if errs[i] == nil && a.HasLeader && a.NodeID != nodeID {
			ids = append(ids, a.ClusterID)
		}
	}
	return ids
}
