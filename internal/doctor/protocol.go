package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// disconnects reports the connections that the broker has closed or refused. Only repeated requests that the broker
// cannot decode are a problem: clients recover from the other causes, and health checks or port scanners trigger them.
func (j *judge) disconnects() {
	const repeated = 3
	for _, s := range j.signs[Disconnected] {
		if !j.recent(s.Last) {
			continue
		}
		remedy := "If the client does not recover, correct its settings or the broker's limits. The broker log has the details."
		if s.Code == InvalidRequest {
			remedy = "Use a protocol version and request size that the broker accepts, or change the broker property that the evidence names."
		}
		problem := s.Code == InvalidRequest && s.Count >= repeated && !j.recovered(s)
		j.add(problem, s.Client, Finding{
			Kind:   "disconnected_client",
			Text:   fmt.Sprintf("the broker disconnected a client on listener %s", s.Name),
			Remedy: remedy,
			Evidence: fmt.Sprintf("%v lost %s, most recently %s ago: %q.",
				s.Client, count(s.Count, "connection"), span(-s.Last), s.Detail),
		})
	}
}

// recovered reports whether the client has written or received records since its series of failures ended.
func (j *judge) recovered(failure Sign) bool {
	since := calm(failure.First, failure.Last, failure.Count)
	works := func(s Sign) bool { return stem(s.Client.ID) == stem(failure.Client.ID) && s.Last >= since }
	return slices.ContainsFunc(j.signs[Writes], works) || slices.ContainsFunc(j.signs[Receives], works)
}

// legacyClients lists the clients that Kafka 4 would reject, each with the API versions that it used.
func (j *judge) legacyClients() {
	var clients []Client
	versions := make(map[Client][]string)
	for _, s := range j.signs[UsesLegacy] {
		if !j.recent(s.Last) {
			continue
		}
		program := s.Client.Program()
		if versions[program] == nil {
			clients = append(clients, s.Client)
		}
		versions[program] = append(versions[program], s.Name)
	}

	for _, c := range clients {
		j.add(false, c, Finding{
			Kind:     "legacy_client",
			Text:     "a client uses protocol versions that Apache Kafka 4 rejects",
			Evidence: fmt.Sprintf("%v sent %s.", c, strings.Join(versions[c.Program()], ", ")),
			Remedy: "No action is needed for Blumfeld. To use Kafka 4 or to avoid the cost of converting records, " +
				"upgrade the client library, or raise its protocol version setting.",
		})
	}
}
