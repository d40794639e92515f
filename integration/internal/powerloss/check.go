package powerloss

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
)

// Check waits until the cluster has recovered, and checks all replicas. It ends the test if any rule was violated so
// far. Transactions can be open, but no script may be running.
func (w *Workload) Check() {
	w.t.Helper()
	w.await(w.inSync)
	for _, topic := range topicNames {
		w.await(func() error { return w.checkReplicas(topic, readUncommitted) })
	}
}

// Finish is like Check, but also waits until all transactions have ended, and checks their outcomes and the offsets.
func (w *Workload) Finish() {
	w.t.Helper()
	w.await(w.inSync)
	if w.history.durable {
		// A share group receives these records after any that it wrongly receives again. Only the first flush of a log
		// bypasses the journal.
		write := Step{Op: Write, Topic: Quiet}
		w.probe.run(w.t.Context(), Script{write, write})
	}
	for _, topic := range topicNames {
		w.await(func() error { return w.stable(topic) })
		w.await(func() error { return w.checkReplicas(topic, readCommitted) })
	}
	w.await(w.checkOffsets)
	w.await(w.checkSchemas)
	if w.shareGroup {
		w.await(w.allDelivered)
	}
}

// Violations returns the violations of the invariants so far.
func (w *Workload) Violations() []string {
	violations, _ := w.history.report()
	return violations
}

// await repeats a check whose error can be temporary. A violation in the history is final.
func (w *Workload) await(check func() error) {
	w.t.Helper()
	wait.For(w.t, func() error {
		err := check()
		if violations := w.Violations(); len(violations) > 0 && !w.expectViolations {
			w.t.Fatal(strings.Join(violations, "\n"))
		}
		return err
	})
}

// inSync returns nil if each node reports a leader and a full ISR for all partitions.
func (w *Workload) inSync() error {
	for node := range w.admin.addrs {
		resp, err := w.admin.send(w.t.Context(), node, &kmsg.MetadataRequest{Version: 9})
		if err != nil {
			return fmt.Errorf("node %d: %w", node+1, err)
		}
		for _, topic := range resp.(*kmsg.MetadataResponse).Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("%s-%d has leader %d and the ISR %v", *topic.Topic, p.Partition, p.Leader, p.ISR)
				}
			}
		}
	}
	return nil
}

// end returns the leader's high watermark or last stable offset.
func (w *Workload) end(topic string, isolation int8) (int64, error) {
	req := listOffsets(topic, leaderOnly, latest)
	req.IsolationLevel = isolation
	resp, err := w.admin.call(w.t.Context(), topic, req)
	if err != nil {
		return 0, err
	}
	return listedOffset(resp), nil
}

// stable returns nil if a topic has no open transaction.
func (w *Workload) stable(topic string) error {
	lastStable, err := w.end(topic, readCommitted)
	if err != nil {
		return err
	}
	highWatermark, err := w.end(topic, readUncommitted)
	if err != nil {
		return err
	}
	if lastStable < highWatermark {
		return fmt.Errorf("%s has an open transaction at offset %d", topic, lastStable)
	}
	return nil
}

func (w *Workload) checkReplicas(topic string, isolation int8) error {
	highWatermark, err := w.end(topic, readUncommitted)
	if err != nil {
		return err
	}
	p := w.history.partitions[topic]
	var logs []replicaLog
	for _, node := range p.replicas {
		log, err := consumer{w.admin, w.history}.readReplica(w.t.Context(), topic, node, isolation)
		if err != nil {
			return err
		}
		if log.end < highWatermark {
			return fmt.Errorf("%v is readable up to offset %d, want %d", log, log.end, highWatermark)
		}
		logs = append(logs, log)
	}
	// Each record that one replica has returned is now confirmed, so this also compares the replicas.
	for _, log := range logs {
		w.history.checkComplete(log)
	}
	return nil
}

// checkOffsets compares the state of the group coordinator with its log.
func (w *Workload) checkOffsets() error {
	c := consumer{w.admin, w.history}
	log, err := c.readReplica(w.t.Context(), Offsets, w.history.partitions[Offsets].replicas[0], readCommitted)
	if err != nil {
		return err
	}
	want := map[string]*record{}
	for _, e := range log.entries {
		if !e.skipped {
			want[e.record.key] = e.record
		}
	}
	for _, p := range w.producers {
		resp, err := w.admin.call(w.t.Context(), Offsets, &kmsg.OffsetFetchRequest{
			Version: 7, Group: p.name, RequireStable: true,
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: Quiet, Partitions: []int32{0}}},
		})
		if err != nil {
			return err
		}
		var got *record
		metadata := resp.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].Metadata
		if metadata != nil {
			got = c.identify([]byte(*metadata))
		}
		if got != want[p.name] {
			w.history.failf("OffsetFetch for group %s returns %v, want %v", p.name, got, want[p.name])
		}
	}
	return nil
}
