//go:build system

package node

import (
	"context"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

var built process.Built

func TestMain(m *testing.M) {
	defer built.Remove()
	m.Run()
}

// binaryVariable passes the binary on to a test in its own namespaces.
const binaryVariable = "BLUMFELD_TEST_BINARY"

// binary builds Blumfeld once for all tests of the package.
func binary(t *testing.T) string {
	t.Helper()
	if path := os.Getenv(binaryVariable); path != "" {
		return path
	}
	return built.Binary(t, buildArgs...)
}

// options returns the options of a broker with data in dir and a free port.
func options(t *testing.T, dir string, args ...string) process.Options {
	t.Helper()
	port, err := process.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return process.Options{Binary: binary(t), Dir: dir, Port: port, Args: args}
}

// start starts a broker and kills it at the end of the test. If the test fails, its
// output includes the broker's log.
func start(t *testing.T, o process.Options) *process.Broker {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	b, err := process.Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Kill(); err != nil {
			t.Error(err)
		}
		if strings.Contains(b.Stderr(), "DATA RACE") {
			t.Error("the race detector found a data race in the broker")
		}
		if t.Failed() {
			t.Logf("log of the broker on %s:\n%s", b.Addr(), b.Stderr())
		}
	})
	return b
}

// httpClient returns a client that does not reuse connections. Wine can keep the sockets of a killed broker open, so a
// request on a reused connection would never get a response.
func httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: wait.Limit}
}

// startAfterKill starts a broker after a kill. With a probability of one third, it kills the new process within 60 ms and
// tries again. So some kills happen while the broker starts, or while it loads groups and transactions.
func startAfterKill(t *testing.T, o process.Options, random *rand.Rand) *process.Broker {
	t.Helper()
	for random.IntN(3) == 0 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.Int64N(int64(60*time.Millisecond))))
		if b, err := process.Start(ctx, o); err == nil { // otherwise Start has killed the process
			someRequests(ctx, b.Addr(), random)
			if err := b.Kill(); err != nil {
				t.Fatal(err)
			}
		}
		cancel()
	}
	return start(t, o)
}

// someRequests returns after the broker has answered up to ten requests, so at a random moment in the next milliseconds.
func someRequests(ctx context.Context, addr string, random *rand.Rand) {
	for range random.IntN(11) {
		_ = process.Await(ctx, addr) // fails only if ctx has ended
	}
}

func client(t *testing.T, b *process.Broker, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.Addr()), kgo.AllowAutoTopicCreation()}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// consume returns at least the first n records of partition 0.
func consume(t *testing.T, b *process.Broker, topic string, n int) []*kgo.Record {
	t.Helper()
	cl := client(t, b, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()
	var records []*kgo.Record
	for len(records) < n {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("the consumer failed after %d of %d records: %v", len(records), n, err)
		}
		records = append(records, fetches.Records()...)
	}
	return records
}
