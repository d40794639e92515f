package offsetlog

import (
	"context"
	"math"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/protocol/batch"
)

// LoadForRewind is Load into a new planner.
func (l *Log) LoadForRewind(ctx context.Context, partition, epoch int32) (*group.RewindPlanner, error) {
	p, err := l.get(partition)
	if err != nil {
		return nil, err
	}
	planner := group.NewRewindPlanner()
	r := reader{to: planner, topics: make(map[string]string)}
	err = p.Replay(ctx, epoch, func(b batch.Batch) error {
		planner.BeginBatch(b.LeaderEpoch())
		return r.read(b)
	})
	return planner, err
}

// Rewind appends the result of [group.RewindPlanner.Plan], and waits until it is on disk.
func (l *Log) Rewind(ctx context.Context, partition, epoch int32, plan []group.RewoundOffset, nowMs int64) error {
	p, err := l.get(partition)
	if err != nil || len(plan) == 0 {
		return err
	}
	producerEpochs := make(map[int64]int16)
	for _, producer := range p.Log().Producers() {
		producerEpochs[producer.ProducerID] = producer.Epoch
	}
	var last replica.Appended
	for _, r := range plan {
		w := batch.NewBuilder()
		if r.ProducerID >= 0 {
			w.Transactional, w.BaseSequence = true, 0
			w.ProducerID, w.ProducerEpoch = r.ProducerID, producerEpochs[r.ProducerID]
		}
		r.TimeMs = nowMs
		buf := buffer{builder: w}
		buf.add([]group.OffsetRecord{r.OffsetRecord}, math.MaxInt)
		if w.Transactional {
			last, err = p.AmendTxn(w.Build(), epoch)
		} else {
			last, err = p.AppendAsCoordinator(w.Build(), epoch, replica.Verification{})
		}
		if err != nil {
			return err
		}
	}
	last.FlushDue = true
	return p.AwaitCommit(ctx, last)
}
