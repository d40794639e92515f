package broker

import (
	"context"
	"fmt"
	"io"

	"blumfeld/broker/join"
	"blumfeld/broker/logdirs"
	"blumfeld/broker/repair"
)

// ranApart reports whether a stopped node is known to have been its own majority beside its cluster.
func (c Config) ranApart(k *join.Keyring) bool {
	dir := logdirs.MetadataFolder(c.Values)
	if marked := c.MetadataFiles.RanApart; marked != nil && marked(dir) {
		return true
	}
	// A node hears nobody if it has removed the others, or is from before the first join. Then the user names the cluster.
	n := join.Newcomer{Addresses: c.Join.Addresses, Network: c.Network, Now: c.Now}
	n.ClusterID, _ = ownerOfLogs(c)
	if k.Joined() {
		return k.CheckHistory() != nil || n.RunsWithout(context.Background(), k)
	}
	return !c.wasInCluster() && n.ClusterRuns(context.Background())
}

func (c Config) resetForked(k *join.Keyring, out io.Writer) error {
	if err := repair.ResetForked(c.repairOptions(), out); err != nil {
		return err
	}
	if c.Values.ListsControllers() || k.Joined() && !k.OnlyVoter() {
		fmt.Fprintln(out, "start this node: it copies the metadata and its replicas from the others")
		return c.folder().UnmarkRecovered()
	}
	fmt.Fprintln(out, "start this node with --join and a new token: it keeps its id, and copies its replicas from the others")
	return c.folder().Leave()
}
