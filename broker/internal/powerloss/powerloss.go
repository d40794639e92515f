// Package powerloss owns what a broker does after its machine has restarted without a clean shutdown: the detection,
// the note in the status, and the rewind of committed offsets. It must not know clients or connections.
//
// The file broker.boot in each log directory has the kernel's boot id of the last run. If it is unchanged, the page
// cache has survived, and an unclean shutdown has lost nothing. A lost write leaves no trace, so the package knows
// only which logs may have lost records.
package powerloss

import (
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

const (
	bootFile     = "broker.boot"
	maxBootBytes = 256
)

// Options describe the broker that starts.
type Options struct {
	NodeID int32
	BootID string // "": unknown
	Alone  bool   // the broker is a single node
	FS     vfs.FS
	Set    *replica.Set
	Image  func() *metadata.Image
	Now    func() time.Time
	Logger *slog.Logger

	FlushMessages func(*metadata.Topic) int64
}

// Start is what one start of a broker knows about the end of the previous run.
type Start struct {
	o        Options
	at       time.Time
	outdated []*logstore.Dir // their files lack the current boot id
	// exposed has the last leader epoch of each replica that may have lost records.
	exposed map[replica.Key]int32
}

// Detect must run before the broker registers, which begins new leader epochs.
func Detect(o Options) *Start {
	s := &Start{o: o, at: o.Now()}
	if o.BootID == "" {
		return s
	}
	lost := false
	for _, d := range o.Set.Dirs() {
		last, err := vfs.ReadFile(o.FS, filepath.Join(d.Path(), bootFile), maxBootBytes)
		if string(last) == o.BootID || d.Offline() != nil {
			continue
		}
		s.outdated = append(s.outdated, d)
		if !d.HadCleanShutdown() && !errors.Is(err, fs.ErrNotExist) { // new directories and older versions have no file
			lost = true
		}
	}
	if lost {
		o.Logger.Warn("the machine restarted without a clean shutdown of this broker; unflushed records may be lost")
		s.exposed = exposedReplicas(o)
	}
	return s
}

func exposedReplicas(o Options) map[replica.Key]int32 {
	epochs := make(map[replica.Key]int32)
	for t := range o.Image().Topics() {
		if t.Name == metadata.TransactionStateTopic || o.FlushMessages(t) == 1 { // transactions are in the store
			continue
		}
		for i, p := range t.Partitions {
			copiedAgain := p.Copy.Foreign()
			if slices.Contains(p.Replicas, o.NodeID) && !copiedAgain {
				epochs[replica.Key{Topic: t.ID, Partition: int32(i)}] = p.LeaderEpoch
			}
		}
	}
	return epochs
}

// mayHaveLost reports whether a partition may have lost committed records that no other replica is known to have.
func (s *Start) mayHaveLost(t *metadata.Topic, partition int32) bool {
	epoch, exposed := s.exposed[replica.Key{Topic: t.ID, Partition: partition}]
	if !exposed || int(partition) >= len(t.Partitions) {
		return false
	}
	return s.o.Alone || t.Partitions[partition].UncleanEpoch > epoch
}

// SaveBootID replaces the evidence. Call it after RewindOffsets, so that an interrupted rewind is repeated.
func (s *Start) SaveBootID() {
	for _, d := range s.outdated {
		err := vfs.WriteFileAtomic(s.o.FS, d.Path(), filepath.Join(d.Path(), bootFile), []byte(s.o.BootID))
		if err != nil {
			s.o.Logger.Warn("cannot save the boot id, which tells a power loss from a kill", "dir", d.Path(), "err", err)
		}
	}
}
