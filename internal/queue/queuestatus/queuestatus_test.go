package queuestatus

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"blumfeld/internal/queue"
)

func TestIsStuck(t *testing.T) {
	for name, c := range map[string]struct {
		blocker queue.Blocker
		want    bool
	}{
		"not due":              {queue.Blocker{State: queue.Waiting, WaitMs: 3_600_000}, false},
		"in a member's buffer": {queue.Blocker{State: queue.InFlight, Deliveries: 1, AgeMs: 45_000}, false},
		"renewed":              {queue.Blocker{State: queue.InFlight, Deliveries: 1, AgeMs: 60_000}, true},
		"short outage":         {queue.Blocker{State: queue.Waiting, Deliveries: 3, AgeMs: 19_000}, false},
		"long backoff":         {queue.Blocker{State: queue.Waiting, Deliveries: 1, AgeMs: 20_000}, true},
		"expired lock":         {queue.Blocker{State: queue.InFlight, Deliveries: 2, AgeMs: 30_000}, true},
	} {
		if got := IsStuck(c.blocker); got != c.want {
			t.Errorf("%s: stuck: %v, want %v", name, got, c.want)
		}
	}
}

func TestCauseOf(t *testing.T) {
	type edit func(*queue.Status)
	counts := func(ready, inFlight, waiting, blocked int) edit {
		return func(s *queue.Status) {
			s.Counts = queue.Counts{Ready: ready, InFlight: inFlight, Waiting: waiting, Blocked: blocked}
		}
	}
	blocker := func(state queue.State, deliveries int, ageMs int64) func(blocked int) edit {
		return func(blocked int) edit {
			b := queue.Blocker{Offset: 7, State: state, Deliveries: deliveries, AgeMs: ageMs, Blocked: blocked}
			return func(s *queue.Status) { s.Blockers = append(s.Blockers, b) }
		}
	}
	busy, stuck := blocker(queue.InFlight, 1, 10), blocker(queue.InFlight, 2, 40_000)
	notDue := blocker(queue.Waiting, 0, 0)
	dueIn := func(d time.Duration) edit { return func(s *queue.Status) { s.NextDueMs = d.Milliseconds() } }
	shrunk := func(s *queue.Status) { s.MaxWindow = 2000 }
	retrying := func(s *queue.Status) { s.Retrying = s.Waiting }
	noBacklog := func(s *queue.Status) { s.Backlog = 0 }

	ordered, delay := queue.Rules{Ordered: true}, queue.Rules{Delay: time.Minute}
	header, both := queue.Rules{TimeHeader: "due"}, queue.Rules{Delay: time.Minute, TimeHeader: "due"}
	for _, c := range []struct {
		name    string
		rules   queue.Rules
		edits   []edit
		want    Cause
		mention string
	}{
		{"busy members", ordered, []edit{counts(0, 100, 0, 0)}, NotStarved, ""},
		{"few keys", ordered, []edit{counts(0, 2, 0, 98), busy(60), busy(38)}, NotStarved, ""},
		{"ready records", ordered, []edit{counts(5, 1, 0, 94), stuck(94)}, NotStarved, ""},
		{"nothing held back", ordered, []edit{counts(0, 1, 0, 99), stuck(99), noBacklog}, NotStarved, ""},
		{"hot key", ordered, []edit{counts(0, 11, 0, 89), busy(89)}, HotKey, "89 records behind offset 7"},
		{"stuck key", ordered, []edit{counts(0, 1, 0, 99), stuck(99)}, StuckKey, "offset 7 is stuck"},
		{"stuck keys", ordered, []edit{counts(0, 3, 0, 97), stuck(33), stuck(32), stuck(32)}, StuckKey, "3 keys"},
		{"minor stuck key", ordered, []edit{counts(0, 95, 0, 5), stuck(5)}, NotStarved, ""},
		{"fixed delay", delay, []edit{counts(0, 3, 97, 0), dueIn(time.Second)}, NotStarved, ""},
		{"fixed delay, one key", delay, []edit{counts(0, 2, 1, 97), notDue(97)}, NotStarved, ""},
		{"fixed delay, no memory", delay, []edit{counts(0, 0, 100, 0), shrunk}, NotStarved, ""},
		{"fixed delay, unused header", both, []edit{counts(0, 0, 100, 0), dueIn(time.Minute)}, NotStarved, ""},
		{"header beyond the delay", both, []edit{counts(0, 0, 100, 0), dueIn(time.Hour)}, HeaderTimes, "due in 1h"},
		{"header, one key", header, []edit{counts(0, 2, 1, 97), notDue(97)}, HeaderTimes, "their headers"},
		{"header, hot key", header, []edit{counts(0, 1, 2, 97), busy(97)}, HotKey, "one key's backlog"},
		{"outage", header, []edit{counts(0, 1, 99, 0), retrying}, Backoff, "99 records in retry backoff"},
		{"no memory", ordered, []edit{counts(0, 100, 0, 0), shrunk}, Memory, "from 2000 to 100 records"},
	} {
		s := queue.Status{Topic: "jobs", Window: 100, MaxWindow: 100, WindowFull: true, Backlog: 5}
		for _, edit := range c.edits {
			edit(&s)
		}
		a := Assess(s, c.rules)
		got, text := a.Cause, a.Explain()
		if got != c.want || !strings.Contains(text, c.mention) || (text == "") != (c.want == NotStarved) {
			t.Errorf("%s: cause %q (%s), want %q with %q", c.name, got, text, c.want, c.mention)
		}
	}
}

func TestTopBlockersKeepStuckOnes(t *testing.T) {
	busy := queue.Status{Topic: "a"}
	for i := range queue.MaxBlockers {
		busy.Blockers = append(busy.Blockers, queue.Blocker{Offset: int64(i), Blocked: 50 - i})
	}
	quiet := queue.Status{Topic: "b", Blockers: []queue.Blocker{{Blocked: 1, Deliveries: 2, AgeMs: 30_000}}}
	got := TopBlockers([]queue.Status{busy, quiet})
	if len(got) != MaxShown || got[0].Topic != "b" || !got[0].Stuck || got[1].Blocked != 50 {
		t.Errorf("got %+v", got)
	}
}

func TestKeySurvivesJSON(t *testing.T) {
	for key, want := range map[string]string{
		"":                               `""`,
		"a\x1b\n\u202e ü":                `"a\x1b\n\u202e ü"`,
		"\xff\x00":                       `"\xff\x00"`,
		strings.Repeat("€", 1000):        `"` + strings.Repeat("€", 33) + `"…`,
		strings.Repeat("\x80", 1000):     `"` + strings.Repeat(`\x80`, MaxKeyBytes) + `"…`,
		strings.Repeat("k", MaxKeyBytes): `"` + strings.Repeat("k", MaxKeyBytes) + `"`,
	} {
		encoded, err := json.Marshal(NewKey([]byte(key)))
		if err != nil {
			t.Fatal(err)
		}
		var got Key
		if err := json.Unmarshal(encoded, &got); err != nil || got.String() != want || got.Size != len(key) {
			t.Errorf("%.20q: got %s of size %d, %v; want %s", key, &got, got.Size, err, want)
		}
	}
}
