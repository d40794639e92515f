// Package powerloss handles a host restart without a clean broker shutdown. It owns the detection, the status note and
// the rewinding of committed offsets, and does not depend on clients or connections.
//
// The broker.boot file in each log directory records the kernel boot ID of the last run. If the ID is unchanged, the
// page cache survived and an unclean shutdown lost nothing. Lost writes leave no trace, so the package can only report
// which logs may have lost records.
package powerloss

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/logstore/vfs"
)

const (
	bootFile     = "broker.boot"
	maxBootBytes = 256
)

// Options describe the broker that starts.
type Options struct {
	NodeID     int32
	BootID     string // "": unknown
	SingleNode bool   // the broker is a single node
	Durable    bool   // blumfeld.durable
	FS         vfs.FS
	Set        *replica.Set
	Image      func() *metadata.Image
	Now        func() time.Time
	Logger     *slog.Logger

	FlushMessages func(*metadata.Topic) int64
}

// Start is what one start of a broker knows about the end of the previous run.
type Start struct {
	o        Options
	at       time.Time
	outdated []string // directories that lack the current boot id
	unmarked []string // directories that need a durableFile
	corrupt  []string // directories whose journal was corrupt
	pending  []string // directories with a pendingFile
	losses   []loss
	inexact  bool        // the leader epochs of a loss are unknown, so a rewind can miss offsets
	rewound  atomic.Bool // no committed offset refers to a lost record
}

// Detect must run before the broker registers, which begins new leader epochs.
func Detect(o Options) *Start {
	s := &Start{o: o, at: o.Now()}
	if o.BootID == "" {
		return s
	}
	for _, d := range o.Set.Dirs() {
		if d.Offline() != nil {
			continue
		}
		last, err := vfs.ReadFile(o.FS, filepath.Join(d.Path(), bootFile), maxBootBytes)
		outdated := string(last) != o.BootID
		if outdated {
			s.outdated = append(s.outdated, d.Path())
		}
		firstRun := errors.Is(err, fs.ErrNotExist) // new directories and older versions have no file
		wasDurable := s.wasDurable(d.Path())
		journalLost := s.hadCorruptJournal(d.Path())
		if journalLost {
			s.corrupt = append(s.corrupt, d.Path())
		}
		hadUnflushed := !d.HadCleanShutdown() && !wasDurable
		// A recovery command may have closed the directory cleanly after its journal was lost.
		lost := outdated && !firstRun && (hadUnflushed || journalLost)
		if o.SingleNode {
			s.loadPending(d.Path(), lost)
		} else if lost {
			s.losses = []loss{s.newLoss()}
		}

		allOnDisk := outdated || d.HadCleanShutdown() // a killed broker leaves records in the page cache
		if !o.Durable {
			s.unmarkDurable(d.Path())
		} else if !wasDurable && allOnDisk {
			s.unmarked = append(s.unmarked, d.Path())
		}
	}
	if len(s.losses) > 0 {
		o.Logger.Warn("the host restarted without a clean broker shutdown; unflushed records may be lost")
	}
	return s
}

// mayHaveLost reports whether a partition may have lost committed records that no other replica is known to have.
func (s *Start) mayHaveLost(t *metadata.Topic, partition int32) bool {
	return slices.ContainsFunc(s.losses, func(l loss) bool {
		epoch, exposed := l.lastEpoch(t, partition)
		return exposed && (s.o.SingleNode || t.Partitions[partition].UncleanEpoch > epoch)
	})
}

// SaveBootID lets the next start tell a power loss from a kill, and whether this run was durable.
func (s *Start) SaveBootID() {
	for _, dir := range s.outdated {
		s.saveBootID(dir)
	}
	for _, dir := range s.unmarked {
		s.markDurable(dir)
	}
	for _, dir := range s.corrupt {
		s.clearCorruptJournal(dir)
	}
}

func (s *Start) saveBootID(dir string) {
	err := vfs.WriteFileAtomic(s.o.FS, dir, filepath.Join(dir, bootFile), []byte(s.o.BootID))
	if err != nil {
		s.o.Logger.Warn("failed to save the boot ID, which distinguishes a power loss from a process crash", "dir", dir, "err", err)
	}
}
