// Package bubble owns the tests of whole clusters inside testing/synctest. The nodes are calls of broker.Run, on memnet, vfs.Mem and a model
// of etcd around store.Mem. The package must not know the operating system or etcd: the package cluster tests them.
//
// The tests need the build tag synctests, which `make test` sets. Without it the clients of franz-go wait on mutexes, and fake time stands
// still. A test that hangs with the tag has found a lock that a broker holds while it waits. Time is fake, but the order of goroutines is
// random, so -seed repeats only the faults.
//
// No acknowledged record is lost or written twice:
//
//   - when a leader is killed, hangs, loses power or is cut off, and when links flap (kill_test.go, links_test.go, roles_test.go)
//   - when a log directory fails or is full, or a replica returns with less than it had (disk_test.go, lost_replica_test.go)
//   - while replicas move, also away and back, and with a limited rate (reassign_test.go, catchup_test.go)
//
// A power loss at any sync point changes no transaction outcome, and loses no flushed record (power_test.go).
//
// Old state does not return:
//
//   - a replica that has missed compaction or deletions, and a topic that is created again (compaction_test.go, catchup_test.go, recreate_test.go)
//   - a broker that is cut off accepts no write, and gives no final answer from old data (links_test.go, oldcoordinator_test.go, oldmetadata_test.go)
//   - a consumer notices an unclean election (truncation_test.go)
//
// Groups, share groups, dead letters and transactions survive the death of a broker (groups_test.go, share_test.go, dead_letters_test.go,
// clients_test.go), and a transaction without a coordinator ends (hanging_test.go). Clients find the right broker (wrong_broker_test.go,
// share_leader_test.go, rack_test.go).
//
// In a joined cluster nobody gets in who does not belong, and a member always finds its way back (join_test.go, join_crash_test.go,
// join_members_test.go).
//
// A single node keeps its groups across a kill, serves a thousand members, and stops without waiting for clients (single_test.go,
// thousand_test.go). The other files test the start of a node and the console.
//
// # The rules behind these promises
//
// Other packages test each rule alone.
//
// broker/replica:
//   - Only fetches of the current epoch commit, and a cut-off leader refuses writes: TestOnlyCurrentFetchesCommit, TestCutOffLeader.
//   - While a change of the ISR is unanswered, the old and the new members count: isr/testdata/growth.txt, shrink.txt. A removed
//     follower does not: TestRemovedFollowerDoesNotBlock. A lower min.insync.replicas waits for the ELR: TestLowerMinInsyncWhileELRRelies.
//   - Older metadata is ignored, and a slow recovery blocks no other log: TestOlderImageIsIgnored, TestLeaderChangesWhileLogOpens.
//   - A follower truncates where the epochs diverge, never to its high watermark: follow/testdata/truncation.txt, TestReplicate.
//   - A replica that lost records, moved away or missed tombstones: TestLeaderThatLostRecordsWaits, TestReplicaMovesAway, TestPurges.
//
// controller and its packages:
//   - Who may lead: testdata/elections, TestUncleanElection, TestLastLeaderLosesDisk.
//   - A fenced or restarted broker cannot join the ISR (KIP-903): TestBrokerFencedDuringDecision, TestJoinWithOldBrokerEpoch.
//   - Stale metadata refuses and deletes nothing: TestOldImageRefusesNothing, TestSweepDuringCreation, TestStaleSweep.
//   - A replaced coordinator cannot write, and timeouts survive the change: TestPausedLeader, TestDeposed, TestTimeoutAfterChange.
//   - Another cluster at a voter's address is refused: TestVoterOfAnotherCluster.
//
// broker/api:
//   - Only followers move the high watermark, and only enough of them: TestOnlyFollowersMoveTheHighWatermark, TestTooFewInSyncReplicas.
//   - Consumers at a new leader (KIP-207, KIP-320): TestListOffsetsOfNewLeader, TestOffsetForLeaderEpoch.
//   - The id of a deleted topic is refused: TestIDOfDeletedTopic, TestFetchSessionOfDeletedTopic.
//   - Share groups lose no record: TestShareHistories, TestShareFetchFromCutOffLeader.
//
// broker:
//   - Failed, lost and old directories: TestFailedLogDir, TestLostLog, TestOldCopyOfADirectory, and TestDecide in broker/disks.
//   - Transactions without a marker or metadata end: TestMarkerIsLost, TestTransactionsOfLostMetadata, TestHangingTransactions.
package bubble
