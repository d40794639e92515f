// Package leader serves share groups from the partitions that a broker leads. It delivers records to members, releases
// expired locks and persists acknowledgements. Package share defines the state machine; this package owns the log
// reads, timers, goroutines and share sessions. It does not depend on the wire format or on how state is stored.
//
// # Share partition lifecycle
//
// The leader loads a share partition's state when a group member first fetches from it. The loaded state is valid for
// one leader epoch. Once any broker reloads it in a later epoch, the store rejects writes from the old epoch. A share
// partition is also unloaded if its state cannot be saved, or when its group has no sessions left, its retry backoffs
// have ended, and all its changes and dead letters are written.
//
// # Saving
//
// An acknowledgement completes when it is saved. Each share partition has at most one write in flight, and changes that
// arrive in the meantime are batched into the next write. If no write is in flight, the acknowledgement handler usually
// starts one itself. With a local, unreplicated share coordinator, that write completes synchronously and needs no
// extra goroutine.
//
// # Dead letters
//
// After each state write, the leader checks for records that need dead letters. One goroutine writes the dead letters
// and archives the records, and the next state write persists the result. Records that need dead letters in the
// meantime wait in the Window, so there is no separate queue and share.partition.max.record.locks bounds the backlog.
//
// # Queues
//
// For a group with queue settings, a fetch first reads ahead in the log until the window is full, to learn keys and due
// times, and then acquires the records that are ready. Decoded batches stay in a cache that all queues share. A fetch
// that finds a full window and nothing ready does not touch the log.
//
// # Locks
//
// Lock order: Partition.reading, Partition.mu, then Leader.mu or the cache's lock. Only Partition.reading is held during
// log reads. No lock is held during state writes.
package leader
