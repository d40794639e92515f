package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

var (
	testSpeed   = figure{"MB/s", higherIsBetter}
	testCost    = figure{costPrefix + " s", lowerIsBetter}
	testForeign = entry{set: "parts", row: "one, alone", figure: "µs", ours: "0.3", method: "go test"}
	testRows    = []row{
		{set: "first", name: "produce", onBareLoop: true},
		{set: "first", name: "consume"},
		{set: "second", name: "start"},
		{set: "second", name: "more"},
	}
)

// testOutcome returns the outcome of the produce row, with three pairs.
func testOutcome() outcome {
	o := outcome{row: "produce"}
	add := func(broker string, f figure, v float64) {
		o.samples = append(o.samples, sample{broker, measured{f, v}})
	}
	for _, v := range []float64{1, 3, 2} {
		add(blumfeld, testSpeed, 1000*v)
		add(blumfeld, testCost, v)
		add(apacheKafka, testCost, 4)
		add(bareLoop, testCost, 0.5)
	}
	return o
}

// testResults returns the results of a first run: `produce` has figures of both brokers, `consume` has only Kafka's,
// `start` was not measured, and `more` failed.
func testResults() results {
	fresh := testOutcome().entries("yesterday", "4.3.1")
	fresh = append(fresh, outcome{row: "consume", unsupported: []string{blumfeld},
		samples: []sample{{apacheKafka, measured{testCost, 1234.5}}}}.entries("yesterday", "4.3.1")...)
	fresh = append(fresh, outcome{row: "more", failed: errors.New("it | broke\nhere")}.entries("yesterday", "4.3.1")...)
	return results{machine: "a machine", run: "yesterday", entries: []entry{testForeign}}.merge(testRows, fresh)
}

func TestCSV(t *testing.T) {
	r := testResults()
	const want = `set,row,figure,better,blumfeld,kafka,ratio,ratio_min,ratio_max,bare_loop,bare_ratio,bare_ratio_min,bare_ratio_max,note,measured,kafka_version,method
about,machine,,,,,,,,,,,,a machine,,,
about,last run of all rows,,,,,,,,,,,,yesterday,,,
first,produce,MB/s,more,2000,,,,,,,,,,yesterday,4.3.1,
first,produce,broker CPU s,less,2,4,0.500,0.250,0.750,0.500,4,2,6,,yesterday,4.3.1,
first,consume,broker CPU s,less,,1234,,,,,,,,not supported by Blumfeld,yesterday,4.3.1,
second,more,,,,,,,,,,,,failed: it / broke here,yesterday,4.3.1,
parts,"one, alone",µs,,0.3,,,,,,,,,,,,go test
`
	if got := r.csv(); got != want {
		t.Fatalf("got:\n%s\nwant:\n%s", got, want)
	}
	again, err := parseResults(want)
	if err != nil || !slices.Equal(again.entries, r.entries) || again.machine != r.machine || again.run != r.run {
		t.Errorf("parseResults returned %+v and error %v, want %+v", again, err, r)
	}
	for _, text := range []string{"", "something else", want + "two,columns\n", strings.Replace(want, "2000", "fast", 1)} {
		if r, err := parseResults(text); err == nil {
			t.Errorf("parseResults accepted %q and returned %+v, want an error", text, r)
		}
	}
}

// A run of some rows replaces these rows and keeps the other rows. A row that no longer exists is dropped, unless it has its own method.
func TestMergeResults(t *testing.T) {
	again := outcome{row: "consume", samples: []sample{{blumfeld, measured{testCost, 1}}}}
	var got []string
	for _, e := range testResults().merge(testRows[:3], again.entries("today", "4.4.0")).entries {
		got = append(got, strings.TrimSpace(e.row+" "+e.measured+" "+e.kafka))
	}
	want := []string{"produce yesterday 4.3.1", "produce yesterday 4.3.1", "consume today 4.4.0", "one, alone"}
	if !slices.Equal(got, want) {
		t.Errorf("the entries are %q, want %q", got, want)
	}
}

func TestMachinesDoNotMix(t *testing.T) {
	old := testResults()
	if r, err := old.on("a machine", false); err != nil || !slices.Equal(r.entries, old.entries) {
		t.Errorf("the same machine begins with %+v and error %v, want all entries", r, err)
	}
	if _, err := old.on("another", false); err == nil {
		t.Error("another machine may measure only some rows")
	}
	if r, err := old.on("another", true); err != nil || r.machine != "another" || !slices.Equal(r.entries, []entry{testForeign}) {
		t.Errorf("another machine begins with %+v and error %v, want only the entry with its own method", r, err)
	}
	if _, err := (results{}).on("another", false); err != nil {
		t.Errorf("a first run of some rows: %v", err)
	}
}
