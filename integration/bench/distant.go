package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"blumfeld/integration/process"
)

// roundTrip is the distance between the brokers of a distant cluster. Clients and controllers have none.
const roundTrip = 20 * time.Millisecond

func distantRow() row {
	return row{set: "distant", cluster: true, distant: true, fills: true,
		name: "20 ms round trip between brokers: franz-go with its defaults produces, one partition, 3 replicas",
		run: func(ctx context.Context, l load, b *broker) ([]measured, error) {
			return produceToPartitions(ctx, l, b, 1)
		},
	}
}

// distantNode has the ports of a broker that other brokers reach only through a relay.
type distantNode struct{ clients, brokers, relay int }

func loopback(port int) string { return hostPort("127.0.0.1", int32(port)) }

func distantNodes() (nodes [clusterSize]distantNode, err error) {
	for i := range nodes {
		for _, port := range []*int{&nodes[i].clients, &nodes[i].brokers, &nodes[i].relay} {
			if *port, err = process.FreePort(); err != nil {
				return nodes, err
			}
		}
	}
	return nodes, nil
}

// controller returns the address that Kafka's launcher expects.
func (n distantNode) controller() string { return loopback(n.clients + 1000) }

func (n distantNode) properties() []string {
	return slices.Concat(clusterSettings, []string{
		fmt.Sprintf("listeners=PLAINTEXT://%s,BROKERS://%s,CONTROLLER://%s", loopback(n.clients), loopback(n.brokers), n.controller()),
		fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,BROKERS://%s", loopback(n.clients), loopback(n.relay)),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=BROKERS",
	})
}

func distantBlumfeld(binary, work string, args ...string) (*broker, error) {
	nodes, err := distantNodes()
	if err != nil {
		return nil, err
	}
	var options []process.Options
	var controllers []string
	for i, n := range nodes {
		dir := filepath.Join(work, "blumfeld-distant", fmt.Sprint(i+1))
		options = append(options, process.Options{Binary: binary, Dir: dir, Port: n.clients, Args: process.Overrides(n.properties()...)})
		controllers = append(controllers, n.controller())
	}
	options[0].Args = append(options[0].Args, args...)
	var brokers []*broker
	for i, o := range process.WithVoters(options, controllers) {
		brokers = append(brokers, nodes[i].withRelay(blumfeldNode(o)))
	}
	return clusterOf(brokers), nil
}

func distantKafka(ctx context.Context, work, launcher string) ([]*broker, error) {
	nodes, err := distantNodes()
	if err != nil {
		return nil, err
	}
	k := kafkaNode{launcher: launcher, state: filepath.Join(work, "kafka-distant")}
	if _, err := k.command(ctx, "install"); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		k.cluster = strings.TrimSpace(fmt.Sprint(k.cluster, " ", n.clients))
	}
	var brokers []*broker
	for _, n := range nodes {
		k.port, k.properties = n.clients, n.properties()
		brokers = append(brokers, n.withRelay(k.broker()))
	}
	c := clusterOf(brokers)
	return []*broker{c}, c.reset(ctx)
}

// withRelay lets the node's relay run as long as its broker.
func (n distantNode) withRelay(b *broker) *broker {
	start, stop, kill, closeRelay := b.start, b.stop, b.kill, func() {}
	b.start = func(ctx context.Context) error {
		closeRelay()
		l, err := net.Listen("tcp", loopback(n.relay))
		if err != nil {
			return err
		}
		closeRelay = relay(l, loopback(n.brokers))
		return start(ctx)
	}
	b.stop = func(ctx context.Context) error { defer closeRelay(); return stop(ctx) }
	b.kill = func(ctx context.Context) error { defer closeRelay(); return kill(ctx) }
	return b
}

// relay forwards connections to an address. The requests take the whole round trip, because they are small. So the records need no copy
// in this process. Unlike a real distance, a relay sets no limit by the size of TCP's window.
func relay(l net.Listener, addr string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for from, err := l.Accept(); err == nil; from, err = l.Accept() {
			to, err := net.Dial("tcp", addr)
			if err != nil {
				from.Close()
				continue
			}
			ctx, end := context.WithCancel(ctx)
			running.Go(func() { <-ctx.Done(); from.Close(); to.Close() })
			running.Go(func() { defer end(); _, _ = io.Copy(from, to) })
			running.Go(func() { defer end(); delay(ctx, to, from) })
		}
	})
	return func() { l.Close(); cancel(); running.Wait() }
}

// delay copies each byte one round trip after its arrival.
func delay(ctx context.Context, to, from net.Conn) {
	type piece struct {
		bytes []byte
		due   time.Time
	}
	travelling := make(chan piece, 256)
	go func() {
		defer close(travelling)
		buf := make([]byte, 64<<10)
		for n, err := from.Read(buf); err == nil; n, err = from.Read(buf) {
			travelling <- piece{slices.Clone(buf[:n]), time.Now().Add(roundTrip)}
		}
	}()
	for p := range travelling {
		if sleep(ctx, time.Until(p.due)) == nil {
			_, _ = to.Write(p.bytes) // the other direction notices a failure
		}
	}
}
