package repair

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"blumfeld/broker/internal/rollback"
	"blumfeld/broker/settings"
)

// otherBrokers returns the other brokers of the cluster, as far as this node and its backup know them.
func (n *stopped) otherBrokers() []int32 {
	brokers := make(map[int32]bool)
	for _, id := range slices.Concat(n.Members, n.controller.Image().AwaitedBrokers()) {
		brokers[id] = true
	}
	for _, v := range n.Values.Voters() { // one that is only a controller says so at its start
		brokers[v.NodeID] = true
	}
	for t := range n.controller.Image().Topics() {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				brokers[id] = true
			}
		}
	}
	delete(brokers, settings.NodeID(n.Values))
	return slices.Sorted(maps.Keys(brokers))
}

// await makes rebuilt metadata wait for the logs of all brokers.
func (n *stopped) await(ctx context.Context, others []int32, out io.Writer) error {
	all := others
	if n.Values.HasRole("broker") { // otherwise the others could elect before this one has registered
		all = append([]int32{settings.NodeID(n.Values)}, others...)
	}
	if err := rollback.Await(ctx, n.controller, n.store, all, n.Now()); err != nil {
		return err
	}
	fmt.Fprintf(out, "brokers %v may have newer records, so all partitions remain leaderless until they return; "+
		"if one is permanently lost, remove it with `blumfeld cluster unregister ID`\n", others)
	if len(n.Values.Voters()) > 1 || len(n.Values.UnnamedControllers()) > 1 {
		fmt.Fprintln(out, "run `blumfeld reset-metadata --replace` on every other controller, then start all nodes")
	}
	return n.dirs.Claim(ctx, n.controller)
}
