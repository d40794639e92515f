package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startBare runs a bare loop (bare.go) in this process until the test ends. It returns the address of the loop.
func startBare(t *testing.T, followers ...string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dir, served := t.TempDir(), make(chan error, 1)
	go func() { served <- serveBare(l, dir, followers) }()
	t.Cleanup(func() {
		l.Close()
		if err := <-served; !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

// A real client gets back from the bare loop and from its follower what it has written, with each codec.
func TestBareLoop(t *testing.T) {
	follower := startBare(t)
	addr := startBare(t, follower)
	topic, err := newTopic(t.Context(), addr, 2)
	if err != nil {
		t.Fatal(err)
	}
	j, sent := newKeyedJSON(), 0
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(codec))
		if err != nil {
			t.Fatal(err)
		}
		var records []*kgo.Record
		for ; len(records) < 50; sent++ {
			records = append(records, j.record(sent))
		}
		err = cl.ProduceSync(t.Context(), records...).FirstErr()
		if cl.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for _, addr := range []string{addr, follower} {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		for seen := make(map[int]bool); len(seen) < sent; {
			fetches := cl.PollFetches(t.Context())
			if err := fetches.Err(); err != nil {
				t.Fatal(err)
			}
			for r := range fetches.RecordsAll() {
				i := slices.IndexFunc(j.keys, func(key []byte) bool { return bytes.Equal(key, r.Key) })
				if i < 0 || seen[i] || !bytes.Equal(r.Value, j.values[i]) {
					t.Fatalf("the record %s is wrong, or comes twice", r.Key)
				}
				seen[i] = true
			}
		}
	}
}

// The light client fills a topic of the bare loop, and gets full responses.
func TestReader(t *testing.T) {
	r, err := filled(t.Context(), load{bytes: 4 << 20}, &broker{addr: startBare(t)})
	if err == nil {
		err = r.read(t.Context(), 4, 2)
	}
	if err != nil || r.responses != 4 {
		t.Errorf("a pass has %d responses, want 4; error: %v", r.responses, err)
	}
}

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

// The pump ends if its callback for responses returns an error, and if the connection is closed.
func TestPumpEndsWithAnError(t *testing.T) {
	addr := startBare(t)
	w, err := dial(t.Context(), addr)
	if err = errors.Join(err, createTopic(t.Context(), addr, "t", 1)); err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	request := w.encode(produceRequest("t", 1, encodeBatch(noise.values(1, 10), false), 0))
	refused := errors.New("refused")
	err = w.pump(3, func(int) []byte { return request }, func(i int, _ []byte) error {
		if i == 10 {
			return refused
		}
		return nil
	})
	if !errors.Is(err, refused) {
		t.Errorf("the pump ended with %v, want %v", err, refused)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if w, err = dial(ctx, addr); err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	err = w.pump(3, func(int) []byte { return request }, func(i int, _ []byte) error {
		if i == 10 {
			cancel()
		}
		return nil
	})
	if err == nil {
		t.Error("the pump returned no error after the connection was closed")
	}
}

func TestEncodeBatch(t *testing.T) {
	values := noise.values(3, 50)
	for _, compress := range []bool{false, true} {
		b := encodeBatch(values, compress)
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
		if compress {
			continue
		}
		var r kmsg.Record
		if err := r.ReadFrom(batch.Records); err != nil || !bytes.Equal(r.Value, values[0]) {
			t.Errorf("the first value is %x, want %x; error: %v", r.Value, values[0], err)
		}
	}
	if plain, packed := len(encodeBatch(prose.values(100, 1000), false)), len(encodeBatch(prose.values(100, 1000), true)); packed > plain/2 {
		t.Errorf("a batch of %d bytes of prose compresses to %d bytes, want at most half", plain, packed)
	}
}

// The consumer finds the time of a message at the expected position, and the batch has a correct checksum.
func TestMessageCarriesItsTime(t *testing.T) {
	w := &wire{formatter: kmsg.NewRequestFormatter()}
	m, err := newMessage(w, "topic")
	if err != nil {
		t.Fatal(err)
	}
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
