// Package clientmetrics owns the form in which brokers report what clients have measured (KIP-714), and the choice of the metrics that
// people see first. It must not know how clients push them.
//
// # Packages
//
//   - collector: the subscriptions, the instances of clients and their last values, in one broker.
//   - clientcmd: the command `client`.
//
// # Where it meets the rest
//
//   - api.Deps.CollectClientMetrics starts the collector, and serves its call. The APIs 71 and 72 feed it.
//   - broker/metrics/pushed.go has the series, broker/console/clients.go the pages, and internal/doctor/measured.go the findings.
package clientmetrics
