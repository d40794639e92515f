// Package tier owns the objects in which a bucket keeps old records, and the [Pointer] that leads to them. It must not know logs, leaders
// or the metadata store.
//
// # Objects
//
//	CLUSTER/identity/OBJECT                            see [Identity]
//	CLUSTER/owners/GENERATION                          written by a take-over
//	CLUSTER/topics/ID/PARTITION/manifests/STAMP.json   a [Manifest]
//	CLUSTER/topics/ID/PARTITION/STAMP.page             entries that have moved out of a manifest
//	CLUSTER/topics/ID/PARTITION/STAMP.log              batches, as in a segment
//	CLUSTER/topics/ID/PARTITION/STAMP.aborted          all aborted transactions that overlap those batches
//
// ID is the topic's id. Partitions that a mirror has begun add a dot and their history, so each copy has its own folder.
//
// # The order of writes
//
//  1. The leader uploads batches below the last stable offset.
//  2. It writes a manifest, which names only objects of the pointer's manifest and objects with a higher [Stamp] than that one.
//  3. It checks that no other cluster has taken over. One that does so later finds this manifest.
//  4. It moves the pointer, if this and the leader epoch are unchanged.
//  5. Now each object with a lower stamp that the manifest does not name is garbage for ever. Manifests are deleted first, so a manifest
//     that exists and was committed is complete.
//  6. The leader may raise the start of its local log up to the pointer's end, if each replica has a [Proof] that it reads this
//     store. Followers only follow this start.
//
// No step needs a conditional write in the bucket, which some stores ignore.
//
// # Packages
//
//   - uploader: a leader's uploads, retention over both tiers, and garbage.
//   - reader: downloads and their cache.
//   - identity: a broker's proof that its store is the cluster's.
//   - catalog: the owners, snapshots and topics in a bucket, and the objects of deleted topics.
//   - snapshots: what the snapshots of a cluster contain, and when they are uploaded.
//   - restore: what comes back from a bucket when the metadata is rebuilt.
//
// # Where it meets the rest
//
//   - broker/tier*.go builds the parts: addTier, addReader, addProver and addSnapshots.
//   - broker/settings/tier.go turns properties into an uploader.Policy.
//   - api.Deps.Tier gives the handlers the uploader, and broker/api/remote.go lets requests wait for downloads.
//   - replica.Remote is the interface through which a partition reads from the bucket.
//   - broker/replica/tier.go makes a log continue the pointer.
//   - logstore/tier.go gives the uploader a log's extents, producers and aborted transactions.
//   - controller/tier*.go stores pointers (MoveTier) and proofs (ProveTier), and keeps the list of deleted topics.
//   - broker/repair/tier.go calls the steps of a restore, and implements restore.Node. take_over.go changes only the owner.
//   - broker/internal/selfcheck/tier*.go and broker/metrics/tier.go report the state.
//   - internal/bucket is the store.
package tier
