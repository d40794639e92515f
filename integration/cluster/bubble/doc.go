// Package bubble tests complete clusters inside a testing/synctest bubble. Each node is a call to broker.Run on memnet,
// vfs.Mem and an etcd model built on store.Mem. The package owns this in-process harness and does not depend on the
// operating system or etcd, which package cluster covers.
//
// The tests require the synctests and long build tags, which `make test-long` sets. Without synctests, franz-go blocks
// on mutexes and the fake clock cannot advance. A hang with the tag set means that a broker is blocking while holding a
// lock. Goroutine scheduling is not deterministic, so -seed reproduces only the faults.
//
// # Guarantees
//
// No acknowledged record is lost or duplicated:
//
//   - when a leader is killed, hangs, loses power or is isolated, or when links flap (kill_test.go, links_test.go,
//     roles_test.go)
//   - when a log directory fails or fills up, or a replica restarts with missing data (disk_test.go,
//     lost_replica_test.go)
//   - during reassignments, including throttled ones and those that move a replica away and back (reassign_test.go,
//     catchup_test.go)
//
// A power loss at any sync point preserves transaction outcomes and flushed records. With --durable, it
// preserves everything that was acknowledged (power_test.go), also with reassignments, dead-letter records, deleted
// offsets, tiered storage and mirrors (power_features_test.go).
//
// Stale state is not exposed:
//
//   - Old records do not reappear when a replica misses compaction or deletions, or when a topic is recreated
//     (compaction_test.go, catchup_test.go, recreate_test.go).
//   - An isolated broker rejects writes and returns no definitive response based on stale data (links_test.go,
//     oldcoordinator_test.go, oldmetadata_test.go).
//   - Consumers detect truncation after an unclean election (truncation_test.go).
//
// Groups, share groups, dead letters and transactions survive a broker failure (groups_test.go, share_test.go,
// dead_letters_test.go, clients_test.go), and a transaction with no coordinator is eventually ended (hanging_test.go).
// Clients are directed to the right broker (wrong_broker_test.go, share_leader_test.go, rack_test.go).
//
// A queue keeps its key order and due times across failovers, and forgets the records that leave its log
// (queue_*_test.go).
//
// A joined cluster rejects unauthorized nodes, and members can always rejoin (join_test.go, join_crash_test.go,
// join_members_test.go).
//
// A single node preserves its groups across a crash, serves a thousand group members, and shuts down without waiting
// for clients (single_test.go, thousand_test.go). The remaining files test node startup and the console.
//
// # Underlying invariants
//
// Other packages test the invariants behind these guarantees in isolation.
//
// broker/replica:
//   - Only fetches in the current epoch commit records, and an isolated leader rejects writes:
//     TestOnlyCurrentFetchesCommit, TestCutOffLeader.
//   - While an ISR change is pending, commits wait for both old and new members: isr/testdata/growth.txt, shrink.txt.
//     They do not wait for a removed follower: TestRemovedFollowerDoesNotBlock. Lowering min.insync.replicas is
//     deferred while the ELR relies on the old value: TestLowerMinInsyncWhileELRRelies.
//   - Stale metadata is ignored, and a slow log recovery does not block other logs: TestOlderImageIsIgnored,
//     TestLeaderChangesWhileLogOpens.
//   - A follower truncates at the point of divergence, never to its high watermark: follow/testdata/truncation.txt,
//     TestReplicate.
//   - Replicas that lost records, were reassigned or missed tombstones are handled safely:
//     TestLeaderThatLostRecordsWaits, TestReplicaMovesAway, TestPurges.
//
// controller and its subpackages:
//   - Only eligible replicas are elected: internal/election/testdata/elections, TestUncleanElection,
//     TestLastLeaderLosesDisk.
//   - A fenced or restarted broker cannot join the ISR (KIP-903): TestBrokerFencedDuringDecision,
//     TestJoinWithOldBrokerEpoch.
//   - Nothing is rejected or deleted based on stale metadata: TestOldImageRefusesNothing, TestSweepDuringCreation,
//     TestStaleSweep.
//   - A replaced coordinator cannot write, and timeouts survive failover: TestPausedLeader, TestDeposed,
//     TestTimeoutAfterChange.
//   - A different cluster at a voter's address is rejected: TestVoterOfAnotherCluster.
//
// broker/api:
//   - Only follower fetches advance the high watermark, and only with enough in-sync replicas:
//     TestOnlyFollowersMoveTheHighWatermark, TestTooFewInSyncReplicas.
//   - Consumers see consistent offsets after a leader change (KIP-207, KIP-320): TestListOffsetsOfNewLeader,
//     TestOffsetForLeaderEpoch.
//   - A deleted topic's ID is rejected: TestIDOfDeletedTopic, TestFetchSessionOfDeletedTopic.
//   - Share groups do not lose records: TestShareHistories, TestShareFetchFromCutOffLeader.
//
// broker:
//   - Failed, lost and stale directories are detected: TestFailedLogDir, TestLostLog, TestOldCopyOfADirectory, and
//     TestDecide in broker/disks.
//   - Transactions end even if their markers or metadata are lost: TestMarkerIsLost, TestTransactionsOfLostMetadata,
//     TestHangingTransactions.
package bubble
