package metrics

import (
	"maps"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/door"
)

// clientFamilies are about connections, requests and logins.
func clientFamilies() []family {
	api, listener := []string{"api"}, []string{"listener"}
	return []family{
		gauge("connections", "Open connections, including those from other brokers and HTTP clients.",
			func(s *snapshot) int { return s.traffic.Open }),
		counter("connections_accepted_total", "Connections accepted by this broker.",
			func(s *snapshot) int64 { return s.traffic.Accepted }),
		counter("requests_total", "Kafka requests received by this broker.",
			func(s *snapshot) int64 { return s.traffic.Requests }),
		{isHistogram, "request_duration_seconds", "Time from reading a request until its response is ready, including time spent waiting for replicas, records or other group members.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.addHistogram(&r.Durations, name)
				}
			}},
		{isCounter, "request_errors_total", "Responses that contain an error code. Each code is counted once per response, regardless of the number of partitions.", []string{"api", "error"}, requestErrors},
		{isCounter, "legacy_requests_total", "Requests in a protocol version that Kafka 4 rejects. Beyond 1,000 series, further clients share the client ID `(other)`.", []string{"api", "version", "client_id"},
			func(s *snapshot, out series) {
				for r, n := range s.Server.LegacyRequests() {
					out.add(n, r.API, strconv.Itoa(int(r.Version)), r.ClientID)
				}
			}},
		{isCounter, "throttled_requests_total", "Requests throttled because the client exceeded a quota.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.add(r.Throttled.Load(), name)
				}
			}},
		{isCounter, "throttled_seconds_total", "Total throttle time imposed by quotas.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.addFloat(float64(r.PauseMs.Load())/1000, name)
				}
			}},
		doorCounter("logins_total", "Connections that completed TLS and SASL authentication, including those from other nodes.", (*door.Door).Logins),
		doorCounter("failed_logins_total", "Failed TLS handshakes and rejected SASL passwords or tokens, including those sent over HTTP.", (*door.Door).FailedLogins),
		doorCounter("reauthentications_total", "Successful SASL reauthentications (KIP-368).",
			func(d *door.Door) int64 { return d.Sessions().Renewed.Load() }),
		doorCounter("failed_reauthentications_total", "Failed SASL reauthentications. Also counted in `blumfeld_failed_logins_total`.",
			func(d *door.Door) int64 { return d.Sessions().Failed.Load() }),
		doorCounter("expired_sessions_total", "Connections closed because their SASL session expired or their user or token no longer exists.",
			func(d *door.Door) int64 { return d.Sessions().Expired.Load() }),
		{isGauge, "certificate_expiry_timestamp_seconds", "Expiry time of the first certificate to expire in a listener's key store.", listener,
			func(s *snapshot, out series) {
				for name, at := range s.Expiries() {
					out.add(at.Unix(), name)
				}
			}},
	}
}

// doorCounter has a series for each listener with TLS or SASL.
func doorCounter(name, help string, value func(*door.Door) int64) family {
	return family{isCounter, name, help, []string{"listener"}, func(s *snapshot, out series) {
		doors := make(door.Doors)
		if maps.Copy(doors, s.Doors); s.AddedDoors != nil {
			maps.Copy(doors, s.AddedDoors())
		}
		for listener, d := range doors {
			out.add(value(d), listener)
		}
	}}
}

// hangup stands for the error of a request to which the broker responds by closing the connection.
const hangup = "CONNECTION_CLOSED"

func requestErrors(s *snapshot, out series) {
	for name, r := range s.Server.Requests() {
		for code, n := range r.Errors() {
			out.add(n, name, errorName(code))
		}
		if n := r.Hangups.Load(); n > 0 {
			out.add(n, name, hangup)
		}
	}
}

// errorName returns Kafka's name of an error code, or else its number.
func errorName(code int16) string {
	switch e := kerr.TypedErrorForCode(code); {
	case e == kerr.NotLeaderForPartition:
		return "NOT_LEADER_OR_FOLLOWER" // kerr has an older name
	case e != nil && e.Code == code:
		return e.Message
	}
	return strconv.Itoa(int(code))
}
