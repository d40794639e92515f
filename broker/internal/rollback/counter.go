package rollback

import (
	"context"
	"fmt"
	"strconv"

	"blumfeld/controller/store"
)

const (
	countersPrefix = "marks/" // outside of metadata.Prefix, so that a counter makes no new Image
	void           = "void"   // the cluster knows already that the broker can have seen more
)

func counterKey(id int32) string { return fmt.Sprintf("%s%d/", countersPrefix, id) }

// seenCounter is what the store has for one broker.
type seenCounter struct {
	number        int64
	void          bool
	written, read int64 // revisions; `written` is 0 without a counter
}

func readCounter(ctx context.Context, s store.Store, id int32) (seenCounter, error) {
	kvs, revision, err := s.Range(ctx, counterKey(id))
	if err != nil || len(kvs) == 0 {
		return seenCounter{read: revision}, err
	}
	number, err := strconv.ParseInt(string(kvs[0].Value), 10, 63)
	return seenCounter{number: number, void: err != nil, written: kvs[0].ModRevision, read: revision}, nil
}

// ResetCounters is for a store that node `id` has just filled. Any other broker that returns without being awaited then finds it old.
func ResetCounters(ctx context.Context, s store.Store, id int32) error {
	_, _, err := s.Txn(ctx, nil, []store.Op{store.DeletePrefix(countersPrefix)})
	if err == nil {
		_, _, err = s.Txn(ctx, nil, []store.Op{store.Put(counterKey(id), []byte(void))})
	}
	return err
}
