package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/internal/lib/backoff"
)

const java, librdkafka, franz = "java", "librdkafka", "franz-go"

func libraries() []string { return []string{java, librdkafka, franz} }

// app is an order for compat/doctor/host, which describes it.
type app struct {
	ID          int               `json:"id"`
	Settings    map[string]string `json:"settings"`
	Topic       string            `json:"topic"`
	PauseMs     int               `json:"pauseMs"`
	NeverCommit bool              `json:"neverCommit"`
	Keys        []string          `json:"keys"`
	Bytes       int               `json:"bytes"`
	Renew       bool              `json:"renew"`
}

// apps runs applications. Those of franz-go are in this process.
type apps struct {
	addr    string
	hosts   []*exec.Cmd
	orders  map[string]*json.Encoder
	stops   map[string]func() // by client id
	running sync.WaitGroup
}

func startApps(addr string) (*apps, error) {
	a := &apps{addr: addr, orders: make(map[string]*json.Encoder), stops: make(map[string]func())}
	for _, library := range []string{java, librdkafka} {
		cmd := exec.Command("compat/doctor/host", library)
		cmd.Stderr = os.Stderr
		in, errIn := cmd.StdinPipe()
		out, errOut := cmd.StdoutPipe()
		if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
			a.close()
			return nil, err
		}
		a.hosts, a.orders[library] = append(a.hosts, cmd), json.NewEncoder(in)
		a.running.Go(func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				if strings.Contains(lines.Text(), " error ") {
					os.Stderr.WriteString(library + ": " + lines.Text() + "\n")
				}
			}
		})
	}
	return a, nil
}

// start starts the client `library-role` on the topic `library`. A consumer's group has its name.
func (a *apps) start(library, role string, consumes bool, order app) error {
	name := library + "-" + role
	settings := map[string]string{"bootstrap.servers": a.addr, "client.id": name}
	if maps.Copy(settings, order.Settings); consumes {
		settings["group.id"], settings["auto.offset.reset"], settings["enable.auto.commit"] = name, "earliest", "false"
	}
	order.ID, order.Settings, order.Topic, order.Keys, order.Bytes = len(a.stops), settings, library, []string{"key"}, 1000
	if library != franz {
		a.stops[name] = func() { a.orders[library].Encode(order) } // a host that has ended has no client to stop
		return a.orders[library].Encode(order)
	}
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(a.addr, ",")...), kgo.ClientID(name), kgo.ProducerBatchCompression(kgo.NoCompression())}
	if consumes {
		options = append(options, kgo.ConsumerGroup(name), kgo.ConsumeTopics(library))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	a.stops[name] = stop
	a.running.Go(func() {
		defer client.Close()
		for backoff.Sleep(ctx, time.Duration(order.PauseMs)*time.Millisecond) && ctx.Err() == nil {
			if consumes {
				client.PollFetches(ctx)
			} else {
				client.ProduceSync(ctx, &kgo.Record{Topic: library, Value: make([]byte, order.Bytes)})
			}
		}
	})
	return nil
}

func (a *apps) close() {
	for _, name := range slices.Sorted(maps.Keys(a.stops)) {
		a.stops[name]()
	}
	for _, host := range a.hosts {
		host.Process.Kill()
	}
	a.running.Wait()
	for _, host := range a.hosts {
		host.Wait()
	}
}
