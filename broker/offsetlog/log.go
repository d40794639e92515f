package offsetlog

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/protocol/batch"
)

// Options are the options of a Log.
type Options struct {
	Partitions *replica.Set
	// PartitionOf returns the partition of a group's offsets.
	PartitionOf func(group string) int32
	Codec       batch.Codec // offsets.topic.compression.codec
}

// Log implements [group.OffsetLog] and [group.GroupLog]. Its methods are safe for concurrent use.
type Log struct {
	opts    Options
	buffers sync.Pool // of *buffer
}

// buffer is the memory in which a batch is built.
type buffer struct {
	key, value []byte
	builder    *batch.Builder
}

// New returns a Log.
func New(o Options) *Log {
	return &Log{opts: o, buffers: sync.Pool{New: func() any { return &buffer{builder: batch.NewBuilder()} }}}
}

// Partition implements [group.OffsetLog].
func (l *Log) Partition(group string) int32 { return l.opts.PartitionOf(group) }

func (l *Log) get(partition int32) (*replica.Partition, error) {
	return l.opts.Partitions.Get(metadata.ConsumerOffsetsTopic, partition)
}

// Append implements [group.OffsetLog].
func (l *Log) Append(partition, epoch int32, records []group.OffsetRecord, txn *group.OffsetTxn) (int, group.Wait, error) {
	p, err := l.get(partition)
	if err != nil {
		return 0, nil, replica.CoordinatorError(err)
	}
	buf := l.buffers.Get().(*buffer)
	defer l.buffers.Put(buf)
	var guard replica.Verification
	w := buf.builder
	w.Reset()
	w.Codec = l.opts.Codec
	w.ProducerID, w.ProducerEpoch, w.BaseSequence, w.Transactional = batch.NoProducerID, batch.NoProducerEpoch, batch.NoSequence, false
	if txn != nil {
		w.ProducerID, w.ProducerEpoch, w.BaseSequence, w.Transactional = txn.ProducerID, txn.Epoch, 0, true // the sequence number is always 0, as in Kafka
		guard, _ = txn.Guard.(replica.Verification)
	}
	config := p.Log().Config()
	n := buf.add(records, min(config.MaxMessageBytes, config.SegmentBytes))
	if n == 0 {
		return 0, nil, kerr.UnknownServerError // the strings of the first record are too long; Kafka throws an exception for such a record
	}
	at, err := p.AppendAsCoordinator(w.Build(), epoch, guard)
	if err != nil {
		return 0, nil, replica.CoordinatorError(err)
	}
	if slices.ContainsFunc(records[:n], func(r group.OffsetRecord) bool { return r.Flush }) {
		at.FlushDue = true
	}
	return n, waitFor(p, at), nil
}

// recordOverhead is the size of a record without its key and value, rounded up.
const recordOverhead = 40

// add adds records to the batch until the batch would be larger than maxBytes. It adds the first record even if
// this record alone is larger. It also stops before a record whose strings are too long for the format. It
// returns the number of added records, which is 0 if the first record has such strings.
func (b *buffer) add(records []group.OffsetRecord, maxBytes int) int {
	for i := range records {
		r := &records[i]
		if !fits(r) {
			return i
		}
		b.key = appendKey(b.key[:0], r)
		var value []byte
		if !r.Deleted {
			b.value = appendValue(b.value[:0], r)
			value = b.value
		}
		headers, size := headersOf(r)
		if i > 0 && b.builder.Size()+len(b.key)+len(value)+size+recordOverhead > maxBytes {
			return i
		}
		b.builder.Add(batch.Record{Timestamp: r.TimeMs, Key: b.key, Value: value, Headers: headers})
	}
	return len(records)
}

// BeginTxn implements [group.OffsetLog].
func (l *Log) BeginTxn(partition int32, producerID int64, epoch int16, implicitAdd bool) (guard group.TxnGuard, mustVerify bool, err error) {
	p, err := l.get(partition)
	if err != nil {
		return nil, false, replica.CoordinatorError(err)
	}
	guard, mustVerify, err = p.BeginVerification(producerID, epoch, batch.NoSequence, implicitAdd)
	return guard, mustVerify, replica.CoordinatorError(err)
}

// AppendMarker implements [group.OffsetLog].
func (l *Log) AppendMarker(partition, epoch int32, m group.TxnMarker) (group.Wait, error) {
	p, err := l.get(partition)
	if err != nil {
		return nil, replica.CoordinatorError(err)
	}
	at, err := p.AppendMarker(replica.Marker(m), epoch)
	if err != nil {
		return nil, replica.CoordinatorError(err)
	}
	return waitFor(p, at), nil
}

// Flush writes a partition's records to the disk.
func (l *Log) Flush(partition int32) error {
	p, err := l.get(partition)
	if err != nil {
		return err
	}
	return p.Log().Flush()
}

// waitFor returns the Wait of an append. It returns nil if the append does not have to wait for a flush or for other replicas.
func waitFor(p *replica.Partition, at replica.Appended) group.Wait {
	if p.Committed(at) {
		return nil
	}
	return waitLater(p, at)
}

func waitLater(p *replica.Partition, at replica.Appended) group.Wait {
	return func(ctx context.Context) error { return replica.CoordinatorError(p.AwaitCommit(ctx, at)) }
}
