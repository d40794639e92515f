package server

import (
	"fmt"
	"strings"
	"testing"
)

func TestLegacyCountsAreBounded(t *testing.T) {
	var l legacyCounts
	hostile := LegacyRequest{API: "Fetch", ClientID: "\xff" + strings.Repeat("x", 30_000)}
	l.add(hostile)
	for i := range 2 * maxLegacyCounters {
		l.add(LegacyRequest{API: "Fetch", ClientID: fmt.Sprint(i)})
	}
	l.add(hostile)

	counts := l.snapshot()
	shortened := counts[LegacyRequest{API: "Fetch", ClientID: "?" + strings.Repeat("x", maxLegacyClientID-1)}]
	others := counts[LegacyRequest{API: "Fetch", ClientID: otherClients}]
	if len(counts) != maxLegacyCounters+1 || shortened != 2 || others != maxLegacyCounters+1 {
		t.Errorf("%d counters, %d requests of the first client and %d of others", len(counts), shortened, others)
	}
}
