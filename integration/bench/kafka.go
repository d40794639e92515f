package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"blumfeld/integration/process"
)

// newKafka prepares Apache Kafka. Its first start formats the storage.
func newKafka(ctx context.Context, work, launcher string) (*broker, error) {
	return newKafkaRelease(ctx, work, launcher, "")
}

// newKafkaRelease is like newKafka for a release such as 3.9. An empty release selects the newest.
func newKafkaRelease(ctx context.Context, work, launcher, release string) (*broker, error) {
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	n := kafkaNode{launcher: launcher, release: release, state: filepath.Join(work, "kafka"), port: port, properties: []string{deletionDelay}}
	if _, err := n.command(ctx, "install"); err != nil {
		return nil, err
	}
	return n.broker(), nil
}

// kafkaNode is an Apache Kafka that the launcher (compat/kafka/kafka) starts.
type kafkaNode struct {
	launcher   string
	release    string // empty for the newest
	state      string // directory with the data of all nodes
	port       int
	cluster    string // ports of all nodes of its cluster, or empty
	properties []string
}

func (n kafkaNode) at() string { return strconv.Itoa(n.port) }

// command runs a command of the launcher and returns its output.
func (n kafkaNode) command(ctx context.Context, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, n.launcher, args...)
	cmd.Env = append(cmd.Environ(), "KAFKA_STATE="+n.state, "KAFKA_CLUSTER="+n.cluster, "KAFKA_RELEASE="+n.release)
	cmd.WaitDelay = 5 * time.Second // the started broker may keep the output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", n.launcher, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (n kafkaNode) broker() *broker {
	b := &broker{name: apacheKafka, addr: "127.0.0.1:" + n.at(), dir: n.state}
	b.start = func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		b.began = time.Now()
		received := make(chan error, 1)
		go func() { received <- process.Await(ctx, b.addr) }()
		_, startErr := n.command(ctx, append([]string{"start", n.at()}, n.properties...)...)
		if startErr != nil {
			cancel()
		}
		if err := errors.Join(startErr, <-received); err != nil {
			return err
		}
		pid, err := n.command(ctx, "pid", n.at())
		if err != nil {
			return err
		}
		b.pid, err = strconv.Atoi(pid)
		return err
	}
	call := func(ctx context.Context, command string) error {
		_, err := n.command(ctx, command, n.at())
		return err
	}
	b.stop = func(ctx context.Context) error {
		// The launcher alone would kill a broker that needs more than half a minute.
		if pid, err := n.command(ctx, "pid", n.at()); err == nil && pid == strconv.Itoa(b.pid) && process.Signal(b.pid, syscall.SIGTERM) == nil {
			for u, err := b.usage(); err == nil && u.RSS > 0; u, err = b.usage() {
				if err := sleep(ctx, 10*time.Millisecond); err != nil {
					return err
				}
			}
		}
		return call(ctx, "stop")
	}
	b.kill = func(ctx context.Context) error { return call(ctx, "kill") }
	return b
}
