package main

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	killedBroker  = 1  // the broker that the first call of Kill ends
	steadyBatches = 10 // acknowledged before the kill, and again after it
)

// outage coordinates the failover cases, which share one cluster and one kill.
type outage struct {
	working sync.WaitGroup // done when each case has working clients, or has failed
	killed  chan struct{}
}

func (o *outage) happened() bool {
	select {
	case <-o.killed:
		return true
	default:
		return false
	}
}

func (s *suite) runFailover(ctx context.Context, brokers *dedicated) (err error) {
	o := &outage{killed: make(chan struct{})}
	cases := s.selected(func(c client) []testCase {
		return []testCase{{"failover", c, func(s *scenario) error { return failover(s, o) }}}
	})
	if len(cases) == 0 {
		return nil
	}
	cluster, err := brokers.cluster(ctx, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=6")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()
	if err := cluster.Start(ctx); err != nil {
		return err
	}
	o.working.Add(len(cases))
	finished := make(chan error, 1)
	go func() { finished <- s.runCases(ctx, target{addrs: cluster.Addr()}, cases, len(cases)) }()
	o.working.Wait()
	killErr := cluster.Kill(ctx)
	close(o.killed)
	if err := errors.Join(killErr, <-finished); err != nil {
		return err
	}
	return cluster.Start(ctx) // Stop fails if a broker is down
}

// failover kills the partition leader, which is also the group coordinator, while an old producer and an old consumer
// are working. Every acknowledged record must be at its offset, and the consumer must read the whole log.
func failover(s *scenario, o *outage) error {
	reportWorking := sync.OnceFunc(o.working.Done)
	defer reportWorking()
	if err := placeOnKilledBroker(s); err != nil {
		return err
	}
	w, err := startWorkload(s)
	if err != nil {
		return err
	}
	for w.batches < steadyBatches || len(w.consumed) == 0 {
		if err := w.step(); err != nil {
			return fmt.Errorf("before the kill: %w", err)
		}
	}
	if err := checkOnKilledBroker(s); err != nil {
		return err
	}
	w.supervised = true
	reportWorking()
	for !o.happened() {
		if err := w.step(); err != nil {
			return fmt.Errorf("during the kill: %w", err)
		}
	}
	for goal := w.batches + steadyBatches; w.batches < goal; {
		if err := w.step(); err != nil {
			return fmt.Errorf("after the kill: %w", err)
		}
	}
	return w.verify()
}

// placeOnKilledBroker creates the topic with killedBroker as its leader, and selects a group that killedBroker coordinates.
func placeOnKilledBroker(s *scenario) error {
	err := s.await(func() error {
		cluster, err := s.metadata(s.current)
		if err == nil && len(cluster.Brokers) < 3 {
			return fmt.Errorf("the cluster has only %d brokers", len(cluster.Brokers))
		}
		return err
	})
	if err != nil {
		return err
	}
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = s.topic, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{killedBroker, 2, 3}}}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(s.ctx, s.current)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); err != nil {
		return fmt.Errorf("creating the topic: %w", err)
	}
	if err := s.await(s.topicReady); err != nil {
		return err
	}
	attempt := 0
	return s.await(func() error {
		attempt++
		s.group = fmt.Sprintf("%s-group-%d", s.topic, attempt)
		return checkOnKilledBroker(s)
	})
}

func checkOnKilledBroker(s *scenario) error {
	cluster, err := s.metadata(s.current)
	if err != nil {
		return err
	}
	leader := cluster.Topics[0].Partitions[0].Leader
	coordinator := s.admin.FindGroupCoordinators(s.ctx, s.group)[s.group]
	if coordinator.Err != nil {
		return coordinator.Err
	}
	if leader != killedBroker || coordinator.NodeID != killedBroker {
		return fmt.Errorf("the leader is %d and the coordinator is %d, want %d for both",
			leader, coordinator.NodeID, killedBroker)
	}
	return nil
}
