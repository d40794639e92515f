package router

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/share"
	"blumfeld/broker/share/coordinator"
	"blumfeld/broker/share/state"
	"blumfeld/internal/kafka/wire"
)

// Write implements [share.Store]. It always asks the coordinator on this broker first, without a look at the metadata. If this coordinator
// has the state, the write is often complete immediately. Otherwise the coordinator refuses the write, and Wait asks the right one.
func (r *Router) Write(k share.Key, leaderEpoch int32, changes share.Changes) share.Writing {
	return &writing{r, k, leaderEpoch, changes, r.Local.Write(k, leaderEpoch, changes)}
}

// writing implements share.Writing.
type writing struct {
	*Router
	key         share.Key
	leaderEpoch int32
	changes     share.Changes
	first       *coordinator.Call // the first attempt
}

// Done implements share.Writing.
func (w *writing) Done() bool {
	if !w.first.Done() {
		return false
	}
	_, err := w.first.Wait(w.ctx)
	return final(err)
}

// Wait implements share.Writing.
func (w *writing) Wait(ctx context.Context) error {
	_, err := w.first.Wait(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if final(err) {
		return err
	}
	_, err = w.ask(ctx, w.key, func() *coordinator.Call { return w.Local.Write(w.key, w.leaderEpoch, w.changes) }, func(to target) (*state.State, error) {
		return nil, w.send(ctx, to)
	})
	return err
}

// send sends the changes to the coordinator on another broker.
func (w *writing) send(ctx context.Context, to target) error {
	p := kmsg.WriteShareGroupStateRequestTopicPartition{
		Partition: w.key.Partition, LeaderEpoch: w.leaderEpoch, StateEpoch: w.changes.Epoch, StartOffset: w.changes.Start, DeliveryCompleteCount: w.changes.Complete,
	}
	if w.changes.Rewind {
		p.UnknownTags.Set(wire.RewindTag, nil)
	}
	for _, b := range w.changes.Batches {
		p.StateBatches = append(p.StateBatches, kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch{
			FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.Delivery), DeliveryCount: b.Count,
		})
	}
	t, err := w.write.ask(ctx, to, kmsg.WriteShareGroupStateRequestTopic{
		TopicID: w.key.TopicID, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{p},
	})
	_, err = only(t.Partitions, err, func(p *kmsg.WriteShareGroupStateResponseTopicPartition) (int16, *string) {
		return p.ErrorCode, p.ErrorMessage
	})
	return err
}
