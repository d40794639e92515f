package server

import (
	"maps"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
)

// Clients choose their IDs, so both the length of an ID and the number of counters are limited.
const (
	maxLegacyClientID = 128
	maxLegacyCounters = 1000
	otherClients      = "(other)"
)

// LegacyRequest identifies a client's use of a protocol version that Kafka 4 has removed.
type LegacyRequest struct {
	API      string
	Version  int16
	ClientID string
}

// LegacyRequests returns the number of requests in legacy versions since startup.
func (s *Server) LegacyRequests() map[LegacyRequest]int64 { return s.legacy.snapshot() }

// recordLegacy records a request in a legacy version for the metrics and the doctor.
func (c *conn) recordLegacy(r *api.Request) {
	c.server.legacy.add(LegacyRequest{API: kmsg.NameForKey(r.Key), Version: r.Version, ClientID: r.ClientID})
	r.Evidence.UsesLegacy(apiVersionName(r.Key, r.Version), r.Received)
}

// apiVersionName returns a name such as "Produce v2".
func apiVersionName(key, version int16) string {
	return kmsg.NameForKey(key) + " v" + strconv.Itoa(int(version))
}

// legacyCounts counts the requests in legacy versions. The zero value is ready for concurrent use.
type legacyCounts struct {
	mu     sync.Mutex
	counts map[LegacyRequest]int64
}

func (l *legacyCounts) add(r LegacyRequest) {
	if len(r.ClientID) > maxLegacyClientID {
		r.ClientID = strings.Clone(r.ClientID[:maxLegacyClientID])
	}
	r.ClientID = strings.ToValidUTF8(r.ClientID, "?")

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts = make(map[LegacyRequest]int64)
	}
	if _, known := l.counts[r]; !known && len(l.counts) >= maxLegacyCounters {
		r.ClientID = otherClients
	}
	l.counts[r]++
}

func (l *legacyCounts) snapshot() map[LegacyRequest]int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.counts)
}
