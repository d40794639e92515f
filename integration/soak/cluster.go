package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/members"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

const (
	nodes      = 3
	survivor   = 0 // the index of the node that is never restarted
	survivorID = survivor + 1
)

// settings let all state that is meant to last for hours or days level off within a few minutes. They shorten times and segments, and
// lower no limit of a table: that would hide a leak.
func settings() []string {
	return append(members.BrokerSettings(false), strings.Fields(`
		group.min.session.timeout.ms=1000 min.insync.replicas=2 leader.imbalance.check.interval.seconds=1
		offsets.retention.minutes=1 offsets.retention.check.interval.ms=10000
		producer.id.expiration.ms=60000 producer.id.expiration.check.interval.ms=10000
		transactional.id.expiration.ms=60000 transaction.remove.expired.transaction.cleanup.interval.ms=10000
		transaction.abort.timed.out.transaction.cleanup.interval.ms=1000
		log.roll.ms=60000 log.retention.ms=240000 log.retention.check.interval.ms=5000 log.cleaner.delete.retention.ms=60000
		log.cleaner.max.compaction.lag.ms=120000
		offsets.topic.num.partitions=12 share.coordinator.state.topic.num.partitions=12
		share.coordinator.state.topic.segment.bytes=1048576 share.coordinator.state.topic.prune.interval.ms=30000
		blumfeld.tier.upload.ms=30000 remote.log.manager.task.interval.ms=5000`)...)
}

// cluster has the nodes, and the login of their admin.
type cluster struct {
	*process.Nodes
	dir   string
	debug string // where the survivor serves its profiles
	login []kgo.Opt
	admin *kadm.Client
	cl    *kgo.Client // of admin
}

func newCluster(binary, dir string) (*cluster, error) {
	bucket := filepath.Join(dir, "bucket")
	options, err := process.Joined(binary, dir, nodes, append(process.Overrides(settings()...), "--secure", "--tier", "file://"+bucket)...)
	if err != nil {
		return nil, err
	}
	port, err := process.FreePort()
	debug := process.Options{Port: port}.Addr()
	options[survivor].Args = append(options[survivor].Args, "--debug-address", debug)
	return &cluster{Nodes: process.NewNodes(options...), dir: dir, debug: debug}, errors.Join(err, os.Mkdir(bucket, 0o700))
}

// form starts the nodes, and logs in.
func (c *cluster) form(ctx context.Context) (err error) {
	if err := c.Form(ctx); err != nil {
		return err
	}
	if c.login, err = c.Options[survivor].AdminLogin(); err != nil {
		return err
	}
	if c.cl, err = c.client(); err != nil {
		return err
	}
	c.admin = kadm.NewClient(c.cl)
	return nil
}

// client returns a client of the admin. Unlike those of other tests it retries slowly, so that a dead node causes little work.
func (c *cluster) client(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(process.ClientOptions(c.Addrs()...), c.login, []kgo.Opt{
		kgo.MetadataMinAge(retryPause), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause })}, more)...)
}

// createTopic creates a topic with a replica on each node. Each configuration is key=value.
func (c *cluster) createTopic(ctx context.Context, name string, partitions int32, configs ...string) error {
	values := make(map[string]*string)
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		values[key] = &value
	}
	return retry(ctx, "create the topic "+name, func(ctx context.Context) error {
		_, err := c.admin.CreateTopic(ctx, partitions, nodes, values, name)
		return except(err, kerr.TopicAlreadyExists)
	})
}

// rollSharesBySize exempts the states of share groups from log.roll.ms. Their logs are pruned by the number of records, so a quiet one would
// collect a segment for each record.
func (c *cluster) rollSharesBySize(ctx context.Context) error {
	return retry(ctx, "configure the states of share groups", func(ctx context.Context) error {
		results, err := c.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "segment.ms", Value: new("604800000")}}, "__share_group_state")
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

// restart kills a node, and starts it again after a while.
func (c *cluster) restart(ctx context.Context, node int, down time.Duration) error {
	if err := errors.Join(c.running(), c.Kill(node)); err != nil {
		return err
	}
	if err := c.saveLog(node); err != nil {
		return err
	}
	backoff.Sleep(ctx, down)
	if err := c.Start(ctx, node); err != nil {
		return err
	}
	return c.AwaitReady(ctx, node)
}

// running returns an error if a node has ended by itself.
func (c *cluster) running() error {
	for i, b := range c.Processes {
		select {
		case <-b.Exited():
			return fmt.Errorf("node %d has ended by itself", i+1)
		default:
		}
	}
	return nil
}

func (c *cluster) saveLog(node int) error {
	b := c.Processes[node]
	if b == nil {
		return nil
	}
	return os.WriteFile(filepath.Join(c.dir, fmt.Sprintf("node-%d-pid-%d.log", node+1, b.PID())), []byte(b.Stderr()), 0o600)
}

func (c *cluster) close() error {
	if c.cl != nil {
		c.cl.Close()
	}
	err := c.Kill(c.All()...)
	for i := range nodes {
		err = errors.Join(err, c.saveLog(i))
	}
	return err
}

const retryPause = 200 * time.Millisecond

// retry repeats a step that a kill can disturb, for at most wait.Limit.
func retry(ctx context.Context, what string, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Limit)
	defer cancel()
	for {
		err := step(ctx)
		if err == nil {
			return nil
		}
		if !backoff.Sleep(ctx, retryPause) {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
}

// except drops the error which says that an earlier attempt has done the work.
func except(err, done error) error {
	if errors.Is(err, done) {
		return nil
	}
	return err
}
