package api

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/share"
	"blumfeld/broker/share/leader"
	"blumfeld/broker/share/sharetest"
	"blumfeld/protocol/batch"
)

// shareFixture is a fixture with share groups.
type shareFixture struct {
	*fixture
	states *sharetest.Store
	config atomic.Pointer[leader.Config] // of all groups
}

func newShareFixture(t *testing.T) *shareFixture {
	t.Helper()
	f := &shareFixture{fixture: newFixture(t), states: new(sharetest.Store)}
	f.config.Store(&leader.Config{
		Config: share.Config{MaxDeliveries: 5, MaxRecords: 2000, Lock: 30 * time.Second, Renew: true},
		Reset:  leader.Reset{Earliest: true},
	})
	f.Shares = leader.New(leader.Options{
		Store: f.states, Config: func(string) leader.Config { return *f.config.Load() }, MaxSessions: 5, Now: time.Now, Logger: f.Logger,
		QueueMemoryBytes: 16 << 20,
	})
	t.Cleanup(f.Shares.Close)
	return f
}

// configure changes the configuration of all groups.
func (f *shareFixture) configure(change func(*leader.Config)) {
	c := *f.config.Load()
	change(&c)
	f.config.Store(&c)
}

// shareMember is a member of a share group that reads partitions of one topic. Each member has a connection.
type shareMember struct {
	f          *shareFixture
	group, id  string
	epoch      int32
	ctx        context.Context
	disconnect context.CancelFunc
	maxWait    time.Duration
	maxRecords int32
	exact      bool
}

func (f *shareFixture) member(group, id string) *shareMember {
	m := &shareMember{f: f, group: group, id: id, maxRecords: 500, maxWait: time.Minute}
	m.ctx, m.disconnect = context.WithCancel(f.Context())
	f.Cleanup(m.disconnect)
	return m
}

// request returns a ShareFetch request in the current epoch.
func (m *shareMember) request() *kmsg.ShareFetchRequest {
	r := kmsg.NewPtrShareFetchRequest()
	r.Version, r.GroupID, r.MemberID, r.ShareSessionEpoch = 2, &m.group, &m.id, m.epoch
	r.MaxWaitMillis, r.MinBytes, r.MaxRecords, r.BatchSize = int32(m.maxWait.Milliseconds()), 1, m.maxRecords, m.maxRecords
	if m.exact {
		r.ShareAcquireMode = recordLimit
	}
	return r
}

// fetch reads partitions and returns the response. Later requests of the session need no partitions.
func (m *shareMember) fetch(topic [16]byte, partitions ...int32) *kmsg.ShareFetchResponse {
	m.f.Helper()
	r := m.request()
	if len(partitions) > 0 {
		t := kmsg.ShareFetchRequestTopic{TopicID: topic}
		for _, p := range partitions {
			t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
		r.Topics = append(r.Topics, t)
	}
	return m.send(r)
}

func (m *shareMember) send(r *kmsg.ShareFetchRequest) *kmsg.ShareFetchResponse {
	m.f.Helper()
	reply := shareFetch(m.f.Context(), m.f.Deps, m.f.request(r))
	for reply.Wait != nil {
		reply = reply.Wait(m.ctx)
	}
	out := reply.Response.(*kmsg.ShareFetchResponse)
	for i, topic := range m.f.records(reply) {
		for j, b := range topic {
			out.Topics[i].Partitions[j].Records = b
		}
	}
	if out.ErrorCode == 0 {
		m.epoch++
	}
	return out
}

// acknowledge acknowledges records of partition 0.
func (m *shareMember) acknowledge(topic [16]byte, first, last int64, types ...int8) *kmsg.ShareAcknowledgeResponse {
	m.f.Helper()
	r := kmsg.NewPtrShareAcknowledgeRequest()
	r.Version, r.GroupID, r.MemberID, r.ShareSessionEpoch = 2, &m.group, &m.id, m.epoch
	r.IsRenewAck = slices.Contains(types, share.Renew)
	r.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}},
	}}}}
	reply := shareAcknowledge(m.f.Context(), m.f.Deps, m.f.request(r))
	for reply.Wait != nil {
		reply = reply.Wait(m.ctx)
	}
	out := reply.Response.(*kmsg.ShareAcknowledgeResponse)
	if out.ErrorCode == 0 {
		m.epoch++
	}
	return out
}

// short returns a response in short form: "0: 0-4 x1 (5 records)" means that the member got records 0 to 4 of partition 0 for the first time,
// and that the response has batches with 5 records.
func short(r *kmsg.ShareFetchResponse) string {
	var out []string
	if r.ErrorCode != 0 {
		out = append(out, fmt.Sprintf("e%d", r.ErrorCode))
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			s := fmt.Sprintf("%d:", p.Partition)
			if p.ErrorCode != 0 {
				s += fmt.Sprintf(" e%d", p.ErrorCode)
			}
			if p.AcknowledgeErrorCode != 0 {
				s += fmt.Sprintf(" ack e%d", p.AcknowledgeErrorCode)
			}
			for _, a := range p.AcquiredRecords {
				s += fmt.Sprintf(" %d-%d x%d", a.FirstOffset, a.LastOffset, a.DeliveryCount)
			}
			n := int32(0)
			for rest := p.Records; len(rest) > 0; {
				b, after, err := batch.Next(rest)
				if err != nil {
					return err.Error()
				}
				n, rest = n+b.Count(), after
			}
			if n > 0 {
				s += fmt.Sprintf(" (%d records)", n)
			}
			out = append(out, s)
		}
	}
	return strings.Join(out, "; ")
}
