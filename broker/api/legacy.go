package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
)

// # Legacy versions
//
// Kafka 4.0 removed the oldest versions of 19 APIs (KIP-896). This broker serves them as Kafka 3.9 does in KRaft mode,
// unless blumfeld.legacy.clients.enable is false.
//
// Most of them only lack fields, for which kmsg supplies the defaults. Three need code of their own: Produce and Fetch
// carry message sets of format v0 or v1 instead of batches, and ListOffsets version 0 has different semantics. Message
// sets are converted in those handlers, so the log and replication never see one.

// The first versions that carry record batches, and the first Fetch version with a limit for the whole response.
const (
	firstBatchProduce  = 3
	firstBatchFetch    = 4
	firstMaxBytesFetch = 3
)

// withLegacy extends the API to the versions that Kafka 4.0 removed. In each case Kafka 3.9 starts at version 0.
func (a API) withLegacy() API {
	a.Min, a.Served = 0, 0
	return a
}

// Enabled returns the table without the legacy versions if they are disabled, and unchanged otherwise.
func (d *Deps) Enabled(table []API) []API {
	if config.LegacyClientsEnable.Of(d.Config) {
		return table
	}

	table = slices.Clone(table)
	for i := range table {
		a := &table[i]
		a.Served = max(a.Served, a.Kafka4Min)
		// Like Kafka 4, keep advertising Produce version 0. Without it, librdkafka disables compression (KAFKA-18659).
		if a.Key != kmsg.Produce.Int16() {
			a.Min = max(a.Min, a.Kafka4Min)
		}
	}
	return table
}

// legacyCode is like code, for a partition in a response to a client that predates record batches. Such a client gives
// up on an error code that it does not know, so newer retriable errors become NOT_LEADER_OR_FOLLOWER.
func legacyCode(err error) int16 {
	c := code(err)
	isNewer := c > kerr.PolicyViolation.Code // the last code in Kafka 0.10.2
	if isNewer && kerr.IsRetriable(kerr.ErrorForCode(c)) {
		return kerr.NotLeaderForPartition.Code
	}
	return c
}
