package selfcheck

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/internal/status"
)

func TestPromotionThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := mirror.Condition{Name: "old", Sealing: []mirror.Progress{{Topic: "new", Began: time.Now()}, {Topic: "slow", Began: time.Now().Add(-time.Hour)}}}
		for name, phase := range map[string]metadata.CopyPhase{"-half": metadata.Copying, "nearly": metadata.Sealing} {
			addStates(&c, &metadata.Topic{Name: name, Partitions: []metadata.PartitionState{{Copy: &metadata.Copy{Phase: metadata.Promoted}}, {Copy: &metadata.Copy{Phase: phase}}}})
		}
		var v status.Verdict
		checkPromotion(&v, c)
		if p := v.Problems; len(p) != 2 || !slices.Equal(p[0].Subjects, []string{"slow-0"}) || !slices.Equal(p[1].Commands[0].Args, []string{"mirror", "promote", "--", "old", "-half"}) {
			t.Errorf("the problems are %#v", p)
		}
	})
}
