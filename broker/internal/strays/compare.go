package strays

import (
	"context"
	"encoding/json"
	"fmt"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// The metadata proves nothing: it can be old, and an unclean election leaves no trace in it. So the proof is in the leader's log.

const (
	maxBatches = 1000    // of one question
	maxBytes   = 4 << 20 // after which a leader answers
	// rebuiltGap tells the jump of the leader epoch at a restore or a recovery from elections.
	rebuiltGap = 50_000
)

// batchDigest identifies a batch without its records.
type batchDigest struct {
	First, Last  int64
	Epoch, Count int32
	CRC          uint32
}

func digestOf(b batch.Batch) batchDigest {
	return batchDigest{b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), b.Count(), b.CRC()}
}

type question struct {
	Topic                  [16]byte
	Partition, LeaderEpoch int32
	Batches                []batchDigest
	Ends                   bool // the stray has no further batch
	// Replacing says that the asker is a replica, and will fetch the records again. Until then it is out of sync, and the
	// high watermark may wait for it, so the proof requires neither.
	Replacing    bool
	UncleanEpoch int32 // of the partition; only with Replacing
}

// end returns the offset after the last batch of the question.
func (q question) end() int64 {
	if len(q.Batches) == 0 {
		return 0
	}
	return q.Batches[len(q.Batches)-1].Last + 1
}

type answer struct {
	Found int // so many of the first batches are accounted for
	Bytes int // that the leader has read
}

// whole reports whether a partition has all its copies.
func whole(p metadata.PartitionState) bool {
	return p.Leader != metadata.NoLeader && !p.Damaged && !p.Recovering && len(p.ISR) >= len(p.Replicas)-len(p.Adding)
}

// canProve reports whether the leader of a partition in this state can answer the question.
func (q question) canProve(p metadata.PartitionState) bool {
	if q.Replacing {
		return p.Leader != metadata.NoLeader && !p.Damaged && !p.Recovering
	}
	return whole(p)
}

func (m *Manager) serveComparison(_ context.Context, c rpc.Call, _ rpc.Rights) (any, []byte, error) {
	var q question
	if len(c.Args) > 200*maxBatches || json.Unmarshal(c.Args, &q) != nil || len(q.Batches) > maxBatches {
		return nil, nil, fmt.Errorf("invalid request: must be a list of at most %d batches", maxBatches)
	}
	t, ok := m.Set.Image().TopicByID(q.Topic)
	if !ok {
		return nil, nil, errLater
	}
	p, err := m.Set.GetByID(t.ID, t.Name, q.Partition)
	if err != nil {
		return nil, nil, err
	}
	a, err := compare(p.Log(), q)
	if p.CheckLeader(q.LeaderEpoch) != nil || !q.canProve(p.State()) {
		err = errLater
	}
	return a, nil, err
}

// compare counts the batches that are committed in a log, or that retention or compaction have removed from it.
func compare(log *logstore.Log, q question) (a answer, err error) {
	at := log.Offsets()
	limit := at.HighWatermark
	if q.Replacing {
		limit = at.LogEnd
	}
	// The asker will delete a durable copy, so the page cache is no proof.
	if err := log.FlushTo(q.end()); err != nil {
		return a, err
	}
	var buf []byte
	for ; a.Found < len(q.Batches) && a.Bytes < maxBytes; a.Found++ {
		d, last := q.Batches[a.Found], q.Ends && a.Found == len(q.Batches)-1
		switch {
		case d.Last >= at.LogEnd, last && q.LeaderEpoch-d.Epoch >= rebuiltGap:
			return a, nil
		case d.Last >= limit:
			return a, errLater
		case d.Last < at.LogStart && q.Replacing && d.Epoch >= q.UncleanEpoch: // any follower discards such records
			continue
		case d.Last < at.LogStart && q.Replacing: // the leader may have lost them
			return a, nil
		case d.Last < at.LogStart && last: // nothing shows that the two logs were the same
			return a, nil
		case d.Last < at.LogStart:
			continue
		}
		slice, err := log.Read(d.Last, limit, 0, true)
		if err != nil {
			return a, err
		}
		buf, err = slice.AppendVerified(buf[:0])
		if slice.Release(); err != nil || len(buf) < batch.HeaderSize {
			return a, err
		}
		a.Bytes += len(buf)
		if own := batch.Batch(buf); digestOf(own) != d && !compacted(log, d, own) {
			return a, nil
		}
	}
	return a, nil
}

// compacted reports whether a log had a batch before a cleaning. `own` is its first batch from there on.
func compacted(log *logstore.Log, d batchDigest, own batch.Batch) bool {
	epoch, end, err := log.CertainEndForEpoch(d.Epoch)
	thinned := own.LastOffset() == d.Last && own.LeaderEpoch() == d.Epoch && (own.Count() < d.Count || own.HasDeleteHorizon())
	return err == nil && log.Config().Compact && epoch == d.Epoch && end > d.Last && (own.BaseOffset() > d.Last || thinned)
}
