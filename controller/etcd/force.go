package etcd

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"blumfeld/controller/store"
	"blumfeld/internal/lib/atomicfile"
)

// Survivor describes the stopped voter from which Force recovers the cluster.
type Survivor struct {
	Voter
	Term, Index uint64 // of the last log entry; logs are compared by term, then by index
}

// ForceOptions configure Force.
type ForceOptions struct {
	Dir    string
	Logger *slog.Logger // nil disables logging
	// Confirm is called before the metadata is changed. If it returns false, Force does nothing.
	Confirm func(Survivor) (bool, error)
	// Rewrite updates the recovered metadata. It returns the revision at which it wrote the new, single-entry voter
	// list.
	Rewrite func(context.Context, store.Store) (revision int64, err error)
}

// revisionGap exceeds the number of revisions that the lost majority could have written without the survivor.
const revisionGap = 1_000_000_000

// Force recovers from a lost quorum by making a stopped voter the only voter. Existing keys keep their revisions, and
// the next revision jumps far ahead. Force works on a copy, archives the original files, and returns the archive
// directory. It is safe to rerun after an interruption.
//
// The result has a new raft cluster ID. etcd's ForceNewCluster would keep the ID, so nodes that had seen the lost
// revisions would not notice the rollback. The new cluster records which cluster it replaces. A former voter that
// contacts it discards its own member, unless the old cluster is still live; see succession.go.
func Force(ctx context.Context, o ForceOptions) (archive string, err error) {
	setSegmentSize()
	work := filepath.Join(o.Dir, "recover-quorum")
	_, err = os.Stat(identityPath(work))
	// An earlier run may have archived the old member and stopped before it moved the new member into place.
	interrupted := err == nil && !mayHaveMember(o.Dir)
	if !HasMember(o.Dir) && !interrupted {
		return "", fmt.Errorf("%s has no metadata: run the command on a controller whose disk is intact", o.Dir)
	}
	lock, err := prepareDir(o.Dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()

	from := o.Dir
	if interrupted {
		from = work
	}
	id, me, err := inspectSurvivor(from)
	if err != nil {
		return "", err
	}
	if ok, err := o.Confirm(me); !ok || err != nil {
		return "", err
	}

	if interrupted {
		err = deleteMember(o.Dir) // a startup since the interruption can only have left an identity file
	} else {
		if err := o.build(ctx, work, id, me); err != nil {
			return "", errors.Join(err, removeAll(work))
		}
		archive, err = archiveMember(o.Dir)
	}
	if err != nil {
		return "", err
	}

	if err := rename(datadir.ToMemberDir(work), datadir.ToMemberDir(o.Dir)); err != nil {
		return "", err
	}
	if err := atomicfile.SyncDir(o.Dir); err != nil {
		return archive, err
	}
	return archive, removeAll(work)
}

// inspectSurvivor reads the identity and the last log position of a stopped voter.
func inspectSurvivor(dir string) (id *identity, me Survivor, err error) {
	id, err = readIdentity(dir)
	if err != nil {
		return nil, me, err
	}
	if id == nil || id.Origin == nil {
		return nil, me, fmt.Errorf("%s belongs to a single controller, so there is no quorum to recover", dir)
	}

	i := slices.IndexFunc(id.Origin.Members, func(m member) bool {
		return m.Name == memberName(nodeOf(m.Name), id.Directory)
	})
	if i < 0 {
		return nil, me, fmt.Errorf("the file %s is corrupt", identityPath(dir))
	}
	m := id.Origin.Members[i]
	me.NodeID = nodeOf(m.Name)
	me.PeerURL = cmp.Or(voterOf(id.Voters, me.NodeID).PeerURL, m.PeerURL)
	if _, err := sortedVoters([]Voter{me.Voter}); err != nil {
		return nil, me, err
	}

	w, _, end, err := readLog(dir, wal.OpenForRead)
	if err != nil {
		return nil, me, err
	}
	w.Close()
	me.Term, me.Index = end.term, end.index
	if end.index == 0 {
		return nil, me, fmt.Errorf("%s has no metadata: this controller stopped before replicating any", dir)
	}
	return id, me, nil
}

// walOpener is wal.Open or wal.OpenForRead.
type walOpener func(*zap.Logger, string, *walpb.Snapshot) (*wal.WAL, error)

// readLog opens the write-ahead log and reads it from the latest snapshot to the end. The caller must close w.
func readLog(dir string, open walOpener) (w *wal.WAL, state *raftpb.HardState, end logEnd, err error) {
	walDir := datadir.ToWALDir(dir)
	corrupt := func(err error) error { return fmt.Errorf("the write-ahead log %s is corrupt: %w", walDir, err) }

	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), walDir)
	if err != nil {
		return nil, nil, end, corrupt(err)
	}
	from := &walpb.Snapshot{Index: new(uint64), Term: new(uint64)}
	if len(snapshots) > 0 {
		from = snapshots[len(snapshots)-1]
	}

	w, err = open(zap.NewNop(), walDir, from)
	if err != nil {
		return nil, nil, end, corrupt(err)
	}
	_, state, entries, err := w.ReadAll()
	if err != nil {
		w.Close()
		return nil, nil, end, corrupt(err)
	}

	end = logEnd{term: from.GetTerm(), index: from.GetIndex()}
	if n := len(entries); n > 0 {
		end = logEnd{term: entries[n-1].GetTerm(), index: entries[n-1].GetIndex()}
	}
	return w, state, end, nil
}

// build creates the new cluster's files in the directory work. The identity is written last and marks them as complete.
func (o ForceOptions) build(ctx context.Context, work string, old *identity, me Survivor) error {
	if err := removeAll(work); err != nil {
		return err
	}
	if err := os.Mkdir(work, 0o700); err != nil {
		return err
	}
	if err := copyMemberFiles(o.Dir, work); err != nil {
		return err
	}
	if err := os.Chmod(datadir.ToMemberDir(work), 0o700); err != nil {
		return err
	}
	if err := os.Chmod(datadir.ToSnapDir(work), 0o700); err != nil {
		return err
	}
	if err := os.Chmod(datadir.ToBackendFileName(work), 0o600); err != nil {
		return err
	}

	opts := Options{Dir: work, NodeID: me.NodeID, Logger: o.Logger}
	if err := opts.setDefaults(); err != nil {
		return err
	}
	revision, err := replay(ctx, &opts)
	if err != nil {
		return err
	}
	if err := resetMembership(work, revision+revisionGap); err != nil {
		return err
	}

	// Open would mistake a database without a WAL for the remains of an interrupted first startup.
	s, err := start(ctx, opts)
	if err != nil {
		return err
	}
	revision, err = o.Rewrite(ctx, s)
	s.stop()
	if err != nil {
		return err
	}
	if err := writeInitialSnapshot(work, uint64(s.server.MemberID())); err != nil {
		return err
	}

	id := identity{Directory: crand.Text(), Voters: []Voter{me.Voter}, Revision: revision}
	id.Origin = grownCluster(me.Voter, id.Directory)
	for _, v := range slices.Concat(old.Voters, old.Former) {
		if v.NodeID != me.NodeID && !listed(id.Former, v.NodeID) {
			id.Former = append(id.Former, v)
		}
	}
	id.Origin.Replaces = append(old.Origin.Replaces, old.Origin.Cluster)
	if err := atomicfile.SyncDir(datadir.ToSnapDir(work)); err != nil {
		return err
	}
	return id.write(work)
}

// copyMemberFiles copies a member's database, snapshots and WAL, but not its identity.
func copyMemberFiles(from, to string) error {
	if err := os.CopyFS(datadir.ToSnapDir(to), os.DirFS(datadir.ToSnapDir(from))); err != nil {
		return err
	}
	return os.CopyFS(datadir.ToWALDir(to), os.DirFS(datadir.ToWALDir(from)))
}

// replay applies the entire log to the database and returns the resulting revision. This includes entries beyond the
// local commit index: a follower's commit index lags, so they may have been acknowledged to clients.
func replay(ctx context.Context, opts *Options) (revision int64, err error) {
	wal.Repair(zap.NewNop(), datadir.ToWALDir(opts.Dir)) // truncates a torn write; readLog reports other corruption
	w, state, end, err := readLog(opts.Dir, wal.Open)
	if err != nil {
		return 0, err
	}
	nextTerm := max(state.GetTerm(), end.term) + 1
	err = w.Save(&raftpb.HardState{Term: new(nextTerm), Commit: new(end.index)}, nil)
	err = errors.Join(err, w.Close())
	if err != nil {
		return 0, err
	}

	fatal := newFatalHook(opts.OnFatal, os.Exit)
	closing := new(atomic.Bool)
	closing.Store(true) // suppress warnings about unreachable peers
	lg := newZap(opts.Logger, fatal, closing)
	server, err := startMember(ctx, opts, nil /* peers */, lg, fatal, func(*etcdserver.EtcdServer) {})
	if err != nil {
		return 0, err
	}
	defer func() {
		if fatal.failed() == nil {
			server.HardStop()
		}
	}()

	// etcd does not count the entries in a snapshot as applied, so wait only if the log extends beyond it.
	snapshot, _ := raftStorage(server).Snapshot()
	if snapshot.GetMetadata().GetIndex() < end.index {
		select {
		case <-server.ApplyWait(end.index):
		case <-fatal.failing:
			return 0, fatal.failed()
		case <-server.StopNotify():
			return 0, store.ErrRemoved
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return server.KV().Rev(), nil
}

// resetMembership deletes the WAL and all membership state, so that etcd bootstraps a new cluster with the existing
// keys. It also schedules a compaction at the given revision. etcd resumes from that revision, so no watch can continue
// from the old cluster.
func resetMembership(dir string, revision int64) error {
	snapshots, err := os.ReadDir(datadir.ToSnapDir(dir))
	if err != nil {
		return err
	}
	if err := removeAll(datadir.ToWALDir(dir)); err != nil {
		return err
	}
	for _, f := range snapshots {
		if path := filepath.Join(datadir.ToSnapDir(dir), f.Name()); path != datadir.ToBackendFileName(dir) {
			if err := removeAll(path); err != nil {
				return err
			}
		}
	}

	db, err := bolt.Open(datadir.ToBackendFileName(dir), 0o600, nil)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) (err error) {
		for _, b := range []backend.Bucket{schema.Members, schema.MembersRemoved, schema.Alarm} {
			if tx.Bucket(b.Name()) != nil {
				err = errors.Join(err, tx.DeleteBucket(b.Name()))
			}
		}
		if err != nil {
			return err
		}
		meta := tx.Bucket(schema.Meta.Name())
		if err := meta.Delete(schema.MetaConsistentIndexKeyName); err != nil {
			return err
		}
		compactAt := mvcc.RevToBytes(mvcc.Revision{Main: revision}, mvcc.NewRevBytes())
		return meta.Put(schema.ScheduledCompactKeyName, compactAt)
	})
	return errors.Join(err, db.Close())
}

// writeInitialSnapshot makes the new cluster's log start with a snapshot. Otherwise new members would be sent only log
// entries, which do not contain the recovered keys.
func writeInitialSnapshot(dir string, member uint64) error {
	applied, err := checkDatabase(datadir.ToBackendFileName(dir))
	if err != nil {
		return err
	}
	w, state, end, err := readLog(dir, wal.Open)
	if err != nil {
		return err
	}
	state.Commit = new(end.index) // etcd ignores a snapshot that is not committed
	if err := w.Save(state, nil); err != nil {
		return errors.Join(err, w.Close())
	}
	err = w.SaveSnapshot(&walpb.Snapshot{
		Index:     new(applied),
		Term:      new(end.term),
		ConfState: &raftpb.ConfState{Voters: []uint64{member}},
	})
	return errors.Join(err, w.Close())
}
