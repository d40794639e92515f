// Package node owns the tests of one broker that runs as a real process, with real etcd and real files. They have the build tag "system".
// The package must not know the internals of the broker: it uses the command line, the output, /proc and a Kafka client.
//
// Kills at random moments; `make torture` runs these tests for longer:
//
//   - The log has each acknowledged record at its offset, and those of idempotent producers once: TestKilledWhileWriting.
//   - No committed offset or generation decreases, and each group becomes stable again: TestKilledInRebalances.
//   - Transactions are atomic, and their responses are true, with both protocols: TestTransactions.
//
// Files:
//
//   - A power loss on ext4 changes no transaction outcome: TestPowerLoss, which needs root.
//   - A full disk refuses records, but reads and metadata still work: TestDiskFull.
//   - A broker does not start without its metadata, and `restore` and `recover` bring it back: metadata_test.go.
//   - A second broker gets neither the directory nor the port: TestSecondBrokerIsRefused.
//
// Memory and open files stay within their limits: TestLargeRequests, TestUnreadResponses, TestTenThousandGroups, and TestManyPartitions,
// which `make scale` runs with more partitions, like TestManyReplicas. The other tests check the flags, the output and the addresses that clients get.
package node
