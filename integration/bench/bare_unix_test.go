//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// startBare runs a bare loop (bare.go) in this process until the test ends. It returns the address of the loop.
func startBare(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dir, served := t.TempDir(), make(chan error, 1)
	go func() { served <- serveBare(l, dir) }()
	t.Cleanup(func() {
		l.Close()
		if err := <-served; !errors.Is(err, net.ErrClosed) {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

// A real client gets back from the bare loop what it has written, with each codec.
func TestBareLoop(t *testing.T) {
	addr := startBare(t)
	topic, err := newTopic(t.Context(), addr, 2)
	if err != nil {
		t.Fatal(err)
	}
	j, sent := newKeyedJSON(jsonBytes), 0
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.SnappyCompression()} {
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

func TestReadBatches(t *testing.T) {
	b := &broker{addr: startBare(t)}
	topic, batches, err := newBacklog(t.Context(), b, 1, 4*megabyte)
	if err != nil {
		t.Fatal(err)
	}
	if err := readBatches(t.Context(), b.addr, topic, batches); err != nil {
		t.Error(err)
	}
	if readBatches(t.Context(), b.addr, topic, batches+1) == nil {
		t.Error("reading beyond the backlog succeeded")
	}
}

// Each record that is due after the lead-in counts once, however fast the host is.
func TestPaceCountsEachRecord(t *testing.T) {
	p, err := topicShape{partitions: 2}.producer(t.Context(), &broker{addr: startBare(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	const rate = 1000.0 * recordBytes / megabyte // a record every millisecond
	h, _, err := p.pace(t.Context(), rate, 10*time.Millisecond, 50*time.Millisecond)
	if err != nil || h.count() != 50 {
		t.Errorf("got %d latencies, want 50; error: %v", h.count(), err)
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
	request := w.encode(produceRequest("t", encodeBatch(noise.values(1, 10)), 1))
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
