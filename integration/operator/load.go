package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"blumfeld/integration/txncheck"
	"blumfeld/protocol/batch"
)

// The topics that each history has.
const (
	automatic  = "orders" // clients create it wherever it is missing
	compacted  = "prices"
	transacted = "payments"
	offsets    = "__consumer_offsets"
	schemas    = "_schemas"
)

// expiring is the only topic with a short retention. Law (a) does not hold for it.
const expiring = "clicks"

const group, clerk = "billing", "clerk"

// duty says which topics are a cluster's own. The others are copies, or have moved away.
type duty struct {
	standby  bool              // the other cluster has the transactions, the group, the schemas and all topics that are not promoted
	promoted []string          // ahead of the others
	frozen   func(string) bool // the clients of these topics are stopped for a promotion; can be nil
}

func (d duty) owns(topic string) bool {
	return strings.HasPrefix(topic, "__") || d.standby == slices.Contains(d.promoted, topic)
}

func (d duty) writesTo(topic string) bool {
	return d.owns(topic) && (d.frozen == nil || !d.frozen(topic))
}

// load is the clients of a history. They work in rounds, so a history costs little while it waits. Only one round runs at a time.
type load struct {
	ledger
	clients
	duty
	step, rounds int
	ignored      [][16]byte // the topics that read leaves out

	txns       []txncheck.Txn
	inTxn      map[int]txncheck.Record // by the number of the write
	member     *kmsg.JoinGroupResponse // nil outside the group
	registered int                     // the step of the last schema, plus 1
}

// round writes a record to each partition, a transaction, and an offset of a group. In each step it also registers a schema. It returns an
// error unless all are acknowledged.
func (l *load) round(ctx context.Context, targets []target, limit time.Duration) (receipts []receipt, _ error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if l.rounds++; l.standby && len(l.promoted) == 0 {
		return nil, nil
	}
	var (
		running sync.WaitGroup
		mu      sync.Mutex
		errs    = make([]error, 3)
		written = make(map[txncheck.TP]bool)
		causes  []error
	)
	for _, t := range targets {
		running.Go(func() {
			var known []txncheck.TP
			var got []receipt
			err := l.use(ctx, t.name+" at "+t.Addr(), []target{t}, func(cl *kgo.Client) (err error) {
				known, got, err = l.produce(ctx, t.name, cl.SeedBrokers()[0])
				return err
			})
			mu.Lock()
			defer mu.Unlock()
			causes = append(causes, err)
			if !t.forced {
				receipts = append(receipts, got...)
			}
			for _, tp := range known {
				written[tp] = written[tp] || slices.ContainsFunc(got, func(r receipt) bool { return r.to == tp })
			}
		})
	}
	if members := filter(targets, func(t target) bool { return !t.outside }); len(members) > 0 && l.writesTo(automatic) {
		first := l.rounds % len(members)
		members = slices.Concat(members[first:], members[:first])
		running.Go(func() {
			errs[0] = l.use(ctx, "transaction", members, func(cl *kgo.Client) error { return l.transact(ctx, cl) },
				kgo.TransactionalID("cashier"), kgo.TransactionTimeout(10*time.Second))
		})
		running.Go(func() {
			errs[1] = l.use(ctx, "group", members, func(cl *kgo.Client) error { return l.commit(ctx, cl) })
		})
		running.Go(func() { errs[2] = l.register(ctx, members[0]) })
	}
	running.Wait()
	var refused []string
	for tp, ok := range written {
		if !ok {
			refused = append(refused, tp.String())
		}
	}
	if slices.Sort(refused); len(refused) > 0 || len(written) == 0 && l.writesTo(automatic) {
		errs = append(errs, fmt.Errorf("no write to %s", cmp.Or(strings.Join(refused, ", "), "any partition")), errors.Join(causes...))
	}
	return receipts, errors.Join(errs...)
}

// produce writes to each partition that a node believes to lead. An ordinary client would see only one half of a split cluster.
func (l *load) produce(ctx context.Context, name string, node *kgo.Broker) (known []txncheck.TP, got []receipt, _ error) {
	meta, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	if l.writesTo(automatic) && !slices.ContainsFunc(meta.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == automatic }) {
		create := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(automatic)}}, AllowAutoTopicCreation: true}
		if _, err := create.RequestWith(ctx, node); err != nil {
			return nil, nil, err
		}
		known = append(known, txncheck.TP{Topic: automatic})
	}
	req := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(produceTime.Milliseconds())}
	sent := make(map[receipt]int)
	for _, t := range meta.Topics {
		if strings.HasPrefix(*t.Topic, "_") || *t.Topic == transacted || !l.writesTo(*t.Topic) {
			continue
		}
		topic := kmsg.ProduceRequestTopic{Topic: *t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			w := write{to: txncheck.TP{Topic: *t.Topic, Partition: p.Partition}, topicID: t.TopicID, step: l.step, excused: *t.Topic == expiring}
			if known = append(known, w.to); !strings.HasSuffix(name, fmt.Sprint(" ", p.Leader)) {
				continue
			}
			if *t.Topic == compacted {
				w.key = fmt.Sprint(l.rounds / 3) // old keys get no new values, which would hide a loss
			}
			number := l.add(w)
			sent[receipt{node: name, cluster: *cmp.Or(meta.ClusterID, new("")), to: w.to, topicID: t.TopicID, round: l.rounds}] = number
			record := batch.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(w.key), Value: []byte(value(number))}
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.Partition, Records: batch.NewBuilder().Add(record).Build()})
		}
		if len(topic.Partitions) > 0 {
			req.Topics = append(req.Topics, topic)
		}
	}
	if len(sent) == 0 {
		return known, nil, nil
	}
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return known, nil, err
	}
	for r, number := range sent {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				switch {
				case t.TopicID != r.topicID || p.Partition != r.to.Partition:
				case p.ErrorCode != 0:
					err = fmt.Errorf("%v: %w", r.to, kerr.ErrorForCode(p.ErrorCode))
				default:
					l.ack(number, p.BaseOffset, time.Now())
					r.offset = p.BaseOffset
					got = append(got, r)
				}
			}
		}
	}
	return known, got, err
}

// transact writes to two partitions. It aborts each third transaction.
func (l *load) transact(ctx context.Context, cl *kgo.Client) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	id := len(l.txns)
	l.txns = append(l.txns, txncheck.Txn{Producer: id, Name: fmt.Sprint("step ", l.step), Outcome: txncheck.Aborted})
	txn := &l.txns[id]
	var records []*kgo.Record
	for p := range int32(2) {
		to := txncheck.TP{Topic: transacted, Partition: p}
		number := l.add(write{to: to, step: l.step})
		l.inTxn[number], txn.Writes = txncheck.Record{Txn: id, N: int(p)}, append(txn.Writes, txncheck.Write{To: to})
		records = append(records, &kgo.Record{Topic: transacted, Partition: p, Value: []byte(value(number))})
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	for _, r := range records {
		l.ack(numbersIn(r.Value)[0], r.Offset, time.Now())
	}
	if id%3 == 2 {
		return cl.EndTransaction(ctx, kgo.TryAbort)
	}
	txn.Outcome = txncheck.Unknown
	err := cl.EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		txn.Outcome = txncheck.Committed
	}
	return err
}

// commit commits an offset as the member of a group. The member is static, so it never waits for its own old session.
func (l *load) commit(ctx context.Context, cl *kgo.Client) error {
	instance, member := new(clerk), l.member
	l.member = nil
	if member == nil {
		subscription := kmsg.ConsumerMemberMetadata{Topics: []string{automatic}}
		join := kmsg.JoinGroupRequest{Group: group, InstanceID: instance, SessionTimeoutMillis: 60_000, RebalanceTimeoutMillis: 1000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}}
		var err error
		if member, err = join.RequestWith(ctx, cl); err != nil {
			return err
		} else if member.ErrorCode != 0 {
			return kerr.ErrorForCode(member.ErrorCode)
		}
		assign := kmsg.SyncGroupRequest{Group: group, InstanceID: instance, Generation: member.Generation, MemberID: member.MemberID,
			ProtocolType: member.ProtocolType, Protocol: member.Protocol}
		if _, err := assign.RequestWith(ctx, cl); err != nil { // after a refusal the commit fails too
			return err
		}
	}
	number := l.add(write{to: txncheck.TP{Topic: offsets}, step: l.step})
	req := kmsg.OffsetCommitRequest{Group: group, InstanceID: instance, Generation: member.Generation, MemberID: member.MemberID,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: automatic,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: l.position(), LeaderEpoch: -1, Metadata: new(value(number))}}}}}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err == nil {
		l.ack(number, -1, time.Now())
		l.member = member
	}
	return err
}

func (l *load) register(ctx context.Context, at target) error {
	if l.registered > l.step {
		return nil
	}
	return at.registry(func(cl *sr.Client) error {
		number := l.add(write{to: txncheck.TP{Topic: schemas}, step: l.step})
		id, err := cl.RegisterSchema(ctx, fmt.Sprint("subject", number), sr.Schema{Schema: `{"type":"fixed","size":1,"name":"` + value(number) + `"}`}, -1, -1)
		if err == nil {
			l.ack(number, int64(id), time.Now())
			l.registered = l.step + 1
		}
		return err
	})
}
