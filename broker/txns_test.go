package broker

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// TestOldTransactionalIDs starts a broker with the metadata of an older version; see useOldTxnLayout. One producer continues its open
// transaction. The outcome of another transaction is decided, but its marker is not written yet.
func TestOldTransactionalIDs(t *testing.T) {
	protocols(t, func(t *testing.T, isNew bool) {
		k := startKillable(t, nil)
		c := k.dial()
		c.createTopic("t", 2)
		open, decided := k.transactional("open", isNew), k.transactional("decided", isNew)
		for range 3 { // so that the logs have markers, which have coordinator epochs
			open.mustProduce("t", 0, "a")
			open.mustEnd(true)
			decided.mustProduce("t", 1, "b")
			decided.mustEnd(true)
		}
		open.mustProduce("t", 0, "c")
		decided.mustProduce("t", 1, "d")
		k.mortal.armed.Store(true)
		decided.Send(decided.endRequest(true))
		k.waitKilled()
		k.useOldTxnLayout()

		k.begin(nil)
		c = k.dial()
		c.awaitReadable("t", 1, "b", "b", "b", "d")
		open.client = k.dial()
		open.mustEnd(true)
		c.awaitReadable("t", 0, "a", "a", "a", "c")
		kvs, _, err := k.meta.Range(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		for _, kv := range kvs {
			if strings.HasPrefix(kv.Key, "txns/t/") || kv.Key == "meta/format" && string(kv.Value) != fmt.Sprint(metadata.NewestFormat) {
				t.Errorf("the store still has the key %s with the value %q of the older version", kv.Key, kv.Value)
			}
		}
	})
}

// useOldTxnLayout changes the store to metadata format 2. In this format, one key has the coordinator epoch of all transactional ids.
func (k *killable) useOldTxnLayout() {
	k.t.Helper()
	kvs, _, err := k.meta.Range(k.t.Context(), "txns/")
	if err != nil {
		k.t.Fatal(err)
	}
	owner := append([]byte{1}, make([]byte, 16)...) // version and token
	ops := []store.Op{store.Put("meta/format", []byte("2")), store.DeletePrefix("txns/"), store.Put("txns/owner/0", binary.AppendVarint(owner, 9))}
	for _, kv := range kvs {
		if rest, ok := strings.CutPrefix(kv.Key, "txns/p/"); ok {
			_, id, _ := strings.Cut(rest, "/")
			ops = append(ops, store.Put("txns/t/"+id, kv.Value))
		}
	}
	if _, _, err := k.meta.Txn(k.t.Context(), nil, ops); err != nil {
		k.t.Fatal(err)
	}
}
