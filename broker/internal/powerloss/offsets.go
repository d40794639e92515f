package powerloss

import (
	"context"
	"math"

	"blumfeld/broker/offsetlog"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
)

// RewindOffsets lowers the committed offsets that are beyond the end of their logs. Otherwise a group that commits no
// leader epoch would skip the next records. It must run after the logs are open and before the coordinators start.
// Only a single node has such a moment, in which it knows all logs and nobody writes.
//
// Deviation: Kafka keeps these offsets.
func (s *Start) RewindOffsets(ctx context.Context) error {
	if !s.o.Alone || len(s.exposed) == 0 {
		return nil
	}
	log := offsetlog.New(offsetlog.Options{Partitions: s.o.Set})
	for partition, epoch := range s.o.Image().LedPartitions(metadata.ConsumerOffsetsTopic, s.o.NodeID) {
		err := s.rewindPartition(ctx, log, partition, epoch)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil { // a full disk must not prevent the start
			s.o.Logger.Error("cannot rewind committed offsets, so groups may skip records",
				"topic", metadata.ConsumerOffsetsTopic, "partition", partition, "err", err)
		}
	}
	return nil
}

func (s *Start) rewindPartition(ctx context.Context, log *offsetlog.Log, partition, epoch int32) error {
	plan, err := group.PlanRewind(ctx, log, partition, epoch, s.logEnd)
	if err != nil {
		return err
	}
	if err := log.Rewind(ctx, partition, epoch, plan, s.o.Now().UnixMilli()); err != nil {
		return err
	}
	for _, r := range plan {
		s.o.Logger.Warn("a group was ahead of the log and is rewound",
			"group", r.Group, "topic", r.Topic, "partition", r.Partition, "offset", r.Offset)
	}
	return nil
}

// logEnd returns the highest valid offset of a group. There is no limit if the log has lost nothing or is offline.
func (s *Start) logEnd(tp group.TopicPartition) int64 {
	t, ok := s.o.Image().Topic(tp.Topic)
	if !ok || !s.mayHaveLost(t, tp.Partition) {
		return math.MaxInt64
	}
	p, err := s.o.Set.Get(tp.Topic, tp.Partition)
	if err != nil || p.CheckLeader(-1) != nil {
		return math.MaxInt64
	}
	return p.Offsets().LogEnd
}
