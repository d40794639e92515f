package replica

import (
	"errors"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica/follow"
	"blumfeld/broker/replica/isr"
	"blumfeld/internal/lineage"
	"blumfeld/internal/replication"
	"blumfeld/logstore"
)

// Slice is a reference-counted sequence of whole record batches in a log. The caller of Fetch must release it.
type Slice = logstore.Slice

// SliceOf returns a Slice of bytes in memory, whose offsets are all below end.
func SliceOf(p []byte, end int64) Slice { return logstore.SliceOf(p, end) }

// FetchParams describes a fetch from one partition.
type FetchParams struct {
	Offset             int64 // first requested offset; the batch that contains it is returned whole
	MaxBytes           int   // maximum size of all returned batches
	AtLeastOne         bool  // return the first batch even if it is larger than MaxBytes (KIP-74)
	ReadCommitted      bool  // stop at the last stable offset instead of the high watermark; fill Slice.Aborted
	ReplicaID          int32 // the follower's broker ID, or -1 for a consumer
	ReplicaEpoch       int64 // broker epoch of the follower
	ReplicaInactive    bool  // the follower is fenced or shutting down, and so cannot join the ISR
	ReplicaLogStart    int64 // the follower's log start offset
	AnyReplica         bool  // allow a consumer to fetch from a follower (KIP-392)
	Waited             bool  // this is a reread after a long poll, so it must not update the follower's progress
	CurrentLeaderEpoch int32 // the client's leader epoch, -1 if it has none (KIP-320)
	LastFetchedEpoch   int32 // epoch of the client's last record, -1 if it has none (KIP-595)
	OnlyLocal          bool  // do not read records from tiered storage

	Term lineage.ID // the period of leadership in which the follower's last record was written; see package lineage
}

// FetchResult is the result of a Fetch. Offsets are set if the error is nil or OFFSET_OUT_OF_RANGE.
type FetchResult struct {
	Offsets logstore.Offsets
	Slice   Slice
	// Diverging is set if the client's log diverges from this one. No records are returned; the client must truncate.
	Diverging *EpochEnd
	// Purged is set if the follower diverges or is behind the last purged tombstone or marker. See
	// [Partition.CheckPurges].
	Purged Purge
	// Pending means that Slice is empty because the records must first be downloaded from tiered storage. The
	// partition's waiters are woken when the download completes.
	Pending bool
	// Lineage lists the terms of the leader's log, if the follower needs them. It can accompany OFFSET_OUT_OF_RANGE.
	Lineage *lineage.Log

	version uint64 // waitList.version before the read
}

// Purge describes the tombstones and markers that compaction has removed from a log.
type Purge = logstore.Purge

// EpochEnd is a leader epoch and the offset one past its last record.
type EpochEnd = follow.EpochEnd

// Fetch reads whole batches, beginning at f.Offset. It returns NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH,
// UNKNOWN_LEADER_EPOCH, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION or KAFKA_STORAGE_ERROR. It never waits for
// tiered storage.
func (p *Partition) Fetch(f FetchParams) (FetchResult, error) {
	// Try without loading the log first, so that caught-up readers do not keep an idle log in memory.
	r, err := p.fetch(&f, errNotLoaded)
	if err == errNotLoaded {
		loadErr := p.withLog((*logstore.Log).Load)
		r, err = p.fetch(&f, loadErr)
	}
	outOfRange := err != nil && errors.Is(err, kerr.OffsetOutOfRange)

	if f.fromFollower() {
		if outOfRange && f.Offset < r.Offsets.LogStart && p.mayHaveUploads() {
			return p.movedToTier(&f, r)
		}
		return r, err
	}

	if outOfRange {
		r, err = p.fetchRemote(&f, r)
	}
	if r.Offsets.LogStart > 0 {
		r.Offsets.LogStart = p.Start(r.Offsets.LogStart)
	}
	return r, err
}

// errNotLoaded signals that a fetch has records to read, so the log must first be loaded outside mu.
var errNotLoaded = errors.New("log is not loaded")

// fetch reads from the local log. loadErr is nil if the caller has loaded the log. Otherwise, it is returned as soon as
// the fetch would have to read records.
func (p *Partition) fetch(f *FetchParams, loadErr error) (FetchResult, error) {
	version := p.waiters.version.Load()
	p.mu.RLock()
	defer p.mu.RUnlock()
	if err := p.checkLeaderLocked(f.CurrentLeaderEpoch); err != nil {
		followerRead := f.AnyReplica && p.servesFollowerReadsLocked(f.CurrentLeaderEpoch)
		if !followerRead {
			return FetchResult{}, err
		}
	}
	r := FetchResult{version: version, Offsets: p.Log().Offsets()}
	if loadErr != nil && f.readsRecords(r.Offsets) {
		return FetchResult{}, loadErr
	}

	leader := replication.Leader{Log: p.Log(), At: r.Offsets, Mirrored: isMirroring(p.state.Copy)}
	if f.fromFollower() {
		err := p.serveFollower(f, leader, &r)
		return r, err
	}

	if leader.Mirrored && f.Offset > r.Offsets.LogEnd {
		// The consumer switched over from the source cluster and is ahead of the mirror. It must not reset its offset.
		return r, kerr.OffsetNotAvailable
	}
	var err error
	r.Diverging, err = leader.CheckConsumer(f.Offset, f.LastFetchedEpoch)
	if err != nil || r.Diverging != nil {
		return r, err
	}
	read := p.Log().Read
	if f.ReadCommitted {
		read = p.Log().ReadCommitted
	}
	r.Slice, err = read(f.Offset, f.limit(r.Offsets), f.MaxBytes, f.AtLeastOne)
	return r, err
}

// serveFollower fills in the result of a follower's fetch and records its progress. The caller must hold mu.
func (p *Partition) serveFollower(f *FetchParams, leader replication.Leader, r *FetchResult) error {
	pos := replication.Position{
		Offset:    f.Offset,
		LastEpoch: f.LastFetchedEpoch,
		LogStart:  f.ReplicaLogStart,
		Term:      f.Term,
	}
	candidate := isElectable(*p.state, f.ReplicaID) || slices.Contains(p.state.Crashed, f.ReplicaID)
	var err error
	r.Diverging, err = leader.CheckFollower(pos, candidate)
	if err == nil && r.Diverging == nil {
		r.Slice, err = p.Log().Read(f.Offset, r.Offsets.LogEnd, f.MaxBytes, f.AtLeastOne)
		comparing := pos.LastEpoch == replication.ByTerm && !pos.AcksRecords()
		noMoreBatches := err == nil && r.Slice.Len() == 0 && f.AtLeastOne
		if comparing && noMoreBatches {
			// The log ends in an offset gap, so there is nothing to compare. Report that it ends at the fetch offset.
			leader.At.LogEnd = f.Offset
			r.Diverging = &EpochEnd{EndOffset: f.Offset}
		}
	}
	r.Lineage = leader.Lineage(pos, r.Slice.End()) // also needed with OFFSET_OUT_OF_RANGE
	if err != nil {
		return err
	}

	// Read the purge state after the records, because compaction may run concurrently. A diverging follower needs it
	// too: after an unclean election, this log can end below the last purge. The follower would then join the ISR right
	// after truncating, and could no longer reset its log.
	purged, err := p.Log().Purged()
	if f.Offset < purged.End || r.Diverging != nil {
		r.Purged = purged
	}
	if err != nil {
		r.dropRecords()
		return err
	}

	// A fetch without a leader epoch acknowledges nothing: the follower may have sent it before a leader change and
	// truncated its log since.
	acknowledges := r.Diverging == nil && pos.AcksRecords() && f.CurrentLeaderEpoch >= 0 && !f.Waited
	if !acknowledges {
		return nil
	}
	isReplica := p.followerFetched(isr.Fetch{
		Replica:     f.ReplicaID,
		BrokerEpoch: f.ReplicaEpoch,
		Offset:      f.Offset,
		LogStart:    f.ReplicaLogStart,
		Inactive:    f.ReplicaInactive,
	})
	if !isReplica {
		r.dropRecords()
		return kerr.NotLeaderForPartition
	}
	return nil
}

func (r *FetchResult) dropRecords() {
	r.Slice.Release()
	r.Slice = Slice{}
}

// servesFollowerReadsLocked reports whether this replica can serve consumers as a follower in the client's leader
// epoch. Its log must match the leader's up to the high watermark, which after a power loss has to be verified first.
// The caller must hold mu.
func (p *Partition) servesFollowerReadsLocked(clientEpoch int32) bool {
	_, unverified := p.Log().Unproven()
	if unverified || p.stopped || mirrorResetPending(p.state.Copy, p.nodeID) {
		return false
	}
	remoteLeader := p.state.Leader >= 0 && p.state.Leader != p.nodeID
	epochMatches := clientEpoch == anyEpoch || clientEpoch == p.state.LeaderEpoch
	return remoteLeader && epochMatches && slices.Contains(p.state.Replicas, p.nodeID)
}

// Readable returns the followers that can serve a consumer at offset, by descending log end offset. It returns nil
// unless this broker is the leader.
func (p *Partition) Readable(offset int64) []int32 {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.checkLeaderLocked(anyEpoch) != nil {
		return nil
	}
	p.hwMu.Lock()
	defer p.hwMu.Unlock()
	return p.replicas.Readable(max(offset, p.Log().Offsets().LogStart)) // any replica can read tiered storage
}

func (f *FetchParams) fromFollower() bool { return f.ReplicaID >= 0 }

// readsRecords reports whether the fetch needs the files of a log with the given offsets.
func (f *FetchParams) readsRecords(offsets logstore.Offsets) bool {
	if f.Offset < offsets.LogStart || f.Offset >= f.limit(offsets) {
		return false
	}
	return f.MaxBytes > 0 || f.AtLeastOne || f.fromFollower()
}

// limit returns the first offset that the client must not see.
func (f *FetchParams) limit(offsets logstore.Offsets) int64 {
	switch {
	case f.fromFollower():
		return offsets.LogEnd
	case f.ReadCommitted:
		return offsets.LastStable
	}
	return offsets.HighWatermark
}

// Available returns the number of bytes that Fetch would return without a size limit, but reads no records. A Fetch
// stops at the end of a segment; more reports whether visible records would remain beyond it.
func (p *Partition) Available(f FetchParams) (bytes int, more bool) {
	offsets := p.Log().Offsets()
	readsRemote := !f.fromFollower() && f.Offset < offsets.LogStart && f.Offset >= p.Start(offsets.LogStart)
	if readsRemote {
		return math.MaxInt32, true // waiting for appends cannot enlarge a read from tiered storage
	}
	limit := f.limit(offsets)
	size := func(limit int64) int {
		n, err := p.Log().ReadableBytes(f.Offset, limit)
		if err != nil {
			return 0
		}
		return n
	}
	bytes = size(limit)
	// size(limit-1) excludes the last visible batch. If that makes no difference, the read stops before that batch.
	more = bytes > 0 && f.Offset < limit-1 && size(limit-1) == bytes
	return bytes, more
}
