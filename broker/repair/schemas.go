package repair

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"blumfeld/broker/internal/committed"
	"blumfeld/broker/registry"
	"blumfeld/broker/settings"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/logstore"
	"blumfeld/protocol/batch"
)

// schemas are the committed batches of the topic _schemas. In a file they are a second backup behind that of the metadata, where older versions
// stop reading. Its first value is the id of the topic, and the others are pieces of the batches.
type schemas struct {
	topic   [16]byte
	batches []byte
}

func (s schemas) write(ctx context.Context, w io.Writer) error {
	if len(s.batches) == 0 {
		return nil
	}
	part := store.NewMem()
	defer part.Close()
	for i, piece := range slices.AppendSeq([][]byte{s.topic[:]}, slices.Chunk(s.batches, store.MaxTxnBytes/2)) {
		if _, _, err := part.Txn(ctx, nil, []store.Op{store.Put(fmt.Sprintf("schemas/%09d", i), piece)}); err != nil {
			return err
		}
	}
	return metadata.WriteBackup(ctx, part, w)
}

func readSchemas(ctx context.Context, in *bufio.Reader) (s schemas, err error) {
	if _, err := in.Peek(1); err == io.EOF {
		return s, nil
	}
	part := store.NewMem()
	defer part.Close()
	if _, err := metadata.ReadBackup(ctx, in, part); err != nil {
		return s, fmt.Errorf("schemas: %w", err)
	}
	kvs, _, err := part.Range(ctx, "schemas/")
	for i, kv := range kvs {
		if i == 0 {
			copy(s.topic[:], kv.Value)
		} else {
			s.batches = append(s.batches, kv.Value...)
		}
	}
	return s, err
}

// schemaLog opens this node's log of the topic. It returns nil if there is none.
func (n *stopped) schemaLog() (*logstore.Log, error) {
	for _, dir := range n.dirs.All {
		for _, f := range dir.Logs() {
			if f.Topic == metadata.SchemasTopic && f.Partition == 0 {
				return dir.OpenWhole(f.Topic, 0, f.TopicID, settings.Log(n.Values.Topic(settings.ClaimedTopic(n.Values, f.Topic))))
			}
		}
	}
	return nil, n.checkOnline()
}

// ownSchemas reads the log of a stopped broker to its end, because the stored high watermark can be old.
func (n *stopped) ownSchemas() (s schemas, err error) {
	if err := n.dirs.Open(logstore.OpenDirOrOffline); err != nil {
		return s, err
	}
	log, err := n.schemaLog()
	if log == nil || err != nil {
		return s, err
	}
	at := log.Offsets()
	for from := at.LogStart; from < at.LogEnd; {
		read := log.ReadCommitted
		unsure := from >= at.LastStable
		if unsure {
			read = log.Read
		}
		slice, err := read(from, at.LogEnd, 1<<20, true)
		if err != nil {
			return s, err
		}
		filter := committed.NewFilter(slice.Aborted)
		run, err := slice.AppendTo(nil)
		if slice.Release(); err != nil || len(run) == 0 {
			return s, err
		}
		for len(run) > 0 {
			var b batch.Batch
			if b, run, err = batch.Next(run); err != nil || unsure && b.IsTransactional() {
				return s, err
			}
			if from = b.LastOffset() + 1; filter.IsVisible(b) {
				s.topic, s.batches = log.TopicID(), append(s.batches, b...)
			}
		}
	}
	return s, nil
}

// plain returns the batches outside of transactions, because the backup has no markers, and the offset behind them.
func (s schemas) plain() (run []byte, end int64, err error) {
	for rest := s.batches; len(rest) > 0; {
		var b batch.Batch
		if b, rest, err = batch.Next(rest); err != nil {
			return nil, 0, err
		}
		if end = b.LastOffset() + 1; !b.IsTransactional() {
			run = append(run, b...)
			continue
		}
		w := batch.NewBuilder()
		w.BaseOffset, w.LeaderEpoch = b.BaseOffset(), b.LeaderEpoch()
		for r, err := range b.Records() {
			if err != nil {
				return nil, 0, err
			}
			w.AddAt(r)
		}
		if w.Len() > 0 {
			run = append(run, w.Build()...)
		}
	}
	return run, end, nil
}

// restoreSchemas makes the schemas of a backup this node's log, unless that has as much. They keep their offsets and epochs, so a longer log on
// another broker wins the election.
func (n *stopped) restoreSchemas(ctx context.Context, s schemas, out io.Writer) error {
	run, end, err := s.plain()
	if len(run) == 0 || err != nil {
		return err
	}
	if !n.Values.HasRole("broker") {
		fmt.Fprintln(out, "schemas were not restored from the backup because this node is not a broker")
		return nil
	}
	log, err := n.schemaLog()
	if _, short := errors.AsType[*logstore.Shortfall](err); short { // it can still have more; the user decides with accept-loss
		return nil
	}
	if err != nil || log != nil && (log.TopicID() != s.topic || log.Offsets().LogEnd >= end) {
		return err
	}
	if log != nil {
		if err := log.Dir().CloseAsStray(log); err != nil {
			return err
		}
	}
	dir := n.dirs.All[0]
	dir.Forget(metadata.SchemasTopic, 0)
	if log, err = n.openLog(dir, logstore.FoundLog{Topic: metadata.SchemasTopic, TopicID: s.topic}); err != nil {
		return err
	}
	if err := log.AppendAsFollower(run); err != nil {
		return fmt.Errorf("cannot restore schemas: %w", err)
	}
	if err := log.Flush(); err != nil {
		return fmt.Errorf("cannot restore schemas: %w", err)
	}
	if err := registry.SkipIDs(ctx, n.store); err != nil {
		return fmt.Errorf("cannot restore schemas: %w", err)
	}
	fmt.Fprintln(out, "schemas were restored from the backup: newer schemas are lost unless another broker has them")
	return nil
}
