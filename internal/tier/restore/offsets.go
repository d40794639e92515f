package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
	"blumfeld/broker/share/state"
	"blumfeld/controller/metadata"
	"blumfeld/internal/tier/snapshots"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// RestoreOffsets adds the committed offsets and share states of the bucket to the logs of a broker that is alone. It calls `merged` for
// each such log. `waits` means that the metadata will wait for other brokers.
func (r *Restore) RestoreOffsets(ctx context.Context, waits bool, merged func(context.Context, *logstore.Log) error) error {
	if !r.alone {
		return nil
	}
	image := r.controller.Image()
	logs, ends, err := r.localLogs(image)
	if err != nil {
		return err
	}
	l := lowering{image, ends, r.Now().UnixMilli()}
	for _, s := range r.parts {
		t, ok := r.part(s)
		if !ok || !t.Internal {
			continue
		}
		log, err := r.logOf(logs, t, s.Partition)
		if err == nil {
			err = l.merge(ctx, log, s.Body, t.Partitions[s.Partition].LeaderEpoch-1)
			if err == nil {
				err = merged(ctx, log)
			}
		}
		if err != nil {
			return fmt.Errorf("%s-%d: %w", t.Name, s.Partition, err)
		}
	}
	if waits || !r.HasServed {
		return r.createLogs(logs)
	}
	return nil
}

// localLogs returns the directories and end offsets of the logs of known topics. Any read error is fatal, because groups
// are rewound if a log appears to be missing.
func (r *Restore) localLogs(image *metadata.Image) (logDirs, map[replica.Key]int64, error) {
	logs, ends := make(logDirs), make(map[replica.Key]int64)
	for _, dir := range r.Dirs {
		listed := dir.Logs()
		if err := dir.Offline(); err != nil {
			return nil, nil, fmt.Errorf("log directory %s: %w", dir.Path(), err)
		}
		for _, found := range listed {
			if _, ok := image.TopicByID(found.TopicID); !ok {
				continue
			}
			logs[found] = dir
			generation, err := dir.History(found.Topic, found.Partition)
			if err != nil {
				return nil, nil, fmt.Errorf("%s in %s: %w", found.Folder(), dir.Path(), err)
			}
			if generation < image.Edition(found.TopicID, found.Partition).History {
				continue // the log becomes a stray at startup
			}
			log, err := r.Node.OpenLog(dir, found)
			if err != nil {
				return nil, nil, err
			}
			ends[replica.Key{Topic: found.TopicID, Partition: found.Partition}] = log.Offsets().LogEnd
		}
	}
	return logs, ends, nil
}

// lowering moves the progress of groups back to the records that are left. Otherwise they would skip new ones.
type lowering struct {
	image *metadata.Image
	ends  map[replica.Key]int64 // of the local logs
	now   int64
}

func (l lowering) end(topic [16]byte, n int32) int64 {
	return max(l.ends[replica.Key{Topic: topic, Partition: n}], l.image.Tier(topic, n).Next())
}

// merge appends the saved records that are newer than those of the log. So it can be repeated.
func (l lowering) merge(ctx context.Context, log *logstore.Log, saved []byte, epoch int32) error {
	own, end := snapshots.NewFold(log.Topic()), log.Offsets().LogEnd
	if err := replica.ReadBatches(ctx, func() *logstore.Log { return log }, end, own.Add); err != nil {
		return err
	}
	lower := l.offset
	if log.Topic() == metadata.ShareGroupStateTopic {
		lower = l.shareState
	}
	var records []batch.Record
	for len(saved) > 0 {
		b, rest, err := batch.Next(saved)
		if saved = rest; err != nil {
			return err
		}
		for r, err := range b.Records() {
			if err != nil {
				return err
			}
			if r.Value = lower(r); own.Lacks(r) {
				records = append(records, r)
			}
		}
	}
	if len(records) == 0 {
		return nil
	}
	if err := log.AppendAsFollower(snapshots.Batches(records, end, epoch)); err != nil {
		return err
	}
	err := log.Flush()
	log.SetHighWatermark(log.Offsets().LogEnd)
	return err
}

// offset returns the new value of a record of __consumer_offsets. Its retention begins again, because the group has lost its members.
func (l lowering) offset(r batch.Record) []byte {
	var key kmsg.OffsetCommitKey
	var v kmsg.OffsetCommitValue
	if key.ReadFrom(r.Key) != nil || key.Version > 1 || v.ReadFrom(r.Value) != nil {
		return r.Value
	}
	t, ok := l.image.Topic(key.Topic)
	if !ok || cmp.Or(v.TopicID, t.ID) != t.ID {
		return nil
	}
	v.Offset, v.LeaderEpoch = min(v.Offset, l.end(t.ID, key.Partition)), -1
	if !t.Mirrored() { // these offsets do not expire, and a new time would make one look like a client's, which the mirror leaves alone
		v.CommitTimestamp = l.now
	}
	return v.AppendTo(nil)
}

// shareState returns the new value of a record of __share_group_state.
func (l lowering) shareState(r batch.Record) []byte {
	k, s, ok, _ := state.Decode(r.Key, r.Value)
	if !ok || s.Kind != state.Snapshot {
		return r.Value
	}
	end := l.end(k.TopicID, k.Partition)
	s.Start, s.LeaderEpoch, s.Complete = min(s.Start, end), 0, min(s.Complete, 0)
	s.Batches = slices.DeleteFunc(s.Batches, func(b share.Batch) bool { return b.First >= end })
	for i := range s.Batches {
		b := &s.Batches[i]
		if b.Last = min(b.Last, end-1); s.Complete >= 0 && (b.Delivery == share.Acknowledged || b.Delivery == share.Archived) {
			s.Complete += int32(b.Last - b.First + 1)
		}
	}
	return s.AppendValue(nil)
}
