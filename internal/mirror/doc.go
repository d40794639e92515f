// Package mirror owns what brokers, commands and the console share about mirrors: their settings, their progress, and the reasons to stop. It
// must not know connections or logs.
//
// A mirror copies topics of another cluster batch for batch, with their ids, offsets, leader epochs and producers. The state of each partition
// is a metadata.Copy:
//
//  1. Each replica sets aside any older log of this topic id, and leaves Copy.Uncleared.
//  2. The leader fetches from the source as a consumer, and its followers copy from it as usual. Nothing that the source does truncates the
//     log. If the source no longer continues it, the leader stores a Stop. It also stores how far the source has deleted and compacted, and
//     no replica removes records beyond that.
//  3. A promotion calls copier.Seal, which begins a leader epoch. So no further batch of the source is appended.
//  4. The leader aborts open transactions, waits until its log is committed, and stores the cut. From then on clients can write.
//
// # Packages
//
//   - source: the connections to the other cluster.
//   - copier: a leader's fetches, the reasons to stop, and the end of a promotion.
//   - manager: the life of a mirror, from its plan to its promotion or deletion.
//   - offsets, acls and schemas: what is copied beside the records.
//   - fence: the ACLs that keep clients away from the source.
//   - mirrorcmd: the command `mirror`.
//
// # Where it meets the rest
//
//   - broker/mirror*.go builds the parts in addMirrors, and adds their calls to api.Deps.Operations.
//   - broker/replica/mirror.go appends the source's batches (AppendMirrored), and limits retention and compaction.
//   - broker/replica/clear.go sets older logs aside.
//   - controller/mirrors.go stores mirrors, their topics and each metadata.Copy.
//   - group.Mirrors and controller/group/copied.go let the coordinator decide about copied offsets.
//   - broker/registry/mirror.go takes the schemas of another registry.
//   - rollback.PauseMirrors stops all mirrors after the metadata has gone back.
//   - broker/internal/selfcheck, broker/metrics and broker/console report the state, each in its mirrors.go.
//   - cli/root.go adds the command.
package mirror
