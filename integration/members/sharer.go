package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/groupcheck"
)

// sharer is a member of a share group.
type sharer struct {
	*shares
	coordinator
	random     *rand.Rand
	id         string
	epoch      int32              // member epoch; 0: the member is not in the group
	missed     bool               // the last heartbeat failed
	partitions []int32            // the partitions that the member reads
	leaders    map[int32]int32    // the node id of each partition's leader
	sessions   map[int32]*session // by node id
	pauses     bool               // the member pauses after the next delivery of records
}

// session is the share session between a member and the leader of some partitions.
type session struct {
	epoch      int32 // of the next request
	partitions []int32
}

// runMember runs one member until it leaves or crashes, or until ctx ends.
func (s *shares) runMember(ctx context.Context, name string, random *rand.Rand) {
	cl, err := kgo.NewClient(s.run.opts.client()...)
	if err != nil {
		s.run.opts.Errorf("share group: %v", err)
		return
	}
	defer cl.Close()
	m := &sharer{shares: s, coordinator: s.run.coordinator(cl, s.name, random), random: random, id: fmt.Sprintf("member-%s-%s", name, s.run.unique),
		sessions: make(map[int32]*session)}
	var beatAt time.Time
	for ctx.Err() == nil {
		if !time.Now().Before(beatAt) {
			beatAt = time.Now().Add(m.beat(ctx, m.epoch))
			continue
		}
		switch s.run.fate(random) {
		case leaves:
			m.beat(ctx, -1)
			return
		case pauses:
			m.pauses = true
		case crashes:
			return
		}
		if err := m.work(ctx); err != nil {
			m.leaders = nil
		}
		s.run.rest(ctx, time.Duration(10+random.IntN(80))*time.Millisecond)
	}
}

// beat sends a heartbeat and returns the time until the next one.
func (m *sharer) beat(ctx context.Context, epoch int32) time.Duration {
	const soon = 20 * time.Millisecond
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = m.shares.name, m.id, epoch
	if epoch == 0 || m.missed { // a request with the subscription makes the broker send all partitions of the member
		req.SubscribedTopicNames = []string{m.topic.name}
	}
	resp, err := m.send(ctx, req)
	if m.missed = err != nil; err != nil {
		return soon
	}
	answer := resp.(*kmsg.ShareGroupHeartbeatResponse)
	if err := m.check(answer.ErrorCode); err != nil {
		m.missed = true // perhaps the coordinator has stored new partitions for the member. A response with an error does not contain them
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) {
			m.epoch, m.partitions = 0, nil
		}
		return soon
	}
	m.epoch = answer.MemberEpoch
	if answer.Assignment != nil {
		m.partitions = nil
		for _, t := range answer.Assignment.TopicPartitions {
			m.partitions = append(m.partitions, t.Partitions...)
		}
		slices.Sort(m.partitions)
	}
	return time.Duration(answer.HeartbeatIntervalMillis) * time.Millisecond
}

// work gets records from the leader of a random partition, and acknowledges them.
func (m *sharer) work(ctx context.Context) error {
	if len(m.partitions) == 0 {
		return nil
	}
	if m.leaders == nil {
		if err := m.findLeaders(ctx); err != nil {
			return err
		}
	}
	leader := m.leaders[m.partitions[m.random.IntN(len(m.partitions))]]
	list := slices.DeleteFunc(slices.Clone(m.partitions), func(p int32) bool { return m.leaders[p] != leader })
	if s := m.sessions[leader]; s == nil || !slices.Equal(s.partitions, list) {
		m.sessions[leader] = &session{partitions: list}
	}
	err := m.talk(ctx, leader)
	if err != nil {
		delete(m.sessions, leader)
	}
	return err
}

func (m *sharer) findLeaders(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, m.patience)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &m.topic.name
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, m.cl)
	if err != nil {
		return err
	}
	m.leaders = make(map[int32]int32)
	for _, p := range resp.Topics[0].Partitions {
		m.leaders[p.Partition] = p.Leader
	}
	return nil
}

// talk fetches records from a leader up to three times, and acknowledges them. The acknowledgements are in ShareAcknowledge requests, or in the next
// ShareFetch request. The member never acknowledges some of the records: see `process`.
func (m *sharer) talk(ctx context.Context, leader int32) error {
	var acks []groupcheck.Acknowledgement
	for range 1 + m.random.IntN(3) {
		got, err := m.fetch(ctx, leader, acks)
		if err != nil {
			return err
		}
		switch {
		case len(got) == 0:
		case m.pauses:
			pause(ctx, m.random) // often longer than lockDuration, so the group takes the records away from the member
			m.pauses = false
		case m.random.IntN(5) == 0:
			sleep(ctx, time.Duration(m.random.Int64N(int64(lockDuration)/2))) // so that members often have records when a broker fails
		}
		if acks = m.process(got); len(acks) > 0 && m.random.IntN(2) == 0 {
			if err := m.acknowledge(ctx, leader, acks); err != nil {
				return err
			}
			acks = nil
		}
	}
	if len(acks) == 0 {
		return nil
	}
	return m.acknowledge(ctx, leader, acks)
}

// process returns the acknowledgements for the records that the member got. Before the call of Settle, the member forgets some records: process returns
// no acknowledgement for them. So the broker has to deliver these records again.
func (m *sharer) process(got []groupcheck.Range) (acks []groupcheck.Acknowledgement) {
	for _, r := range got {
		for first := r.First; first <= r.Last; {
			last := min(r.Last, first+m.random.Int64N(10))
			if n := m.random.IntN(20); n > 0 || m.run.calm.Load() {
				part := groupcheck.Range{Partition: r.Partition, First: first, Last: last}
				acks = append(acks, groupcheck.Acknowledgement{Member: m.id, Range: part, Done: n > 2})
			}
			first = last + 1
		}
	}
	return acks
}

// The types of acknowledgements in requests.
const (
	accept  = 1
	release = 2
	reject  = 3
)

// ackType returns the type of an acknowledgement for a request. If the member does not release the
// records, it rejects them in one of ten cases, and otherwise accepts them.
func (m *sharer) ackType(a *groupcheck.Acknowledgement) int8 {
	switch {
	case !a.Done:
		return release
	case m.random.IntN(10) == 0:
		return reject
	}
	return accept
}

// next returns the epoch for the next request of the session.
func (s *session) next() int32 {
	s.epoch++
	return s.epoch - 1
}

// fetch asks the leader for records, and returns their offsets. The request also contains the acknowledgements `acks`.
func (m *sharer) fetch(ctx context.Context, leader int32, acks []groupcheck.Acknowledgement) (got []groupcheck.Range, err error) {
	s := m.sessions[leader]
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &m.shares.name, &m.id, s.next()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords, req.BatchSize = 50, 1, 1<<20, int32(1+m.random.IntN(50)), 10
	topic := kmsg.NewShareFetchRequestTopic()
	topic.TopicID = m.topic.id
	for _, number := range s.partitions {
		p := kmsg.NewShareFetchRequestTopicPartition()
		p.Partition = number
		for i := range acks {
			if acks[i].Partition == number {
				p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
					FirstOffset: acks[i].First, LastOffset: acks[i].Last, AcknowledgeTypes: []int8{m.ackType(&acks[i])}})
			}
		}
		if req.ShareSessionEpoch == 0 || len(p.AcknowledgementBatches) > 0 { // the session remembers its partitions, so later requests do not repeat them
			topic.Partitions = append(topic.Partitions, p)
		}
	}
	if len(topic.Partitions) > 0 {
		req.Topics = append(req.Topics, topic)
	}
	call := m.run.now()
	resp, err := m.sendTo(ctx, leader, req)
	if err != nil {
		m.record(acks, call, func(int32) error { return err })
		return nil, err
	}
	answer := resp.(*kmsg.ShareFetchResponse)
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		m.record(acks, call, func(int32) error { return err })
		return nil, err
	}
	errs := make(map[int32]error)
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			errs[p.Partition] = kerr.ErrorForCode(p.AcknowledgeErrorCode)
			for _, a := range p.AcquiredRecords {
				got = append(got, groupcheck.Range{Partition: p.Partition, First: a.FirstOffset, Last: a.LastOffset})
			}
			if p.ErrorCode != 0 {
				err = kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	m.record(acks, call, func(p int32) error { return outcome(errs, p) })
	m.mu.Lock()
	defer m.mu.Unlock()
	returned := m.run.now()
	for _, r := range got {
		m.history.Deliveries = append(m.history.Deliveries, groupcheck.Delivery{Member: m.id, Range: r, Call: call, Return: returned})
	}
	return got, err
}

// acknowledge sends a ShareAcknowledge request.
func (m *sharer) acknowledge(ctx context.Context, leader int32, acks []groupcheck.Acknowledgement) error {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &m.shares.name, &m.id, m.sessions[leader].next()
	topic := kmsg.NewShareAcknowledgeRequestTopic()
	topic.TopicID = m.topic.id
	for number := range int32(partitions) {
		p := kmsg.NewShareAcknowledgeRequestTopicPartition()
		p.Partition = number
		for i := range acks {
			if acks[i].Partition == number {
				p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
					FirstOffset: acks[i].First, LastOffset: acks[i].Last, AcknowledgeTypes: []int8{m.ackType(&acks[i])}})
			}
		}
		if len(p.AcknowledgementBatches) > 0 {
			topic.Partitions = append(topic.Partitions, p)
		}
	}
	req.Topics = append(req.Topics, topic)
	call := m.run.now()
	errs := make(map[int32]error)
	resp, err := m.sendTo(ctx, leader, req)
	if err == nil {
		answer := resp.(*kmsg.ShareAcknowledgeResponse)
		err = kerr.ErrorForCode(answer.ErrorCode)
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				errs[p.Partition] = kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	m.record(acks, call, func(p int32) error { return cmp.Or(err, outcome(errs, p)) })
	return err
}

// outcome returns the error that a response has for a partition. The map has the errors of all partitions in the response.
func outcome(errs map[int32]error, partition int32) error {
	err, ok := errs[partition]
	if !ok {
		return errors.New("the response does not have the partition")
	}
	return err
}

func (m *sharer) sendTo(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, m.patience)
	defer cancel()
	return m.cl.Broker(int(broker)).Request(ctx, req)
}

// record adds the acknowledgements of a request to the history, except the acknowledgements that the broker refused. The member sent the request at the
// time `call`. The function `outcome` returns the error for a partition.
func (m *sharer) record(acks []groupcheck.Acknowledgement, call int64, outcome func(partition int32) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	returned := m.run.now()
	for _, a := range acks {
		err := outcome(a.Partition)
		if refused(err) {
			continue
		}
		a.Confirmed, a.Call, a.Return = err == nil, call, returned
		m.history.Acknowledgements = append(m.history.Acknowledgements, a)
	}
}

// refused reports whether the error means that the acknowledgement had no effect. After any other error, nobody knows whether it had an effect.
func refused(err error) bool {
	for _, e := range []error{kerr.InvalidRecordState, kerr.InvalidRequest, kerr.ShareSessionNotFound, kerr.InvalidShareSessionEpoch} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
