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
		gauge("connections", "Open connections, with those of other brokers and of HTTP clients.",
			func(s *snapshot) int { return s.traffic.Open }),
		counter("connections_accepted_total", "Connections that this broker has accepted.",
			func(s *snapshot) int64 { return s.traffic.Accepted }),
		counter("requests_total", "Kafka requests that this broker has received.",
			func(s *snapshot) int64 { return s.traffic.Requests }),
		{isHistogram, "request_duration_seconds", "Time from reading a request until its response is ready, with the waits for replicas, records or other members.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.addHistogram(&r.Durations, name)
				}
			}},
		{isCounter, "request_errors_total", "Responses with an error code. A code counts once in a response, however many partitions have it.", []string{"api", "error"}, requestErrors},
		{isCounter, "throttled_requests_total", "Requests after which the client had to wait, because it was over a quota.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.add(r.Throttled.Load(), name)
				}
			}},
		{isCounter, "throttled_seconds_total", "The sum of the waits that quotas have imposed.", api,
			func(s *snapshot, out series) {
				for name, r := range s.Server.Requests() {
					out.addFloat(float64(r.PauseMs.Load())/1000, name)
				}
			}},
		doorCounter("logins_total", "Connections that have passed TLS and SASL, with those of other nodes.", (*door.Door).Logins),
		doorCounter("failed_logins_total", "Failed TLS handshakes, and refused passwords or tokens of SASL users, also over HTTP.", (*door.Door).FailedLogins),
		doorCounter("reauthentications_total", "Further SASL logins with which clients have renewed their sessions (KIP-368).",
			func(d *door.Door) int64 { return d.Sessions().Renewed.Load() }),
		doorCounter("failed_reauthentications_total", "Further SASL logins that were refused. They are also in `blumfeld_failed_logins_total`.",
			func(d *door.Door) int64 { return d.Sessions().Failed.Load() }),
		doorCounter("expired_sessions_total", "Connections that were closed, because their SASL session had expired, or their user or token was gone.",
			func(d *door.Door) int64 { return d.Sessions().Expired.Load() }),
		{isGauge, "certificate_expiry_timestamp_seconds", "When the first certificate in the key store of a listener expires.", listener,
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
