// Package logdirs manages a node's set of log directories. It owns opening and closing them, attaching their inventory
// and detecting their failure. It does not depend on log contents or readers.
package logdirs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/internal/diskwatch"
	"blumfeld/broker/internal/writebehind"
	"blumfeld/broker/inventory"
	"blumfeld/broker/replica"
	"blumfeld/broker/settings"
	"blumfeld/internal/lib/backoff"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// reservedBytes is the space that the logs leave free on the file system of each log directory. Producers get
// KAFKA_STORAGE_ERROR when only this space is left. The metadata store needs the space: it ends the process
// if it cannot write.
const reservedBytes = 64 << 20

// Options configure Dirs.
type Options struct {
	Values config.Values
	FS     vfs.FS
	Now    func() time.Time
	Logger *slog.Logger
	Slept  func(logs int) // see logstore.DirOptions; it can be nil
}

// Dirs are the directories of log.dirs.
type Dirs struct {
	All       []*logstore.Dir      // empty before Open
	Inventory *inventory.Inventory // nil before ReadInventory
	opts      Options
	disks     []*diskwatch.Disk // for each of All
	behind    []*writebehind.Disk
	failed    chan struct{} // gets an element when a directory fails
	damaged   chan struct{}
}

// New returns Dirs that are not open yet. A node that is only a controller never opens them.
func New(o Options) *Dirs {
	return &Dirs{opts: o, failed: make(chan struct{}, 1), damaged: make(chan struct{}, 1)}
}

// Damaged returns a channel that gets an element when the Damage of a log has changed.
func (d *Dirs) Damaged() <-chan struct{} { return d.damaged }

// Open opens the directories with one of two functions. logstore.OpenDir returns an error for a directory that does not
// work. logstore.OpenDirOrOffline returns such a directory as offline. The caller must call Close, even after an error.
func (d *Dirs) Open(open func(vfs.FS, string, logstore.DirOptions) (*logstore.Dir, error)) error {
	v := d.opts.Values
	if err := CheckNotKafka(v); err != nil {
		return err
	}
	files := segmentFiles(v)
	closers := settings.DescriptorsOf(v).LogsAtOnce(len(v.LogDirs()), config.NumRecoveryThreadsPerDataDir.Of(v), closersPerThread)
	for _, path := range v.LogDirs() {
		// Write-behind is below the watch, because its calls may wait long for a busy disk.
		behind := writebehind.New(d.opts.FS, filepath.Join(path, "meta.properties"))
		d.behind = append(d.behind, behind)
		disk := &diskwatch.Disk{FS: behind}
		dir, err := open(disk, path, logstore.DirOptions{
			NodeID:                 settings.NodeID(v),
			CloseThreads:           closers,
			ProducerIDExpirationMs: int64(config.ProducerIDExpirationMs.Of(v)),
			ReservedBytes:          reservedBytes,
			Files:                  files,
			Now:                    d.opts.Now,
			Logger:                 d.opts.Logger,
			Slept:                  d.opts.Slept,
			Damaged: func(*logstore.Log) {
				select {
				case d.damaged <- struct{}{}:
				default:
				}
			},
			Offline: func(error) {
				select {
				case d.failed <- struct{}{}:
				default: // one element is enough, because Watch checks all directories
				}
			},
		})
		if err != nil {
			return err
		}
		d.All, d.disks = append(d.All, dir), append(d.disks, disk)
	}
	logstore.AdoptMoved(d.All)
	return nil
}

// closersPerThread is how many goroutines close logs for each thread of num.recovery.threads.per.data.dir. Each
// goroutine waits for the disk most of the time. The more goroutines wait, the more logs the file system syncs
// together.
const closersPerThread = 32

// segmentFiles limits the open files and mappings of the logs. The logs get a quarter of
// the process's mappings, because the Go runtime and etcd need mappings too.
func segmentFiles(v config.Values) *logstore.OpenFiles {
	_, mappings := vfs.Limits()
	return logstore.NewOpenFiles(settings.DescriptorsOf(v).Logs, mappings/4)
}

// Configure applies the dynamic settings.
func (d *Dirs) Configure(v config.Values) {
	for _, dir := range d.All {
		dir.SetProducerIDExpiration(int64(config.ProducerIDExpirationMs.Of(v)))
		dir.SetTransactionVerification(config.TransactionPartitionVerificationEnable.Of(v))
	}
}

// Full returns the path of a directory whose disk is full, or "".
func (d *Dirs) Full() string {
	if i := slices.IndexFunc(d.All, (*logstore.Dir).Full); i >= 0 {
		return d.All[i].Path()
	}
	return ""
}

// Hanging returns the path of a directory whose disk hangs, or "". `busy` reports whether a disk is in use. Only one
// goroutine may call it, with the time since its last call.
func (d *Dirs) Hanging(passed time.Duration) (path string, busy bool) {
	for i, disk := range d.disks {
		hangs, used := disk.Poll(passed)
		if busy = busy || used; hangs {
			path = d.All[i].Path()
		}
	}
	return path, busy
}

// Check returns an error if all directories are offline. Kafka halts in this case.
func (d *Dirs) Check() error {
	var reasons []string
	for _, dir := range d.All {
		reason := dir.Offline()
		if reason == nil {
			return nil
		}
		reasons = append(reasons, fmt.Sprintf("%s: %v", dir.Path(), reason))
	}
	slices.Sort(reasons)
	return fmt.Errorf("all log directories have failed: %s", strings.Join(reasons, "; "))
}

// Watch reacts to failed directories until ctx ends. It wakes the requests that wait for their logs, and calls `leave`
// until this succeeds. It returns an error if all directories are offline.
func (d *Dirs) Watch(ctx context.Context, set *replica.Set, leave func(context.Context) error) error {
	for {
		select {
		case <-d.failed:
		case <-ctx.Done():
			return nil
		}
		for again := true; again; again = leave(ctx) != nil && backoff.Sleep(ctx, 100*time.Millisecond) {
			for _, dir := range d.All {
				if dir.Offline() != nil {
					set.Wake(dir)
				}
			}
			if err := d.Check(); err != nil {
				return err
			}
		}
	}
}

// Close flushes the logs and marks the shutdown as clean.
func (d *Dirs) Close() error {
	var errs []error
	for _, dir := range d.All {
		errs = append(errs, dir.Close())
	}
	for _, b := range d.behind {
		b.Close()
	}
	return errors.Join(errs...)
}
