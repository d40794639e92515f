package metadata

import (
	"errors"
	"fmt"
	"strconv"

	"blumfeld/controller/store"
)

// The levels of the stored formats: the keys and values in the store, the files of the logs, and the messages between nodes. A node
// writes something that belongs to a level only when [Image.Format] has reached this level. A program refuses a store with a higher
// level than its NewestFormat. The levels before Format3 are:
//
//   - 1: the store has the committed offsets of groups.
//   - 2: committed offsets are in __consumer_offsets, and the keys of a group contain the number of the group's partition of that
//     topic.
const (
	// Format3: the key of a transactional id contains the number of its partition of __transaction_state. Programs of this level do not
	// announce themselves; see Node.
	Format3 int16 = 3
	// Format4: see docs/operations/updates.md.
	Format4 int16 = 4
	// Format5: only the manifest of a log directory says which logs it has, and what they have lost.
	Format5 int16 = 5
	// Format6: each log has a lineage, and replicas compare it instead of their leader epochs.
	Format6 int16 = 6
	// Format7: topic and broker configurations can have the keys and values that only Kafka 3 accepts, group
	// configurations can have the queue settings, and log directories can have a journal.
	Format7 int16 = 7

	NewestFormat = Format7
)

// errFormat is returned for a store with a level that this program cannot read.
var errFormat = errors.New("metadata: written by a newer version of Blumfeld")

// formatRecord is the value of meta/format.
type formatRecord struct {
	level int16
	rev   int64
}

// Format returns the level of the stored formats that all nodes of the cluster can read. It never falls.
func (i *Image) Format() int16 { return i.format.level }

// SetFormat returns the transaction that changes the level of the Image's store.
func (i *Image) SetFormat(level int16) (store.Cond, store.Op) {
	return store.IfRevision(formatKey, i.format.rev), putFormat(level)
}

func putFormat(level int16) store.Op {
	return store.Put(formatKey, strconv.AppendInt(nil, int64(level), 10))
}

func decodeFormat(kv store.KV) (formatRecord, error) {
	level, err := strconv.ParseInt(string(kv.Value), 10, 16)
	if err != nil || int16(level) < Format3 || int16(level) > NewestFormat {
		return formatRecord{}, fmt.Errorf("%w: found format %q, but this binary supports formats up to %d", errFormat, kv.Value, NewestFormat)
	}
	return formatRecord{int16(level), kv.ModRevision}, nil
}

// UpgradeFormat returns the transaction that replaces the levels 1 and 2 by Format3. For another level it returns no operations. After
// the transaction, older programs refuse the store. kvs are all keys that begin with Prefix. The keys of groups and transactions have
// other prefixes: packages group and txn move them.
func UpgradeFormat(kvs []store.KV) ([]store.Cond, []store.Op) {
	for _, kv := range kvs {
		if kv.Key == formatKey && (string(kv.Value) == "1" || string(kv.Value) == "2") {
			return []store.Cond{store.IfRevision(formatKey, kv.ModRevision)}, []store.Op{putFormat(Format3)}
		}
	}
	return nil, nil
}
