package broker

import (
	"context"
	"errors"
	"strings"
	"sync"

	"blumfeld/compat/kafka"
	"blumfeld/integration/process"
)

// clusterSize is the number of brokers in a cluster. Three is the smallest number with which a cluster survives the
// loss of one broker.
const clusterSize = 3

// cluster implements the interface Broker with several brokers. Its address is a list of the addresses of all these
// brokers.
type cluster struct {
	members []Broker
	down    []Broker // the members that do not run; the next call of Start starts them
	kills   int
}

// BlumfeldCluster returns three brokers that form one cluster. New topics have three replicas. The first call of Kill
// ends broker 1, the second call ends broker 2, and so on. Start starts the killed brokers again. The parameters are
// the same as for the function Blumfeld.
func BlumfeldCluster(binary, dir string, properties ...string) (Broker, error) {
	options, err := process.Cluster(binary, dir, clusterSize, process.Overrides(append(replicated(), properties...)...)...)
	if err != nil {
		return nil, err
	}
	var members []Broker
	nodes := process.NewNodes(options...)
	for i := range options {
		members = append(members, blumfeld{nodes, i})
	}
	return &cluster{members: members, down: members}, nil
}

// KafkaCluster does the same as BlumfeldCluster, with Apache Kafka.
func KafkaCluster(dir string, properties ...string) (Broker, error) {
	var ports []int
	for range clusterSize {
		port, err := KafkaPort()
		if err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	var members []Broker
	for _, port := range ports {
		members = append(members, &apacheKafka{kafka.Node{Port: port, State: dir, Cluster: ports}, append(replicated(), properties...)})
	}
	return &cluster{members: members, down: members}, nil
}

// replicated returns the properties that give new topics three replicas. The coordinators' internal topics need no property,
// because they have three replicas by default.
func replicated() []string {
	return []string{"default.replication.factor=3", "min.insync.replicas=2"}
}

func (c *cluster) Addr() string {
	var all []string
	for _, b := range c.members {
		all = append(all, b.Addr())
	}
	return strings.Join(all, ",")
}

func (c *cluster) Start(ctx context.Context) error {
	starting := c.down
	c.down = nil
	return each(starting, func(b Broker) error { return b.Start(ctx) })
}

func (c *cluster) Kill(ctx context.Context) error {
	b := c.members[c.kills%len(c.members)]
	c.kills++
	c.down = append(c.down, b)
	return b.Kill(ctx)
}

func (c *cluster) Stop() error { return each(c.members, Broker.Stop) }

// each calls the function `do` for all brokers at the same time.
func each(brokers []Broker, do func(Broker) error) error {
	errs := make([]error, len(brokers))
	var all sync.WaitGroup
	for i, b := range brokers {
		all.Go(func() { errs[i] = do(b) })
	}
	all.Wait()
	return errors.Join(errs...)
}
