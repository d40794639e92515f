package broker

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/internal/lib/heaptest"
)

// Old consumers that do not read their responses must not exhaust the heap, nor delay other consumers.
func TestStalledOldConsumersStayWithinTheMemoryLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const consumers, limit = 200, 128 << 20
		r := start(t, config.Properties{"queued.max.request.bytes": fmt.Sprint(limit)})
		current := r.dial()
		current.createTopic("t", 1)
		for range 5 {
			current.write("t", 0, rawclient.Batch(900, 1000))
		}
		old := rawclient.Fetch("t", 0, 0, 1, time.Second)
		old.Version = 3

		before := heaptest.Live()
		for range consumers {
			r.dial().Send(old)
		}
		synctest.Wait()
		if grown := heaptest.Live() - before; grown > limit/2 {
			t.Errorf("the heap has grown by %d MiB", grown>>20)
		}
		start := time.Now()
		healthy := r.dial()
		fetched := func() int { return len(ask[*kmsg.FetchResponse](healthy, old).Topics[0].Partitions[0].RecordBatches) }
		if size, waited := fetched(), time.Since(start); size == 0 || waited > time.Second {
			t.Errorf("another old consumer got %d bytes after %v", size, waited)
		}

		// The consumers that hold memory are disconnected, and responses have their full size again.
		wait.Pass(3 * time.Minute)
		if size := fetched(); size < 1<<20 || !strings.Contains(r.logs.String(), "has held reserved memory") {
			t.Errorf("a response has %d bytes, and the log is:\n%s", size, r.logs)
		}
	})
}

func TestLegacyRequestsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, nil)
		c := r.dial()
		c.createTopic("t", 1)
		for _, version := range []int16{1, 1, 4} {
			req := rawclient.Fetch("t", 0, 0, 0, 0)
			req.Version = version
			ask[*kmsg.FetchResponse](c, req)
		}
		r.wantMetrics(map[string]any{
			`legacy_requests_total{api="Fetch",client_id="test",version="1"}`: 2,
			`legacy_requests_total{api="Fetch",client_id="test",version="4"}`: "missing",
		})
	})
}
