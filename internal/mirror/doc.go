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
package mirror
