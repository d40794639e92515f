package rollback

import (
	"testing"
	"time"
)

func TestOneBackupNeverGivesTheSameProducerIDs(t *testing.T) {
	const used = 100_000 // between two restores
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, next := range map[string]int64{
		"never recovered":       5000,
		"soon after a recovery": firstProducerID(5000, start) + 5000,
		"the clock is behind":   firstProducerID(5000, start.AddDate(1, 0, 0)),
	} {
		taken := []int64{next}
		for _, later := range []time.Duration{time.Second, 24 * time.Second, 10 * time.Minute, time.Hour + time.Second, 24 * time.Hour} {
			first := firstProducerID(next, start.Add(later))
			for _, earlier := range taken {
				if first < next+producerIDGap || max(first-earlier, earlier-first) < used {
					t.Errorf("%s: a restore after %v continues at %d, but the ids from %d on are taken", name, later, first, earlier)
				}
			}
			taken = append(taken, first)
		}
	}
}
