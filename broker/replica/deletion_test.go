package replica

import (
	"testing"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// After an unclean election, new records get offsets that an earlier leader has deleted.
func TestDeletionSparesLaterEpochs(t *testing.T) {
	p := testPartition(t, logstore.DefaultConfig(), self)
	apply(t, p, state(self, 1, self))
	for epoch := int32(3); epoch < 6; epoch++ {
		mustAppend(t, p)
		next := state(self, epoch, self)
		next.Deleted = &metadata.Deletion{Below: 10, LeaderEpoch: 2}
		if apply(t, p, next); p.Log().Offsets().LogStart != 1 {
			t.Errorf("in epoch %d the log is %+v, want the start 1", epoch, p.Log().Offsets())
		}
	}
}
