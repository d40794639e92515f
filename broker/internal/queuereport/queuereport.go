// Package queuereport serves the extension RPC that returns the status of a group's queues. It owns the filtering by
// permission and the reading of the blocking records' keys, and does not depend on connections or on how tools show
// the result.
package queuereport

import (
	"context"
	"slices"

	"blumfeld/broker/replica"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
	"blumfeld/protocol/batch"
	"blumfeld/security/acl"
)

// maxRecordBytes limits the decompression for one key. No key is reported for a larger record, or for the later
// records of its batch.
const maxRecordBytes = 4 << 20

// Reporter reports the queues that one broker leads.
type Reporter struct {
	QueuesOf func(group string) []queue.Status
	RulesOf  func(group string) queue.Rules
	Set      *replica.Set
}

// Serve is the handler of rpc.DescribeQueue. The operation's rule has already checked Describe on the group.
func (r Reporter) Serve(_ context.Context, c rpc.Call, rights rpc.Rights) (any, []byte, error) {
	group := string(c.Data)
	hidden := func(s queue.Status) bool { return !rights.May(acl.Describe, acl.Topic(s.Topic)) }
	partitions := slices.DeleteFunc(r.QueuesOf(group), hidden)
	report := queuestatus.Report{Blockers: queuestatus.TopBlockers(partitions), LeaseExpired: !r.Set.Current()}
	rules := r.RulesOf(group)
	for _, s := range partitions {
		report.Partitions = append(report.Partitions, queuestatus.Assess(s, rules))
	}
	for i, b := range report.Blockers {
		if rights.May(acl.Read, acl.Topic(b.Topic)) {
			report.Blockers[i].Key = r.readKey(b)
		}
	}
	return report, nil, nil
}

// readKey reads the log, because a queue keeps only the hashes of keys. It returns nil if the record is unavailable:
// the status is useful without the key, and must not wait for tiered storage.
func (r Reporter) readKey(b queuestatus.Blocker) *queuestatus.Key {
	p, err := r.Set.Get(b.Topic, b.Partition)
	if err != nil {
		return nil
	}
	fetched, err := p.Fetch(replica.FetchParams{
		Offset: b.Offset, MaxBytes: 1, AtLeastOne: true, OnlyLocal: true,
		ReplicaID: -1, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
	})
	if err != nil {
		return nil
	}
	defer fetched.Slice.Release()
	data, err := fetched.Slice.AppendVerified(nil)
	if err != nil {
		return nil
	}
	first, _, err := batch.Next(data)
	if err != nil {
		return nil
	}
	for record, err := range first.RecordsUpTo(maxRecordBytes) {
		if err == nil && record.Offset == b.Offset {
			return queuestatus.NewKey(record.Key)
		}
	}
	return nil
}
