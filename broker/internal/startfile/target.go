package startfile

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/broker/peer"
	"blumfeld/internal/clusterfile"
	"blumfeld/internal/clusterfile/reconcile"
)

// ownAddress stands for this broker. It is never resolved.
const ownAddress = "self.invalid:9092"

// Target is the cluster as one of its brokers reaches it, with that broker's own permissions.
type Target struct {
	DialSelf func() (net.Conn, error)
	Peers    peer.Nodes
	Registry http.RoundTripper
	// Standalone is true if the broker is a single node that expects no others. Its topics then get one replica,
	// whatever the file specifies.
	Standalone bool
	// Restarted raises the log level of changes, because they may undo a deliberate deletion.
	Restarted bool
	Logger    *slog.Logger
}

// CreateMissing makes one attempt to create what file declares and the cluster lacks.
func (t Target) CreateMissing(ctx context.Context, file *clusterfile.File) error {
	kafka, err := kgo.NewClient(
		kgo.SeedBrokers(ownAddress),
		kgo.Dialer(t.dial),
		kgo.ClientID(fmt.Sprintf("broker-%d-init", t.Peers.NodeID)),
		kgo.SoftwareNameAndVersion("blumfeld", "unknown"), // as between brokers, which fault rules do not affect
		kgo.DisableClientMetrics(),
	)
	if err != nil {
		return err
	}
	defer kafka.Close()
	registry, err := sr.NewClient(sr.URLs("http://"+ownAddress), sr.HTTPClient(&http.Client{Transport: t.Registry}))
	if err != nil {
		return err
	}

	cluster := reconcile.Cluster{Kafka: kafka, Registry: registry, StrictReplicas: !t.Standalone}
	result, err := reconcile.CreateMissing(ctx, cluster, file)
	if err != nil {
		return err
	}
	for _, warning := range result.Warnings {
		t.Logger.Warn("--init: " + warning)
	}
	level := slog.LevelInfo
	if t.Restarted {
		level = slog.LevelWarn
	}
	for _, change := range result.Changes {
		t.Logger.Log(ctx, level, "--init: "+change.String())
	}
	return nil
}

// dial uses the network only for other brokers. Behind a port mapping, a broker cannot reach its own advertised
// address.
func (t Target) dial(ctx context.Context, _, address string) (net.Conn, error) {
	if t.advertises(t.Peers.NodeID, address) {
		return t.DialSelf()
	}
	for _, other := range t.Peers.Image().Brokers() {
		if t.advertises(other.ID, address) {
			return t.Peers.Dial(ctx, address)
		}
	}
	return t.DialSelf() // the seed address, or that of a single node without an advertised host
}

func (t Target) advertises(broker int32, address string) bool {
	advertised, err := t.Peers.BrokerAddress(broker)
	return err == nil && advertised == address
}
