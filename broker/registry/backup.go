package registry

import (
	"context"
	"errors"
	"math"
	"strconv"

	"blumfeld/broker/registry/journal"
	"blumfeld/controller/store"
	"blumfeld/schema/registry"
)

// Batches returns the id of the topic and its committed batches, for a backup.
func (s *Service) Batches(ctx context.Context) (topic [16]byte, batches []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	term, err := s.journal.Term(ctx)
	for page := (journal.Page{More: true}); err == nil && page.More; {
		if page, err = s.journal.Read(ctx, term, page.Next); page.Anew {
			batches = nil
		}
		batches, err = append(batches, page.Batches...), errors.Join(err, ctx.Err())
	}
	return term.Topic, batches, err
}

// SkipIDs is for schemas that come from a backup. Records can have the ids of later ones, which no new schema may get.
func SkipIDs(ctx context.Context, s store.Store) error {
	kvs, _, err := s.Range(ctx, idsPrefix)
	for _, kv := range kvs {
		if id, damaged := strconv.Atoi(string(kv.Value)); err == nil && damaged == nil && id < math.MaxInt32-2*idGap {
			_, _, err = s.Txn(ctx, nil, []store.Op{store.Put(kv.Key, []byte(strconv.Itoa(id+idGap)))})
		}
	}
	return err
}

// IDsPrefix begins the keys with the highest ids in the metadata store.
const IDsPrefix = idsPrefix

// SkipAllIDs is SkipIDs for metadata that can be older than the first schema.
func SkipAllIDs(ctx context.Context, s store.Store) error {
	key := idKey(registry.DefaultContext)
	if _, _, err := s.Txn(ctx, []store.Cond{store.IfAbsent(key)}, []store.Op{store.Put(key, []byte("0"))}); err != nil {
		return err
	}
	return SkipIDs(ctx, s)
}
