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

// Old consumers that do not read their responses must not exhaust the heap, nor block current consumers.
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
		var stalled []*client
		for range consumers {
			c := r.dial()
			c.Send(old)
			stalled = append(stalled, c)
		}
		synctest.Wait()
		if grown := heaptest.Live() - before; grown > limit/2 {
			t.Errorf("the heap has grown by %d MiB", grown>>20)
		}
		ask[*kmsg.FetchResponse](current, rawclient.Fetch("t", 0, 0, 1, time.Second))

		// The first consumers are disconnected for holding their memory. The others free it by leaving.
		wait.Pass(3 * time.Minute)
		if !strings.Contains(r.logs.String(), "has held reserved memory") {
			t.Errorf("no consumer was disconnected:\n%s", r.logs)
		}
		for _, c := range stalled {
			c.Conn.Close()
		}
		if got := ask[*kmsg.FetchResponse](r.dial(), old).Topics[0].Partitions[0]; len(got.RecordBatches) < 1<<20 {
			t.Errorf("the last consumer got %d bytes and error %d", len(got.RecordBatches), got.ErrorCode)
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
