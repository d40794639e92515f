package powerloss

import (
	"io/fs"
	"syscall"
	"testing"

	"blumfeld/logstore/vfs"
)

func TestUnreadableJournalMarkerCountsAsLoss(t *testing.T) {
	for cause, want := range map[error]bool{fs.ErrNotExist: false, syscall.EIO: true} {
		disk := vfs.Inject(vfs.NewMem(nil), func(vfs.Op) error { return cause })
		s := &Start{o: Options{FS: disk}}
		if got := s.hadCorruptJournal("/data"); got != want {
			t.Errorf("with the error %q, hadCorruptJournal returned %t", cause, got)
		}
	}
}
