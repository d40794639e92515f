package logstore

import (
	"errors"
	"fmt"
	"testing"
	"testing/fstest"

	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

// TestLostCheckpoint imports a log in which Kafka's compaction has left gaps between segments. Then the process is
// killed, and the file with the recovery points is lost. The next start must find all records and the same log end. The
// same must hold after this broker has compacted the log again.
func TestLostCheckpoint(t *testing.T) {
	in := func(epoch int32, offset int64) []byte {
		b := batch.Batch(recordAt(offset))
		b.Stamp(offset, epoch)
		return b
	}
	from := fstest.MapFS{
		"t-0/00000000000000000000.log": {Data: in(0, 3)},
		"t-0/00000000000000000030.log": {}, // compaction has removed all records
		"t-0/00000000000000000060.log": {Data: append(in(3, 65), in(3, 70)...)},
		"t-0/00000000000000000071.log": {Data: in(3, 71)},
		"t-0/00000000000000000090.log": {},
		"t-0/leader-epoch-checkpoint":  {Data: []byte("0\n3\n0 0\n2 10\n3 40\n")},
	}
	for name, lose := range map[string]func(*vfs.Mem) error{
		"missing": func(m *vfs.Mem) error { return m.Remove("/data/" + recoveryPointFile) },
		"damaged": func(m *vfs.Mem) error {
			return vfs.WriteFileAtomic(m, "/data", "/data/"+recoveryPointFile, []byte("0\n7\nx"))
		},
	} {
		for _, compacted := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, compacted %t", name, compacted), func(t *testing.T) {
				mem := vfs.NewMem(nil)
				d := openTestDirManual(t, mem, &clock{startMs})
				if err := d.ImportLog(from, FoundLog{Topic: "t"}, false); err != nil {
					t.Fatal(err)
				}
				l := openTestLog(t, d, compactConfig())
				if err := l.FillGaps(); err != nil {
					t.Fatal(err)
				}
				want := "[3 65 70 71] 90 [{0 3} {2 10} {3 40}]"
				if compacted {
					want = "[71] 90 [{3 71}]" // all records have the same key
					l.SetHighWatermark(90)
					if _, err := NewCleaner(l.logger()).Clean(t.Context(), l, unlimitedCleaner); err != nil {
						t.Fatal(err)
					}
				}
				if err := d.Checkpoint(); err != nil {
					t.Fatal(err)
				}
				killed := mem.Clone()
				d.Close()
				if err := errors.Join(lose(killed), killed.Remove("/data/"+manifestFile)); err != nil {
					t.Fatal(err)
				}
				d = openTestDirManual(t, killed, &clock{startMs})
				defer d.Close()
				l = openTestLog(t, d, compactConfig())
				var offsets []int64
				for _, r := range readRecords(t, l) {
					offsets = append(offsets, r.offset)
				}
				if got := fmt.Sprint(offsets, l.Offsets().LogEnd, l.epochs.Entries()); got != want {
					t.Errorf("the log has the records, the end and the leader epochs %s, want %s", got, want)
				}
			})
		}
	}
}
