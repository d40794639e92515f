package console

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestMeter(t *testing.T) {
	var now time.Time
	m := meter{rate: -1}
	for _, step := range []struct {
		passed      time.Duration
		total, want int64
		name        string
	}{
		{1000 * time.Hour, 500, -1, "the first sample"},
		{2 * time.Second, 2500, 1000, "2000 bytes in 2 s"},
		{10 * time.Millisecond, 9000, 1000, "too early for a new sample"},
		{1990 * time.Millisecond, 2500, 0, "the early sample has changed nothing"},
		{4 * time.Second, 3300, 200, "800 bytes in 4 s"},
		{time.Second, 100, 200, "old records were deleted"},
		{time.Second, 400, 300, "the next sample after this"},
		{time.Minute, 6400, 100, "a hidden page"},
		{time.Hour, 1_000_000, -1, "no page was open for a long time"},
		{time.Second, 1_000_007, 7, "a page is open again"},
	} {
		now = now.Add(step.passed)
		if m.add(now, step.total); m.rate != step.want {
			t.Errorf("%s: the rate is %d, want %d", step.name, m.rate, step.want)
		}
	}
}

func TestRatesOfTopics(t *testing.T) {
	now := time.Date(2026, 12, 23, 14, 0, 0, 0, time.UTC)
	r := &rates{}
	orders, fresh, lost := &topic{Name: "orders"}, &topic{Name: "fresh"}, &topic{Name: "lost"}
	expect := func(when string, want ...int64) {
		t.Helper()
		if got := []int64{r.written(orders), r.written(fresh), r.written(lost), r.written(orders, fresh, lost), r.written()}; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: the rates are %d, want %d", when, got, want)
		}
	}
	expect("before the first sample", -1, -1, -1, -1, 0)
	r.addTopics(now, map[string]int64{"orders": 1000, "lost": -1})
	expect("one sample", -1, -1, -1, -1, 0)
	r.addTopics(now.Add(2*time.Second), map[string]int64{"orders": 3000, "fresh": 600, "lost": 1 << 40})
	expect("a new topic, and a topic whose leader responds again", 1000, 300, -1, 1300, 0)
	r.addTopics(now.Add(4*time.Second), map[string]int64{"orders": 3000, "lost": 1<<40 + 2})
	expect("a topic is deleted", 0, -1, 1, 1, 0)
	if len(r.topics) != 2 {
		t.Errorf("the rates have %d topics, want 2", len(r.topics))
	}
}

// The number of samples in memory must stay limited, even if many pages are open, or one page is open for days.
func TestSamplesAreLimited(t *testing.T) {
	now, read := time.Date(2026, 12, 23, 14, 0, 0, 0, time.UTC), int64(0)
	r := &rates{consumed: func() int64 { return read }}
	var samples []sample
	for range 10_000 {
		now, read = now.Add(100*time.Millisecond), read+50
		samples = r.addLive(sample{at: now})
	}
	if most := int(liveTime / sampleGap); len(samples) != most || len(r.live) != most {
		t.Errorf("%d samples, want %d", len(samples), most)
	}
	if last := samples[len(samples)-1]; last.read != 500 || now.Sub(last.at) >= sampleGap {
		t.Errorf("the last sample is %v old and has the rate %d, want 500", now.Sub(last.at), last.read)
	}
}

func TestChart(t *testing.T) {
	from := time.Date(2026, 12, 23, 14, 0, 0, 0, time.UTC)
	at := func(minutes int, n int64) value { return value{from.Add(time.Duration(minutes) * time.Minute), n} }
	for _, tc := range []struct {
		name       string
		values     []value
		line, area string
	}{
		{"no value", nil, "", ""},
		{"unknown", []value{at(10, -1)}, "", ""},
		{"always 0", []value{at(0, 0), at(10, 0)}, "M0 285 1000 285", "M0 285 1000 285V285H0Z"},
		{"the largest value is at the top", []value{at(5, 0), at(8, 20), at(10, 10)}, "M500 285 800 15 1000 150", "M500 285 800 15 1000 150V285H500Z"},
		{"a value before the beginning, and an unknown one", []value{at(-1, 1), at(0, 2), at(5, -1), at(10, 2)}, "M0 15 1000 15", "M0 15 1000 15V285H0Z"},
		{"very large values", []value{at(0, 1<<63-1), at(10, 0)}, "M0 15 1000 285", "M0 15 1000 285V285H0Z"},
	} {
		c := newChart("", from, from.Add(10*time.Minute), tc.values)
		if c.Line != tc.line || c.Area != tc.area {
			t.Errorf("%s: the paths are %q and %q, want %q and %q", tc.name, c.Line, c.Area, tc.line, tc.area)
		}
	}
}

// Kafka allows only letters, digits and "._-" in the name of a topic. But the console gets the names from other brokers, and does not check them.
// So it must escape them.
func TestTableWithHostileNames(t *testing.T) {
	const name = `"><script>alert(1)</script>'&name=other`
	chart := newChart(name, time.Time{}, time.Time{}.Add(time.Hour), nil)
	var out bytes.Buffer
	if err := (Options{}).parseTemplates().ExecuteTemplate(&out, "topics", &topicTable{Rows: []*topicRow{{topic: &topic{Name: name}, Written: -1, Hour: chart}}}); err != nil {
		t.Fatal(err)
	}
	if page := out.String(); strings.Contains(page, "<script>") || !strings.Contains(page, `href="topic?name=%22%3e%3cscript%3ealert%281%29%3c%2fscript%3e%27%26name%3dother"`) {
		t.Errorf("the table does not escape the name:\n%s", page)
	}
}

func TestEvery(t *testing.T) {
	for took, want := range map[time.Duration]string{0: "2s", 50 * time.Millisecond: "2s", 100 * time.Millisecond: "5s", time.Second: "30s", time.Minute: "30s"} {
		if got := (frame{Took: took}).Every(); got != want {
			t.Errorf("a page that takes %v repeats its request every %s, want %s", took, got, want)
		}
	}
}

func TestOffsetsPartition(t *testing.T) {
	for group, want := range map[string]int32{"": 0, "polygenelubricants": 0, "another": 23} {
		if got := offsetsPartition(group, 50); got != want {
			t.Errorf("the group %q has the partition %d, want %d", group, got, want)
		}
	}
}
