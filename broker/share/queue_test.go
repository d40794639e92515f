package share

import (
	"math"
	"testing"
	"time"

	"blumfeld/internal/queue"
)

func orderedQueue(t *testing.T) (*Window, *queue.Index, *Config) {
	w, err := Load(State{})
	if err != nil {
		t.Fatal(err)
	}
	c := &Config{MaxDeliveries: 5, MaxRecords: 100, Lock: time.Minute, Queue: queue.Rules{Ordered: true}}
	q := queue.NewIndex(c.Queue)
	w.SetQueue(q)
	return w, q, c
}

// A compacted log can have a gap of any size behind a stuck record.
func TestQueueBoundsItsSpan(t *testing.T) {
	const far = 1 << 40
	w, q, c := orderedQueue(t)
	q.Add(queue.Read{End: 1, Records: []queue.Record{{Offset: 0}}}, c.MaxRecords)
	q.Add(queue.Read{BatchStart: far, End: far + 1, Records: []queue.Record{{Offset: far}}}, c.MaxRecords)
	if _, room := q.Unread(c.MaxRecords); room {
		t.Error("the window has room")
	}
	if changes, _ := w.Changes(0, nil); changes.Complete != math.MaxInt32 {
		t.Errorf("Complete is %d, want the largest value", changes.Complete)
	}
	w.Saved()
	q.Drop(0, 1)
	if from, room := q.Unread(c.MaxRecords); from != far || !room {
		t.Errorf("without the stuck record: offset %d, room %v; want %d, true", from, room, far)
	}
}

// A new index does not know the keys of the records that finished just before it.
func TestNewQueueWaitsForPendingWrites(t *testing.T) {
	w, q, c := orderedQueue(t)
	records := []queue.Record{{Offset: 0, Keyed: true}, {Offset: 1, Keyed: true}}
	q.Add(queue.Read{End: 2, Records: records}, c.MaxRecords)
	if !w.AcquireQueued(&Acquisition{Member: "m", Config: c, MaxRecords: 1}, 0) {
		t.Fatal("the first record is not ready")
	}
	if err := w.Acknowledge("m", []Acknowledgement{{Types: []int8{Accept}}}, c, time.Time{}); err != nil {
		t.Fatal(err)
	}
	for _, stage := range []func(){func() {}, func() { w.Changes(0, nil) }} {
		stage()
		c.Queue.Delay++
		q = queue.NewIndex(c.Queue)
		w.SetQueue(q)
		q.Add(queue.Read{End: 2, Records: records[1:]}, c.MaxRecords)
		if q.Ready() > 0 {
			t.Error("the successor is ready before the write")
		}
	}
	w.Saved()
	if q.Ready() != 1 {
		t.Error("the successor is not ready after the write")
	}
}
