package main

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request that blocks its worker counts for those that were due meanwhile.
func TestScheduleCountsFromTheDueTime(t *testing.T) {
	s := schedule{rate: 1000, workers: 2, period: 10 * time.Millisecond}
	lastDue, calls := make(chan struct{}), 0
	took, err := s.run(t.Context(), func(worker int, _ time.Time) error {
		if worker == 0 {
			<-lastDue
		} else if calls++; calls == 5 {
			close(lastDue)
		}
		return nil
	})
	if err != nil || len(took) != 10 {
		t.Fatalf("got %d latencies, want 10; error: %v", len(took), err)
	}
	for i, d := range took[:5] {
		if least := time.Duration(9-2*i) * time.Millisecond; d < least {
			t.Errorf("request %d of the blocked worker took %v, want at least %v", i, d, least)
		}
	}
}

func TestEncodeBatch(t *testing.T) {
	values := noise.values(3, 50)
	b := encodeBatch(values)
	var batch kmsg.RecordBatch
	if err := batch.ReadFrom(b); err != nil {
		t.Fatal(err)
	}
	if got := crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)); int32(got) != batch.CRC {
		t.Errorf("the batch has the checksum %x, want %x", batch.CRC, got)
	}
	if batch.NumRecords != 3 || batch.LastOffsetDelta != 2 || int(batch.Length) != len(b)-12 || batch.Magic != 2 {
		t.Errorf("wrong fields in the batch's header: %+v", batch)
	}
	if n, records := wholeBatches(append(b, b[:80]...)); n != len(b) || records != 3 {
		t.Errorf("wholeBatches found %d records in %d bytes, want 3 records in %d bytes", records, n, len(b))
	}
	var r kmsg.Record
	if err := r.ReadFrom(batch.Records); err != nil || !bytes.Equal(r.Value, values[0]) {
		t.Errorf("the first value is %x, want %x; error: %v", r.Value, values[0], err)
	}
}

// The consumer finds the time of a message at the expected position, and the batch has a correct checksum.
func TestMessageCarriesItsTime(t *testing.T) {
	w := &wire{formatter: kmsg.NewRequestFormatter()}
	m := newMessage(w, "topic")
	b := m.at(42)[m.batch : m.batch+m.size]
	if got := binary.BigEndian.Uint64(b[m.value:]); got != 42 {
		t.Errorf("the message has the time %d, want 42", got)
	}
	if crc32.Checksum(b[21:], castagnoli) != binary.BigEndian.Uint32(b[17:]) {
		t.Error("the batch has a wrong checksum")
	}
	if strings.Count(string(m.request), string(b)) != 1 {
		t.Error("the request does not contain the batch")
	}
}
