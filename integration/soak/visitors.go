package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"blumfeld/integration/wait"
)

// visitors starts one short-lived application after the other.
func (s *soak) visitors(ctx, ending context.Context) (string, error) {
	if err := retry(ctx, "set a quota", s.setQuota); err != nil {
		return "", err
	}
	var visits sync.WaitGroup
	var retries atomic.Int64
	tick := time.NewTicker(4 * time.Second)
	defer tick.Stop()
	n := 0
	for ; next(ending, tick); n++ {
		v := &visitor{cluster: s.cluster, name: fmt.Sprint("visitor-", n), password: rand.Text(), kind: groupKind(n) % groupKinds,
			tiered: n%3 == 0, tidy: n%5 < 2, retries: &retries}
		visits.Go(func() {
			if err := v.visit(ctx); err != nil {
				s.errorf("%s: %w", v.name, err)
			}
		})
	}
	visits.Wait()
	return fmt.Sprintf("visitors: %d, each with a new user, topic, transactional id and group; %d repeated their writes", n, retries.Load()), nil
}

// setQuota makes the brokers count the bytes of each user. Nobody reaches the quota.
func (s *soak) setQuota(ctx context.Context) error {
	results, err := s.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user"}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 30}, {Key: "consumer_byte_rate", Value: 1 << 30}}}})
	if err != nil {
		return err
	}
	return results[0].Err
}

type groupKind int

const (
	classicGroup groupKind = iota
	consumerGroup
	shareGroup
	streamsGroup
	groupKinds // their number
)

// visitor is an application. Its user, client id, topic, transactional id and group have its name.
type visitor struct {
	*cluster
	name, password string
	kind           groupKind
	tiered         bool
	tidy           bool // it deletes its group, which otherwise has to expire
	retries        *atomic.Int64
}

func (v *visitor) visit(ctx context.Context) error {
	if err := retry(ctx, "arrive", v.arrive); err != nil {
		return err
	}
	if err := v.createTopic(ctx, v.name, 1, fmt.Sprint("remote.storage.enable=", v.tiered), "blumfeld.tier.upload.ms=100"); err != nil {
		return err
	}
	attempt := -1
	err := retry(ctx, "write", func(ctx context.Context) error { attempt++; return v.write(ctx, attempt) })
	if err != nil {
		return err
	}
	v.retries.Add(int64(min(attempt, 1)))
	if err := v.consume(ctx, attempt); err != nil {
		return fmt.Errorf("read: %w", err)
	}
	if v.kind == streamsGroup {
		if err := retry(ctx, "join a streams group", v.joinStreams); err != nil {
			return err
		}
	}
	return retry(ctx, "depart", v.depart)
}

func (v *visitor) rights() *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + v.name).AllowHosts("*").Topics(v.name).Groups(v.name).TransactionalIDs(v.name).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
}

func (v *visitor) arrive(ctx context.Context) error {
	users, err := v.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: v.name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: v.password}})
	if err = cmp.Or(err, users.Error()); err != nil {
		return err
	}
	created, err := v.admin.CreateACLs(ctx, v.rights())
	for _, c := range created {
		err = cmp.Or(err, c.Err)
	}
	if err != nil || v.kind != shareGroup {
		return err
	}
	return v.configureShares(ctx, kmsg.IncrementalAlterConfigOpSet, kmsg.StringPtr("earliest"))
}

func (v *visitor) configureShares(ctx context.Context, op kmsg.IncrementalAlterConfigOp, reset *string) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: v.name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Op: op, Value: reset}}}}
	resp, err := req.RequestWith(ctx, v.cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func (v *visitor) connect(more ...kgo.Opt) (*kgo.Client, error) {
	return v.client(append(more, kgo.ClientID(v.name), kgo.SASL(scram.Auth{User: v.name, Pass: v.password}.AsSha256Mechanism()))...)
}

// write aborts one record, and commits one with the number of the attempt.
func (v *visitor) write(ctx context.Context, attempt int) error {
	cl, err := v.connect(kgo.TransactionalID(v.name), kgo.DefaultProduceTopic(v.name))
	if err != nil {
		return err
	}
	defer cl.Close()
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		if err := cl.ProduceSync(ctx, kgo.KeyStringRecord(fmt.Sprint(commit), fmt.Sprint(attempt))).FirstErr(); err != nil {
			return err
		}
		if err := cl.EndTransaction(ctx, commit); err != nil {
			return err
		}
	}
	return nil
}

// consume reads up to the record of the last attempt. Only a share group may see aborted records: that is its default.
func (v *visitor) consume(ctx context.Context, attempt int) error {
	opts := []kgo.Opt{kgo.ConsumeTopics(v.name), kgo.FetchMaxWait(500 * time.Millisecond)}
	committed := kgo.FetchIsolationLevel(kgo.ReadCommitted())
	switch v.kind {
	case classicGroup:
		opts = append(opts, committed, kgo.ConsumerGroup(v.name), kgo.SessionTimeout(10*time.Second))
	case consumerGroup:
		opts = append(opts, committed, kgo.ConsumerGroup(v.name), kgo.ServerSideBalancer())
	case shareGroup:
		opts = append(opts, kgo.ShareGroup(v.name))
	case streamsGroup: // the library has none; see joinStreams
		opts = append(opts, committed)
	}
	cl, err := v.connect(opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	aborted := func(r *kgo.Record) bool { return string(r.Key) == fmt.Sprint(kgo.TryAbort) }
	for {
		records, err := poll(ctx, cl)
		switch {
		case err != nil:
			return err
		case v.kind != shareGroup && slices.ContainsFunc(records, aborted):
			return errors.New("an aborted record is visible")
		case !slices.ContainsFunc(records, func(r *kgo.Record) bool { return !aborted(r) && string(r.Value) == fmt.Sprint(attempt) }):
			continue
		case v.kind == classicGroup || v.kind == consumerGroup:
			ctx, cancel := context.WithTimeout(ctx, wait.Limit)
			defer cancel()
			_ = cl.CommitUncommittedOffsets(ctx) // a kill can end the membership; the package members checks commits
		}
		return nil
	}
}

// joinStreams makes a streams group whose member is never heard of again.
func (v *visitor) joinStreams(ctx context.Context) error {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = v.name, v.name, &v.name, 5000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{v.name}}}}
	found := v.admin.FindGroupCoordinators(ctx, v.name)[v.name]
	if found.Err != nil {
		return found.Err
	}
	resp, err := req.RequestWith(ctx, v.cl.Broker(int(found.NodeID)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// depart deletes what never expires.
func (v *visitor) depart(ctx context.Context) error {
	if v.tidy || v.kind == shareGroup {
		if _, err := v.admin.DeleteGroup(ctx, v.name); except(err, kerr.GroupIDNotFound) != nil {
			return fmt.Errorf("delete the group: %w", err)
		}
	}
	if v.kind == shareGroup {
		if err := v.configureShares(ctx, kmsg.IncrementalAlterConfigOpDelete, nil); err != nil {
			return err
		}
	}
	if _, err := v.admin.DeleteTopic(ctx, v.name); except(err, kerr.UnknownTopicOrPartition) != nil {
		return fmt.Errorf("delete the topic: %w", err)
	}
	deleted, err := v.admin.DeleteACLs(ctx, v.rights())
	for _, d := range deleted {
		err = cmp.Or(err, d.Err)
	}
	if err != nil {
		return err
	}
	users, err := v.admin.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: v.name, Mechanism: kadm.ScramSha256}}, nil)
	return except(cmp.Or(err, users.Error()), kerr.ResourceNotFound)
}
