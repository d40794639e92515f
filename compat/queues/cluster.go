package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/process"
)

const (
	brokers    = 3
	workerUser = "worker"
)

// cluster is three brokers with TLS, SCRAM and ACLs.
type cluster struct {
	*process.Nodes
	tls            *tls.Config
	adminLogin     []kgo.Opt
	workerPassword string
	cl             *kgo.Client // of the admin
	admin          *kadm.Client
}

func newCluster(binary, dir string) (*cluster, error) {
	args := append(process.Overrides(
		"min.insync.replicas=2", "offsets.topic.num.partitions=6", "share.coordinator.state.topic.num.partitions=6",
		"transaction.state.log.num.partitions=1", "group.share.max.record.lock.duration.ms="+millis(never),
		"group.share.min.heartbeat.interval.ms=1000", "group.share.heartbeat.interval.ms=1000",
	), "--secure")
	options, err := process.Joined(binary, dir, brokers, args...)
	return &cluster{Nodes: process.NewNodes(options...), workerPassword: rand.Text()}, err
}

// start forms the cluster and waits until it can lose a broker. The caller must call close, even after an error.
func (c *cluster) start(ctx context.Context) (err error) {
	if err := c.Form(ctx); err != nil {
		return err
	}
	if c.tls, _, err = c.Options[0].AdminSecrets(); err != nil {
		return err
	}
	if c.adminLogin, err = c.Options[0].AdminLogin(); err != nil {
		return err
	}
	if c.cl, err = c.connectAsAdmin(); err != nil {
		return err
	}
	c.admin = kadm.NewClient(c.cl)
	return await(ctx, func() error { return c.checkVoters(ctx) })
}

func (c *cluster) close() error {
	if c.cl != nil {
		c.cl.Close()
	}
	return c.Kill(c.All()...)
}

func (c *cluster) checkVoters(ctx context.Context) error {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{
		Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}},
	}}
	resp, err := req.RequestWith(ctx, c.cl)
	if err != nil {
		return err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions[0].CurrentVoters) < brokers {
		return errors.New("not all brokers are voters")
	}
	return nil
}

func (c *cluster) connectAsAdmin(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(process.ClientOptions(c.Addrs()...), c.adminLogin, options)...)
}

// connectAsWorker returns a client with franz-go's default timeouts and retries.
func (c *cluster) connectAsWorker(options ...kgo.Opt) (*kgo.Client, error) {
	login := scram.Auth{User: workerUser, Pass: c.workerPassword}.AsSha512Mechanism()
	return kgo.NewClient(append(options, kgo.SeedBrokers(c.Addrs()...), kgo.DialTLSConfig(c.tls), kgo.SASL(login))...)
}

// properties returns the configuration of a member that uses the Java client or librdkafka.
func (c *cluster) properties(m *member) map[string]string {
	client := m.group.client
	authority := filepath.Join(c.Options[0].Dir, "client", "ca.pem")
	p := map[string]string{
		"bootstrap.servers":          strings.Join(c.Addrs(), ","),
		"security.protocol":          "SASL_SSL",
		"sasl.mechanism":             "SCRAM-SHA-512",
		"group.id":                   m.group.id(),
		"share.acknowledgement.mode": "explicit",
	}
	if client.implicit {
		p["share.acknowledgement.mode"] = "implicit"
	}
	if client.recordLimit {
		p["share.acquire.mode"], p["max.poll.records"] = "record_limit", strconv.Itoa(maxRecords)
	}
	if client.library == librdkafka {
		p["ssl.ca.location"], p["sasl.username"], p["sasl.password"] = authority, workerUser, c.workerPassword
		p["log_level"] = "0"
		return p
	}
	p["ssl.truststore.type"], p["ssl.truststore.location"] = "PEM", authority
	const module = "org.apache.kafka.common.security.scram.ScramLoginModule"
	p["sasl.jaas.config"] = fmt.Sprintf("%s required username=%q password=%q;", module, workerUser, c.workerPassword)
	return p
}

// addWorkerUser creates a user that may only read the jobs as a member of the groups.
func (c *cluster) addWorkerUser(ctx context.Context, groups []string) error {
	altered, err := c.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: workerUser, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: c.workerPassword},
	})
	if err := cmp.Or(err, altered.Error()); err != nil {
		return err
	}
	acls := kadm.NewACLs().Allow("User:" + workerUser).Operations(kadm.OpRead).Topics(jobsTopic).Groups(groups...)
	created, err := c.admin.CreateACLs(ctx, acls.ResourcePatternType(kadm.ACLPatternLiteral))
	for _, acl := range created {
		err = cmp.Or(err, acl.Err)
	}
	return err
}

type topicConfig = kmsg.CreateTopicsRequestTopicConfig

// createTopic creates a topic with one partition, led by the first replica.
func (c *cluster) createTopic(ctx context.Context, name string, replicas []int32, configs ...topicConfig) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1, Configs: configs,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	resp, err := req.RequestWith(ctx, c.cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (c *cluster) configureGroup(ctx context.Context, group string, settings map[string]string) error {
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, group
	for name, value := range settings {
		setting := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value}
		resource.Configs = append(resource.Configs, setting)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(ctx, c.cl)
	if err != nil {
		return err
	}
	result := resp.Resources[0]
	if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
		return fmt.Errorf("configure %s: %w: %s", group, err, *cmp.Or(result.ErrorMessage, new("")))
	}
	return nil
}

// checkAssigned returns an error unless all members of the groups have the partition.
func (c *cluster) checkAssigned(ctx context.Context, groups []string) error {
	described, err := c.admin.DescribeShareGroups(ctx, groups...)
	if err != nil {
		return err
	}
	for _, group := range groups {
		assigned := 0
		for _, m := range described[group].Members {
			assigned += len(m.Assignment)
		}
		if assigned < membersPerGroup {
			return fmt.Errorf("%s: %d members have an assignment, want %d", group, assigned, membersPerGroup)
		}
	}
	return nil
}

// lag returns the number of jobs that a group has not finished, according to its saved state.
func (c *cluster) lag(ctx context.Context, group string) (int64, error) {
	described, err := c.admin.DescribeShareGroupOffsets(ctx, group)
	if err := cmp.Or(err, described[group].Err); err != nil {
		c.cl.ForceMetadataRefresh() // see FINDINGS.md
		return 0, err
	}
	offset, found := described[group].Offsets.Lookup(jobsTopic, 0)
	if !found {
		return 0, errors.New("the group has no offset")
	}
	return offset.Lag, offset.Err
}

// killLeader ends the leader of the jobs with SIGKILL, as soon as every partition has all its replicas in sync.
func (c *cluster) killLeader(ctx context.Context) error {
	var leader int32
	err := await(ctx, func() error {
		metadata, err := c.admin.Metadata(ctx)
		if err != nil {
			return err
		}
		leader = metadata.Topics[jobsTopic].Partitions[0].Leader
		metadata.Topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) < brokers {
				err = fmt.Errorf("%s-%d has the ISR %v", p.Topic, p.Partition, p.ISR)
			}
		})
		return err
	})
	if err != nil {
		return err
	}
	return c.Kill(int(leader) - 1)
}
