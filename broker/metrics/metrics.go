// Package metrics provides a node's Prometheus metrics and owns their names and definitions. Other components keep only
// plain counters, which are read at scrape time. The package does not contain the HTTP endpoint.
package metrics

import (
	"context"
	"crypto/x509"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"blumfeld/broker/door"
	"blumfeld/broker/peer"
	"blumfeld/broker/replica"
	"blumfeld/broker/server"
	"blumfeld/broker/share/leader"
	"blumfeld/broker/share/router"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/txn"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/mirror"
	"blumfeld/internal/status"
	"blumfeld/internal/tier/reader"
	"blumfeld/internal/tier/uploader"
	"blumfeld/logstore"
)

// Collector reads the metrics of a node. Each call of Collect computes all values again. They come from memory, except
// the free space of the disks, the progress of the voters, and the parts of a group's lag that other brokers have.
type Collector struct {
	NodeID     int32
	Server     *server.Server
	Controller *controller.Controller
	Doors      door.Doors
	AddedDoors func() door.Doors // of listeners that were opened after the start; it can be nil
	// NoRoom returns how many brokers lack the room for a balance or a drain. Only the active controller knows them. It
	// can be nil.
	NoRoom func() int64
	// Expiries returns when the certificates of the node expire, by the name of their listener.
	Expiries func() map[string]time.Time
	// NodeCertificate returns the certificate with which the node proves that it is a member of a joined cluster, or
	// nil.
	NodeCertificate func() *x509.Certificate
	*Broker         // nil if the node is only a controller
}

// Broker has the parts that only a broker has.
type Broker struct {
	Set         *replica.Set
	Dirs        []*logstore.Dir
	Groups      *group.Coordinator
	Txns        *txn.Coordinator
	Shares      *leader.Leader
	ShareStates *router.Router
	Others      *peer.Brokers
	Keeper      *uploader.Uploader
	Reader      *reader.Reader
	Facts       func(sees func(topic string) bool) status.Facts // what the broker knows without a request
	Mirrors     func(sees func(topic string) bool) []mirror.Condition
	Pushed      func() []clientmetrics.Client

	HasTier       bool
	EachPartition bool // false leaves out the series with the label `partition`
	MaxGroups     int  // that get series of their own
}

// patience is how long a scrape waits for other nodes. It then leaves out what they know.
const patience = time.Second

// Describe implements prometheus.Collector. It describes nothing, because some metrics exist for each topic, and topics
// can be created while the broker runs.
func (Collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m Collector) Collect(out chan<- prometheus.Metric) {
	s, list := m.snapshot(), nodeFamilies()
	if m.Broker != nil {
		list = append(list, brokerFamilies()...)
	}
	for _, f := range list {
		if !slices.Contains(f.labels, "partition") || m.EachPartition {
			f.read(s, series{to: out, desc: prometheus.NewDesc(prefix+f.name, f.help, f.labels, nil), kind: f.kind})
		}
	}
}

// Late is the Collector of a node that answers HTTP before its parts exist. It has no metrics until Store.
type Late struct{ atomic.Pointer[Collector] }

// Describe implements prometheus.Collector.
func (*Late) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (l *Late) Collect(out chan<- prometheus.Metric) {
	if m := l.Load(); m != nil {
		m.Collect(out)
	}
}

// snapshot has what several metrics of one scrape share.
type snapshot struct {
	Collector
	traffic server.Traffic
	image   *metadata.Image
	active  int32             // the active controller
	quorum  controller.Quorum // only on the active controller
	replicas
	groups
	queues  queues
	open    txn.Open
	tiered  map[string]tieredTopic
	mirrors []mirror.Condition
	pushed  []clientmetrics.Client
}

func (m Collector) snapshot() *snapshot {
	s := &snapshot{Collector: m, traffic: m.Server.Traffic(), image: m.Controller.Image(), active: m.Controller.Leader()}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var asking sync.WaitGroup
	defer asking.Wait()
	if s.active == m.NodeID {
		asking.Go(func() { s.quorum = m.Controller.Quorum(ctx) })
	}
	if m.Broker != nil {
		s.groups = m.readGroups(ctx, s.image)
		s.replicas, s.open, s.tiered = m.readReplicas(), m.Txns.Open(), m.readTier(s.image)
		s.queues = m.readQueues()
		if m.Pushed != nil {
			s.pushed = distinct(m.Pushed())
		}
		if m.Mirrors != nil {
			s.mirrors = m.Mirrors(func(string) bool { return true })
		}
	}
	return s
}
