package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"

	"blumfeld/integration/process"
)

// clusterSize is the number of brokers in each cluster. Each broker is also a controller.
const clusterSize = 3

// clusterSettings are the settings of both clusters. The other settings are the defaults.
var clusterSettings = append([]string{"default.replication.factor=3", "min.insync.replicas=2"}, loadSettings...)

// blumfeldCluster returns a cluster that does not run yet. Only the first node gets the arguments `args`.
func blumfeldCluster(binary, work string, args ...string) (*broker, error) {
	options, err := process.Cluster(binary, filepath.Join(work, "blumfeld-cluster"), clusterSize, process.Overrides(clusterSettings...)...)
	if err != nil {
		return nil, err
	}
	options[0].Args = append(options[0].Args, args...)
	var nodes []*broker
	for _, o := range options {
		nodes = append(nodes, blumfeldNode(o))
	}
	return clusterOf(nodes), nil
}

func kafkaCluster(ctx context.Context, work, launcher string) (*broker, error) {
	var ports []string
	nodes := make([]kafkaNode, clusterSize)
	for i := range nodes {
		port, err := process.FreePort()
		if err != nil {
			return nil, err
		}
		nodes[i] = kafkaNode{launcher: launcher, state: filepath.Join(work, "kafka-cluster"), port: port, properties: clusterSettings}
		ports = append(ports, nodes[i].at())
	}
	if _, err := nodes[0].command(ctx, "install"); err != nil {
		return nil, err
	}
	var brokers []*broker
	for _, n := range nodes {
		n.cluster = strings.Join(ports, " ")
		brokers = append(brokers, n.broker())
	}
	return clusterOf(brokers), nil
}

// clusterOf returns a broker that stands for a whole cluster. It has the address of the first node.
func clusterOf(nodes []*broker) *broker {
	// each calls `do` for all nodes at the same time.
	each := func(do func(*broker) error) error {
		errs := make([]error, len(nodes))
		var running sync.WaitGroup
		for i, n := range nodes {
			running.Go(func() { errs[i] = do(n) })
		}
		running.Wait()
		return errors.Join(errs...)
	}
	return &broker{name: nodes[0].name, addr: nodes[0].addr, dir: nodes[0].dir, nodes: nodes,
		start: func(ctx context.Context) error { return each(func(n *broker) error { return n.start(ctx) }) },
		stop:  func(ctx context.Context) error { return each(func(n *broker) error { return n.stop(ctx) }) },
		kill:  func(ctx context.Context) error { return each(func(n *broker) error { return n.kill(ctx) }) },
	}
}

// addrs returns the addresses of all nodes of a cluster.
func (b *broker) addrs() (list []string) {
	for _, n := range b.nodes {
		list = append(list, n.addr)
	}
	return list
}
