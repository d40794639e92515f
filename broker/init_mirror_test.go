//go:build synctests

package broker

import (
	"net/http"
	"testing"

	"blumfeld/broker/config"
	"blumfeld/integration/rawclient"
	"blumfeld/integration/wait"
	"blumfeld/internal/mirror"
)

// The file also declares the mirrored topic. If a reset created it first, the mirror could not claim it.
func TestInitWithMirrorAfterReset(t *testing.T) {
	bubble(t, "two resets", func(t *testing.T) {
		source := startWith(t, nil, func(c *Config) { c.Topics, _ = config.ParseNewTopics("orders:2") })
		source.dial().write("orders", 0, rawclient.Batch(3, 10))
		file := withInit(t, `topics:
  orders: {partitions: 5, records: [{value: a}]}
  prices: {partitions: 1, records: [{value: a}, {value: b}]}`)
		r := startWith(t, nil, file, func(c *Config) {
			c.Faults, c.Network = true, source.net
			c.Mirror = &mirror.Spec{From: []string{source.addr}, Topics: []string{"orders"}}
		})

		check := func() {
			t.Helper()
			if partitions, end := r.describeTopic("prices"); partitions != 1 || end != 2 {
				t.Fatalf("prices has %d partitions and %d records, want 1 and 2\n%s", partitions, end, r.logs)
			}
			wait.Until(t, "orders has the partitions and records of the source", func() bool {
				partitions, end := r.describeTopic("orders")
				return partitions == 2 && end == 3
			})
		}
		check()
		for range 2 {
			r.dial().write("prices", 0, rawclient.Batch(1, 10))
			r.wantPost("/reset", "", http.StatusOK)
			check()
		}
	})
}
