package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
)

// broker is a running broker.
type broker struct {
	addr  string
	end   func() error // stops the broker; nil if this program did not start it
	login bool         // the broker wants a login with PLAIN
}

// controllerPort is the difference between the controller's port and the broker's port.
// The script compat/kafka/kafka sets both ports.
const controllerPort = 1000

// settings returns the configuration that both brokers get.
func settings() []string {
	return []string{
		// By default, both brokers remove empty groups every 10 minutes. In a slow run, the two brokers could remove them
		// during different rows.
		"offsets.retention.check.interval.ms=86400000",
		// Blumfeld derives its default from the memory of the machine. With a fixed value, both brokers show the same value.
		"queued.max.request.bytes=1073741824",
		// By default, a group waits up to three seconds before it assigns partitions again. Hundreds of rows cause such an assignment, and each of
		// these rows would take seconds.
		"group.consumer.assignment.interval.ms=0",
		"group.share.assignment.interval.ms=0",
		"group.streams.assignment.interval.ms=0",
		"group.streams.initial.rebalance.delay.ms=0",
		// By default, the session of a member lasts 45 s or longer. Some rows wait until a session ends.
		"group.consumer.min.session.timeout.ms=1000",
		"group.consumer.min.heartbeat.interval.ms=500",
		"group.share.min.session.timeout.ms=1000",
		"group.share.min.heartbeat.interval.ms=500",
		"group.streams.min.session.timeout.ms=1000",
		"group.streams.min.heartbeat.interval.ms=500",
	}
}

// startKafka starts an empty Apache Kafka with the script compat/kafka/kafka. The
// script installs it if necessary. An empty release selects the newest.
func startKafka(ctx context.Context, work, release string, settings []string) (broker, error) {
	tool := filepath.Join("compat", "kafka", "kafka")
	if _, err := os.Stat(tool); err != nil {
		return broker{}, fmt.Errorf("run this command in the module's directory: %w", err)
	}
	var port int
	for {
		var err error
		if port, err = process.FreePort(); err != nil {
			return broker{}, err
		}
		if port+controllerPort > math.MaxUint16 {
			continue
		}
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+controllerPort)))
		if err == nil {
			l.Close()
			break
		}
	}
	kafka := func(args ...string) error {
		cmd := exec.CommandContext(ctx, tool, args...)
		// `clean` stops the broker. This must work even if ctx is cancelled, so this command gets no ctx.
		if args[0] == "clean" {
			cmd = exec.Command(tool, args...)
		}
		cmd.Env = append(os.Environ(), "KAFKA_STATE="+work, "KAFKA_RELEASE="+release)
		// Use a file, not a pipe. The broker inherits the script's output, and runs longer than the script. With a
		// pipe, Run would wait until the broker ends.
		log, err := os.OpenFile(filepath.Join(work, "kafka.log"), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
		if err != nil {
			return err
		}
		defer log.Close()
		cmd.Stdout, cmd.Stderr = log, log
		if err := cmd.Run(); err != nil {
			out, _ := os.ReadFile(log.Name())
			return fmt.Errorf("%s %s: %w\n%s", tool, args[0], err, out)
		}
		return nil
	}
	if err := kafka("install"); err != nil {
		return broker{}, err
	}
	number := strconv.Itoa(port)
	if err := kafka(append([]string{"start", number}, settings...)...); err != nil {
		return broker{}, errors.Join(err, kafka("clean", number))
	}
	return broker{addr: net.JoinHostPort("127.0.0.1", number), end: func() error { return kafka("clean", number) }}, nil
}

// startBlumfeld builds and starts the broker of this module.
func startBlumfeld(ctx context.Context, work string, settings []string) (broker, error) {
	binary, err := process.Build(ctx, work)
	if err != nil {
		return broker{}, err
	}
	port, err := process.FreePort()
	if err != nil {
		return broker{}, err
	}
	node := process.NewNodes(process.Options{Binary: binary, Dir: filepath.Join(work, "data"), Port: port, Args: process.Overrides(settings...)})
	if err := node.Start(ctx, 0); err != nil {
		return broker{}, err
	}
	return broker{addr: node.Addrs()[0], end: func() error { return node.Stop(0) }}, nil
}

// served returns the lowest and highest version of each API key that a broker
// advertises.
func served(addr string) (map[int16][2]int16, error) {
	c, err := dial(addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	req := kmsg.NewPtrApiVersionsRequest()
	if err := c.send(req); err != nil {
		return nil, err
	}
	fields, response, err := c.receive(newSymbols("", time.Now()), patience)
	if err != nil {
		return nil, err
	}
	if response == nil {
		return nil, fmt.Errorf("ApiVersions: %s", fields)
	}
	all := make(map[int16][2]int16)
	for _, k := range response.(*kmsg.ApiVersionsResponse).ApiKeys {
		all[k.ApiKey] = [2]int16{k.MinVersion, k.MaxVersion}
	}
	return all, nil
}
