package steward

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/broker/registry"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/tier"
	"blumfeld/internal/tier/estate"
)

// ownTopics have state that is not in the metadata, and cannot be tiered.
func ownTopics() []string {
	return []string{metadata.SchemasTopic, metadata.ConsumerOffsetsTopic, metadata.ShareGroupStateTopic}
}

// uploads is what only the job with the snapshots uses.
type uploads struct {
	lineage string
	owner   tier.Owner
	saved   map[string]any // for each part, what its last snapshot came from; nil until `owner` has its claim
	idle    map[tier.Folder]estate.Idle
}

// upload saves the parts that have changed.
func (s *Steward) upload(ctx context.Context, image *metadata.Image) (err error) {
	if s.lineage == "" {
		if s.lineage, err = lineage(ctx, s.o.Store); err != nil {
			return err
		}
	}
	// A new machine that is started before `recover` must not leave a second cluster in the bucket.
	owner := image.TierOwner()
	if owner.ReadOnly || config.TierReadOnly.Of(s.o.Values()) || image.TopicCount() == 0 && s.saved == nil {
		return nil
	}
	if s.saved == nil || owner != s.owner {
		if err := owner.Check(ctx, s.o.Bucket, s.cluster.ID); err != nil {
			return err
		}
		if err := s.cluster.Claim(ctx, owner.Generation, s.lineage); err != nil {
			return err
		}
		s.owner, s.saved = owner, make(map[string]any)
	}
	if !s.presides(image) {
		delete(s.saved, estate.MetadataPart)
	} else if err := s.saveMetadata(ctx); err != nil {
		return err
	}
	for _, name := range ownTopics() {
		t, _ := image.Topic(name)
		for n := range image.LedPartitions(name, s.o.NodeID) {
			if err = cmp.Or(err, s.savePartition(ctx, t, n)); errors.Is(err, tier.ErrReadOnly) { // one damaged log must not stop the others
				return err
			}
		}
	}
	return cmp.Or(err, s.saveIdle(ctx))
}

func lineage(ctx context.Context, s store.Store) (string, error) {
	const key = metadata.TierLineageKey
	for {
		kvs, _, err := s.Range(ctx, key)
		if len(kvs) > 0 {
			return string(kvs[0].Value), err
		}
		if err == nil {
			_, _, err = s.Txn(ctx, []store.Cond{store.IfAbsent(key)}, []store.Op{store.Put(key, []byte(rand.Text()))})
		}
		if err != nil {
			return "", err
		}
	}
}

// save uploads a part unless `source` is as for its last snapshot. `take` gets the newest metadata.
func (s *Steward) save(ctx context.Context, part string, source any, take func(*metadata.Image) (estate.Snapshot, error)) error {
	if s.saved[part] == source {
		return nil
	}
	delete(s.saved, part)
	err := s.cluster.Save(ctx, s.owner, part, func() (estate.Snapshot, error) {
		now := s.o.Now()
		image, err := s.o.Controller.Sync(ctx)
		if err != nil {
			return estate.Snapshot{}, err
		}
		snapshot, err := take(image)
		snapshot.Time, snapshot.Revision = now.UnixMilli(), image.Revision()
		return snapshot, err
	})
	switch err {
	case nil:
		s.saved[part] = source
	case errSkip:
		return nil
	}
	return err
}

func (s *Steward) saveMetadata(ctx context.Context) error {
	var body bytes.Buffer
	read := func() error {
		body.Reset()
		return metadata.WriteBackup(ctx, forBucket{s.o.Store}, &body)
	}
	if err := read(); err != nil {
		return err
	}
	err := s.save(ctx, estate.MetadataPart, sha256.Sum256(body.Bytes()), func(image *metadata.Image) (estate.Snapshot, error) {
		if !s.presides(image) {
			return estate.Snapshot{}, errSkip
		}
		v, err := s.o.Values(), read()
		defaults := v.Topic(nil)
		return estate.Snapshot{Authorizer: v.Policy() != nil, RetentionMs: defaults.RetentionMs, RetentionBytes: defaults.RetentionBytes, Body: body.Bytes()}, err
	})
	if s.saved[estate.MetadataPart] != nil { // the second read can differ
		s.saved[estate.MetadataPart] = sha256.Sum256(body.Bytes())
	}
	return err
}

// forBucket shows a backup only the keys that outlive the machines. So a recovered cluster has no transactions, and no members of groups.
type forBucket struct{ store.Store }

func (f forBucket) Range(ctx context.Context, _ string) (kept []store.KV, _ int64, _ error) {
	for _, prefix := range []string{metadata.Prefix, registry.IDsPrefix, metadata.TierStatePrefix} {
		kvs, _, err := f.Store.Range(ctx, prefix)
		if err != nil {
			return nil, 0, err
		}
		for _, kv := range kvs {
			if value, ok := metadata.ForBucket(kv, portable); ok {
				kept = append(kept, store.KV{Key: kv.Key, Value: value})
			}
		}
	}
	return kept, 0, nil
}

// portable reports whether a dynamic setting of brokers is no secret, and works without the secrets and files of their machines.
func portable(key string) bool {
	if strings.Contains(key, "ssl.") || strings.Contains(key, "sasl.") || strings.Contains(key, "listener") {
		return false
	}
	entries := config.Values{}.With(nil, map[string]string{key: ""}).DescribeClusterDefaults([]string{key})
	return len(entries) == 1 && !entries[0].Sensitive
}

// led returns a partition if both the image and the replica say that this broker leads it.
func (s *Steward) led(image *metadata.Image, id [16]byte, n int32) *replica.Partition {
	t, ok := image.TopicByID(id)
	if !ok || t.Partitions[n].Leader != s.o.NodeID {
		return nil
	}
	p, err := s.o.Set.GetByID(id, t.Name, n)
	if err != nil || p.CheckLeader(t.Partitions[n].LeaderEpoch) != nil {
		return nil
	}
	return p
}

func (s *Steward) savePartition(ctx context.Context, t *metadata.Topic, n int32) error {
	p := s.led(s.o.Controller.Image(), t.ID, n)
	if p == nil || t.Name == metadata.SchemasTopic && n > 0 {
		return nil
	}
	// The end of the log, because the high watermark of a new leader can be below the last snapshot.
	epoch, end := p.State().LeaderEpoch, p.Log().Offsets().LogEnd
	if end == 0 { // it may have lost its records
		return nil
	}
	return s.save(ctx, fmt.Sprintf("%s-%d", t.Name, n), [...]any{t.ID, epoch, end}, func(image *metadata.Image) (_ estate.Snapshot, err error) {
		snapshot := estate.Snapshot{Topic: t.Name, TopicID: metadata.FormatID(t.ID), Partition: n, Partitions: len(t.Partitions)}
		switch f := NewFold(t.Name); {
		case s.led(image, t.ID, n) == nil:
			return snapshot, errSkip
		case t.Name != metadata.SchemasTopic:
			err = replica.ReadBatches(ctx, p.Log, end, f.Add)
			snapshot.Body = Batches(f.Records(), 0, 0)
		case p.Log().Offsets().LastStable < end: // the registry shows only committed records, so the next round tries again
			return snapshot, errSkip
		default:
			_, snapshot.Body, err = s.o.Schemas(ctx)
		}
		if p.CheckLeader(epoch) != nil {
			return snapshot, errSkip
		}
		return snapshot, err
	})
}

// saveIdle notes which partitions have nothing to upload.
func (s *Steward) saveIdle(ctx context.Context) error {
	now := s.o.Now().UnixMilli()
	image, err := s.o.Controller.Sync(ctx)
	if err != nil {
		return err
	}
	idle := make(map[tier.Folder]estate.Idle)
	for t := range image.Topics() {
		if !image.Tiered(t) {
			continue
		}
		for n := range int32(len(t.Partitions)) {
			f, at := tier.FolderOf(s.cluster.ID, image.Edition(t.ID, n).String(), n), image.Tier(t.ID, n)
			if p := s.led(image, t.ID, n); p != nil && at.Live() && p.Log().Offsets().LogEnd <= at.Next() {
				idle[f] = estate.Idle{End: at.End, Time: now}
			} else if old := s.idle[f]; old.Time > at.Complete {
				idle[f] = old
			}
		}
	}
	if s.idle = idle; len(idle) == 0 {
		return nil
	}
	return s.cluster.SaveIdle(ctx, s.owner, s.o.NodeID, idle)
}
