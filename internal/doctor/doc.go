// Package doctor owns the judgement of what applications do wrong, and the remedies. It must not know connections, clocks, terminals or the
// inside of a broker. Whether the cluster itself is well is the business of package status.
//
// A problem does harm now. What a correct application can also do is at most advice.
//
// # Packages
//
//   - evidence: what a broker remembers about its clients.
//   - writetimes: roughly when the records of a partition were written.
//   - examine: collects the [Facts] from all brokers, for [Judge].
//   - doctorcmd: the command `doctor`.
//
// # Where it meets the rest
//
//   - api.Deps.KeepEvidence starts the ledger, and serves its call.
//   - broker/server/evidence.go gives each request the evidence of its connection.
//   - api.Request.Evidence is where handlers note what a client does.
//   - replica.Partition.Trail has the write times, to which the produce handler adds.
//   - cli/root.go adds the command, and broker/console/doctor.go the page.
package doctor
