package txn

import (
	"slices"
	"testing"
	"time"

	"blumfeld/controller/store"
	"blumfeld/internal/decision"
)

// TestOutcomes asks for the outcome of one open transaction, with each kind of stored state.
func TestOutcomes(t *testing.T) {
	tp := TopicPartition{"t", 0}
	decided := func(commit bool, leaderEpoch int32) decision.List {
		end := decision.Position{LeaderEpoch: leaderEpoch, Offset: 20}
		return decision.List{{Key: decision.Key{ProducerID: 7}, Commit: commit, First: 10, End: end}}
	}
	for _, c := range []struct {
		name   string
		stored metadata
		epoch  int16 // epoch of the open transaction; its producer id is 7
		want   Outcome
	}{
		{"open", metadata{producerID: 7, epoch: 3, state: Ongoing, partitions: []TopicPartition{tp}}, 3, Pending},
		{"open in another partition", metadata{producerID: 7, epoch: 3, state: Ongoing, partitions: []TopicPartition{{"t", 1}}}, 3, Aborted},
		{"being committed, new protocol", metadata{producerID: 7, epoch: 4, lastEpoch: 3, version: 2, state: PrepareCommit, partitions: []TopicPartition{tp}}, 3, Pending},
		{"being aborted", metadata{producerID: 7, epoch: 4, state: PrepareAbort, partitions: []TopicPartition{tp}}, 3, Pending},
		{"committed, old protocol", metadata{producerID: 7, epoch: 3, state: CompleteCommit, decisions: decided(true, 1)}, 3, Committed},
		{"some transaction was committed, old protocol", metadata{producerID: 7, epoch: 3, state: CompleteCommit}, 3, Aborted},
		{"committed under a former producer id", metadata{producerID: 9, state: Empty, decisions: decided(true, 1)}, 3, Committed},
		{"aborted before the open one", metadata{producerID: 7, epoch: 3, state: Ongoing, partitions: []TopicPartition{tp}, decisions: decided(false, 1)}, 3, Aborted},
		{"open at the offsets of a lost one", metadata{producerID: 7, epoch: 3, state: Ongoing, partitions: []TopicPartition{tp}, decisions: decided(true, 0)}, 3, Pending},
		{"open with a later epoch", metadata{producerID: 7, epoch: 4, state: Ongoing, partitions: []TopicPartition{tp}}, 3, Aborted},
		{"committed, new protocol", metadata{producerID: 7, epoch: 4, lastEpoch: 3, version: 2, state: CompleteCommit}, 3, Committed},
		{"committed with the last epoch", metadata{producerID: 9, prevProducerID: 7, epoch: 0, lastEpoch: maxEpoch - 1, version: 2, state: CompleteCommit}, maxEpoch - 1, Committed},
		{"a later transaction was committed, old protocol", metadata{producerID: 7, epoch: 3, state: CompleteCommit}, 2, Aborted},
		{"a later transaction was committed, new protocol", metadata{producerID: 7, epoch: 4, lastEpoch: 3, version: 2, state: CompleteCommit}, 2, Aborted},
		{"aborted", metadata{producerID: 7, epoch: 4, lastEpoch: 3, version: 2, state: CompleteAbort}, 3, Aborted},
		{"no transaction since InitProducerId", metadata{producerID: 7, epoch: 4, lastEpoch: 3, state: Empty}, 3, Aborted},
		{"another producer", metadata{producerID: 8, epoch: 3, state: Ongoing, partitions: []TopicPartition{tp}}, 3, Aborted},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := store.NewMem()
			c.stored.timeoutMs, c.stored.updated = 60_000, millis(time.Now())
			if c.stored.state == Ongoing {
				c.stored.start = c.stored.updated
			}
			_, _, err := s.Txn(t.Context(), nil, []store.Op{store.Put(idKey(1, "id"), c.stored.encode())})
			if err != nil {
				t.Fatal(err)
			}
			open := OpenTransaction{ProducerID: 7, Epoch: c.epoch, Partition: tp, Start: decision.Position{LeaderEpoch: 1, Offset: 10}}
			inDoubt := open
			inDoubt.InDoubt = true
			wantInDoubt, isDecided := map[State]Outcome{PrepareCommit: Committed, PrepareAbort: Aborted}[c.stored.state]
			if !isDecided {
				wantInDoubt = c.want
			}
			got, err := Outcomes(t.Context(), s, testPartitions, []OpenTransaction{open, inDoubt, {ProducerID: 100, Partition: tp}})
			if want := []Outcome{c.want, wantInDoubt, Aborted}; err != nil || !slices.Equal(got, want) {
				t.Errorf("Outcomes returns %v, want %v; error %v", got, want, err)
			}
		})
	}
}
