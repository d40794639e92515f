package main

import "testing"

func TestKeyOrder(t *testing.T) {
	var order keyOrder
	const key = 7
	expect := func(what string, offset int64, valid bool) {
		t.Helper()
		if err := order.begin(key, offset); (err == nil) != valid {
			t.Errorf("%s: the error is %v", what, err)
		}
	}
	expect("the first record", 500, true)
	expect("its successor while it is in flight", 1002, false)
	order.finish(key)
	expect("the first record again", 500, false)
	expect("a skipped record", 2002, false)
	expect("the successor", 1002, true)
}

func TestQueueTable(t *testing.T) {
	samples := make(queueSamples)
	for _, memory := range []float64{19, 21, 22} {
		samples.add("a", queueSpeed.is(100), queueMemory.is(20))
		samples.add("b", queueSpeed.is(80), queueMemory.is(memory))
		samples.add("c", queueMemory.is(30))
	}
	samples.add("once", untilFull.is(89))
	got, missed := queueTable(samples, []queueLine{
		{"a", queueSpeed, "", 0}, {"b", queueSpeed, "a", 0.75}, {"once", untilFull, "a", 0.9},
		{"b", queueMemory, "a", 1.55}, {"c", queueMemory, "a", 1.55},
	})
	const want = `| Workload | Metric | Blumfeld | Runs | Relative to | Ratio (interval) | Target |
|---|---|---|---|---|---|---|
| a | throughput | 100 records/s | 3 |  |  |  |
| b | throughput | 80 records/s | 3 | a | 0.800 (0.800–0.800) | at least 0.75: met |
| once | throughput until no slot is free | 89 records/s | 1 | a | 0.890 | at least 0.9: missed |
| b | memory | 20.6 MiB | 3 | a | 1.03 (0.671–1.58) | interval below 1.55: missed |
| c | memory | 30 MiB | 3 | a | 1.50 (1.50–1.50) | interval below 1.55: met |
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	const wantMissed = "missed: once, throughput until no slot is free relative to a\n" +
		"missed: b, memory relative to a"
	if missed == nil || missed.Error() != wantMissed {
		t.Errorf("the error is %v, want %s", missed, wantMissed)
	}
}
