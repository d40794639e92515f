// Package fetcher copies records from the leaders of partitions to the followers on this broker. It decides when to fetch,
// which partitions, and from which broker. It does not know logs: each replica decides whether it appends the records of
// an answer, truncates its log, or refuses the answer.
//
// # Types
//
// [Manager] follows the metadata. It runs up to num.replica.fetchers fetchers for each leader broker. [Sources] knows which partition
// has to be fetched from which leader.
//
// A fetcher is a goroutine with a connection of its own, because a Fetch can wait at the leader for new records. It sends one
// Fetch at a time. The request covers all partitions of the fetcher, but it lists only the partitions that are new or whose fetch
// position has changed since the previous request. A fetch session (KIP-227) makes this possible. [Session] and Sources have no
// clock, no network and no goroutine, so that a simulation can run them.
//
// [Replica] is a follower on this broker. It says at which offset the next fetch begins. From the answers it takes records,
// offsets and diverging epochs.
//
// [Proposer] works for the partitions that this broker leads. It asks each partition which in-sync replicas the partition proposes,
// and passes these proposals to the controller.
//
// # Leader epochs
//
// Each fetch of a partition carries the leader epoch in which the replica follows. The replica gets this epoch back with the
// answer. If the replica's role has changed since the fetch, the replica refuses the answer. So a late answer of an earlier
// leader does no harm, and a partition can move to another leader's fetcher at any time.
package fetcher
