package doctor

import (
	"strings"
	"testing"

	"blumfeld/internal/queue"
	"blumfeld/internal/queue/queuestatus"
)

// integration/commands tests the other findings against a broker.
func TestQueueFindings(t *testing.T) {
	stuckFor := func(ageMs int64) queue.Status {
		return queue.Status{Blockers: []queue.Blocker{{State: queue.Waiting, Deliveries: 2, Blocked: 1, AgeMs: ageMs}}}
	}
	full := func(counts queue.Counts, maxWindow int) queue.Status {
		return queue.Status{
			Counts: counts, Retrying: counts.Waiting, Window: 64, MaxWindow: maxWindow, WindowFull: true, Backlog: 1,
		}
	}
	oldEvents := queue.Status{Deleted: 1, DeletedAgoMs: 301_000, InvalidTimes: 1, InvalidTimeAgoMs: 301_000}
	for name, c := range map[string]struct {
		status       queue.Status
		want, remedy string
	}{
		"briefly stuck": {stuckFor(299_000), "stuck_key", "reject the record"},
		"long stuck":    {stuckFor(300_000), "!stuck_key", "reject the record"},
		"no memory":     {full(queue.Counts{InFlight: 64}, 2000), "!full_window", "blumfeld.share.queue.memory.bytes"},
		"outage":        {full(queue.Counts{Waiting: 64}, 64), "!full_window", "release records"},
		"old events":    {oldEvents, "", ""},
	} {
		c.status.Group, c.status.Topic = "workers", "jobs"
		a := queuestatus.Assess(c.status, queue.Rules{Ordered: true})
		reports := []Report{{Queues: []queuestatus.Assessment{a}}}
		d := Diagnose(Facts{Since: DefaultSince, Reports: reports}, nil)
		var kinds, remedies string
		for _, f := range d.Problems {
			kinds, remedies = kinds+"!"+f.Kind, remedies+f.Remedy
		}
		for _, f := range d.Advice {
			kinds, remedies = kinds+f.Kind, remedies+f.Remedy
		}
		if kinds != c.want || !strings.Contains(remedies, c.remedy) {
			t.Errorf("%s: found %q (%s), want %q with %q", name, kinds, remedies, c.want, c.remedy)
		}
	}
}
