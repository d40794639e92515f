package replica

import (
	"testing"
	"time"

	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// A power failure at the end of a move leaves two logs. The shorter one can have the newer start.
func TestChosenLogKeepsDeletion(t *testing.T) {
	_, image := oneTopic(t)
	topic, _ := image.Topic("t")
	fs := vfs.NewMem(time.Now)
	for path, at := range map[string]logstore.Offsets{"/a": {LogEnd: 5}, "/b": {LogStart: 2, LogEnd: 3}} {
		d, err := logstore.OpenDir(fs, path, logstore.DirOptions{NodeID: self})
		succeed(t, err)
		log, err := d.Open("t", 0, topic.ID, logstore.DefaultConfig())
		succeed(t, err)
		p := newPartition(self, "t", 0, log, 1)
		apply(t, p, state(self, 0, self))
		for range at.LogEnd {
			mustAppend(t, p)
		}
		_, err = p.DeleteRecordsBefore(at.LogStart)
		succeed(t, err)
		succeed(t, d.Close())
	}
	m := newMoveFixture(t, fs, image, 1)
	defer m.close()
	if at := m.partition().Log().Offsets(); at.LogStart != 2 || at.LogEnd != 5 {
		t.Errorf("the log has %+v, want the offsets 2 to 5", at)
	}
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
