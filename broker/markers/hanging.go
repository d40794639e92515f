package markers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/controller/txn"
)

// This file ends hanging transactions: they are open in a log, but no coordinator will ever send their marker. txn.Outcomes explains the
// causes. If they stayed open, the last stable offset would never advance, and read_committed consumers would wait forever.
//
// A broker that is alone looks for hanging transactions when it starts. In a cluster each broker looks for them regularly,
// because another broker may have lost the marker, for example in an unclean leader election.

// Hanging ends the hanging transactions in the logs that a broker leads.
type Hanging struct {
	NodeID int32
	Set    *replica.Set
	Store  store.Store
	Writer *Writer
	Groups *group.Coordinator
	Logger *slog.Logger

	last map[txnPlace]bool // open transactions that the last call of `check` found; true: the marker will come
}

// EndAll ends all hanging transactions at once. It is for the start of a single node, when no producer can write.
func (h *Hanging) EndAll(ctx context.Context) error {
	_, err := h.end(ctx, openTxns(h.Set))
	return err
}

// TxnPartitions returns the number of partitions of __transaction_state. It is 0 if the topic does not exist.
func TxnPartitions(image *metadata.Image) int32 {
	t, ok := image.Topic(metadata.TransactionStateTopic)
	if !ok {
		return 0
	}
	return int32(len(t.Partitions))
}

// openTxn is an open transaction in a log that this broker leads.
type openTxn struct {
	txn.OpenTransaction
	start            int64 // offset of the first record
	leaderEpoch      int32
	coordinatorEpoch int32 // from the producer's last marker in the log
	logEnd           int64 // end of the log; it was read before the list of open transactions
}

func openTxns(set *replica.Set) (open []openTxn) {
	for p := range set.All() {
		at := p.Log().Offsets()
		if at.LastStable == at.HighWatermark || p.CheckLeader(-1) != nil || p.State().Copy.ReadOnly() { // the source ends those of a mirror
			continue
		}
		for _, producer := range p.Log().Producers() {
			if producer.CurrentTxnStartOffset < 0 {
				continue
			}
			open = append(open, openTxn{
				OpenTransaction: txn.OpenTransaction{
					ProducerID: producer.ProducerID, Epoch: producer.Epoch, Partition: txn.TopicPartition{Topic: p.Topic(), Partition: p.ID()},
				},
				start: producer.CurrentTxnStartOffset, leaderEpoch: p.State().LeaderEpoch,
				coordinatorEpoch: max(producer.CoordinatorEpoch, 0), logEnd: at.LogEnd,
			})
		}
	}
	return open
}

// end ends the hanging transactions in a list of open transactions. For the remaining transactions, a coordinator will send
// the markers. They are the result.
func (h *Hanging) end(ctx context.Context, open []openTxn) (pending []openTxn, err error) {
	if len(open) == 0 {
		return nil, nil
	}
	asked := make([]txn.OpenTransaction, len(open))
	for i, o := range open {
		asked[i] = o.OpenTransaction
	}
	outcomes, err := txn.Outcomes(ctx, h.Store, TxnPartitions(h.Set.Image()), asked)
	if err != nil {
		return nil, fmt.Errorf("finding the outcome of transactions that are open in logs: %w", err)
	}
	waited := false
	for i, o := range open {
		outcome := outcomes[i]
		if outcome == txn.Pending {
			pending = append(pending, o)
			continue
		}
		if o.Partition.Topic == metadata.ConsumerOffsetsTopic && !waited {
			h.waitForGroups(ctx)
			waited = true // wait only once, because with a damaged partition each wait takes groupsLoadLimit
		}
		err := h.Writer.Write(ctx, txn.Markers{
			ProducerID: o.ProducerID, Epoch: o.Epoch, Commit: outcome == txn.Committed,
			CoordinatorEpoch: o.coordinatorEpoch, Partitions: []txn.TopicPartition{o.Partition}, OpenBefore: o.logEnd,
		})[0]
		if errors.Is(err, kerr.InvalidTxnState) || errors.Is(err, kerr.InvalidProducerEpoch) {
			continue // the transaction has ended or has got new records since the list `open` was made
		}
		message := "ended a transaction that was open in a log but not in the coordinator"
		if err != nil {
			message = "cannot end a transaction that is open in a log but not in the coordinator"
		}
		h.Logger.Warn(message, "topic", o.Partition.Topic, "partition", o.Partition.Partition,
			"producer", o.ProducerID, "epoch", o.Epoch, "committed", outcome == txn.Committed, "err", err)
	}
	return pending, nil
}

// waitForGroups waits until the groups are loaded. Before that, the group coordinator refuses markers for __consumer_offsets.
// waitForGroups gives up after groupsLoadLimit, because a damaged partition must not prevent the start of the broker.
func (h *Hanging) waitForGroups(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, groupsLoadLimit)
	defer cancel()
	if err := h.Groups.WaitLoaded(ctx, len(h.Set.Image().LedPartitions(metadata.ConsumerOffsetsTopic, h.NodeID))); err != nil {
		h.Logger.Warn("not all groups are loaded yet", "err", err)
	}
}

const groupsLoadLimit = 30 * time.Second

// txnPlace identifies a transaction in a log. An election can remove the marker from the log. Then the transaction is open
// again, and the old result "the marker will come" is wrong. The leader epoch is part of the identity, so `check` treats this
// transaction as a new one.
type txnPlace struct {
	partition   txn.TopicPartition
	leaderEpoch int32
	producerID  int64
	start       int64
}

func (o *openTxn) place() txnPlace {
	return txnPlace{o.Partition, o.leaderEpoch, o.ProducerID, o.start}
}

// Watch looks for hanging transactions each interval, until ctx ends. `limit` is the time for one look.
func (h *Hanging) Watch(ctx context.Context, interval, limit time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if err := h.check(ctx, limit); err != nil && ctx.Err() == nil {
			h.Logger.Warn("cannot look for hanging transactions, will retry", "err", err)
		}
	}
}

// check ends the hanging transactions that the previous call of check has already seen open. Most transactions are shorter than the
// time between two calls, so check rarely has to read the store.
func (h *Hanging) check(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	now := make(map[txnPlace]bool)
	var suspects []openTxn
	for _, o := range openTxns(h.Set) {
		willEnd, known := h.last[o.place()]
		now[o.place()] = willEnd
		if known && !willEnd {
			suspects = append(suspects, o)
		}
	}
	h.last = now
	pending, err := h.end(ctx, suspects)
	for _, o := range pending {
		now[o.place()] = true
	}
	return err
}
