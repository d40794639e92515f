package strays

import (
	"testing"

	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

func TestCompare(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	at := func(offset int64, epoch int32) batchDigest { return digestOf(batch.Empty(offset, offset, epoch)) }
	other := at(1, 1)
	other.CRC++
	for name, c := range map[string]struct {
		stray     []batchDigest
		compact   bool
		replacing bool
		epoch     int32
		start     int64
		unclean   int32
		found     int
		err       error
	}{
		"the same":                             {stray: []batchDigest{at(0, 1), at(1, 1)}, found: 2},
		"other records in the same epoch":      {stray: []batchDigest{at(0, 1), other}, compact: true, found: 1},
		"a hole":                               {stray: []batchDigest{at(2, 1), at(3, 1)}},
		"compacted":                            {stray: []batchDigest{at(2, 1), at(3, 1)}, compact: true, found: 2},
		"compacted where the epoch is unknown": {stray: []batchDigest{at(4, 1)}, compact: true},
		"another epoch":                        {stray: []batchDigest{at(5, 1)}},
		"not committed":                        {stray: []batchDigest{at(6, 2)}, err: errLater},
		"not committed, but fetched again":     {stray: []batchDigest{at(6, 2)}, replacing: true, found: 1},
		"expired before a replacement":         {stray: []batchDigest{at(0, 1), at(1, 1)}, replacing: true, start: 1, found: 2},
		"lost in an unclean election":          {stray: []batchDigest{at(0, 1), at(1, 1)}, replacing: true, start: 1, unclean: 2},
		"beyond the end":                       {stray: []batchDigest{at(7, 2)}},
		"restored metadata":                    {stray: []batchDigest{at(0, 1)}, epoch: 100_001},
	} {
		d, err := logstore.OpenDir(vfs.NewMem(nil), "/logs", logstore.DirOptions{Manual: true})
		must(err)
		config := logstore.DefaultConfig()
		config.Compact = c.compact
		log, err := d.Open("t", 0, [16]byte{1}, config)
		must(err)
		for _, digest := range []batchDigest{at(0, 1), at(1, 1), at(3, 1), at(5, 2), at(6, 2)} {
			must(log.AppendAsFollower(batch.Empty(digest.First, digest.Last, digest.Epoch)))
		}
		log.SetHighWatermark(6)
		if c.start > 0 {
			_, err = log.DeleteRecordsBefore(c.start)
			must(err)
		}
		q := question{LeaderEpoch: c.epoch, Batches: c.stray, Ends: true, Replacing: c.replacing, UncleanEpoch: c.unclean}
		if a, err := compare(log, q); a.Found != c.found || err != c.err {
			t.Errorf("%s: %+v, %v", name, a, err)
		}
		if !log.IsFlushed(q.end()) {
			t.Errorf("%s: the leader's copy is not flushed", name)
		}
		must(d.Close())
	}
}
