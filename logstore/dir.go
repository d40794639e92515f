package logstore

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/logstore/producer"
	"blumfeld/logstore/vfs"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Suffixes of subdirectories that are not current logs, as in Kafka's UnifiedLog.
const (
	deleteDirSuffix = "-delete"
	strayDirSuffix  = "-stray"
)

// DirOptions are the options of a directory. Defaults are in brackets.
type DirOptions struct {
	NodeID    int32
	ClusterID string       // cluster.id that meta.properties must have [any]
	Logger    *slog.Logger // [discard]
	Now       func() time.Time
	Random    func(n int64) int64 // returns a number in [0, n), for segment.jitter.ms and IDs [math/rand]

	ProducerIDExpirationMs int64      // producer.id.expiration.ms [86,400,000]
	ReservedBytes          int64      // appends fail if the file system has fewer free bytes [no limit]
	WarmBytes              int64      // number of newest bytes that are assumed to be in the page cache [256 MiB]
	Files                  *OpenFiles // limits open files; directories may share it [DefaultOpenFiles, DefaultMappings]
	CloseThreads           int        // number of logs that OpenDir and Close process concurrently [1]

	// Offline is called once, when the directory goes offline. The log store may hold locks during the call, so Offline
	// must not block.
	Offline func(reason error) // [does nothing]
	// Damaged is called when corruption is detected in a log; see Log.Damage. It must not block.
	Damaged func(*Log)
	// Slept is called with the number of idle logs that were just unloaded.
	Slept func(logs int)

	// Manual disables the background goroutine, for simulations. The caller must call RunJobs instead.
	Manual bool
}

// Dir is one log directory. It manages the logs and their manifest, and holds a file lock that excludes other
// processes. All methods are safe for concurrent use.
type Dir struct {
	fs                  fdRetryFS
	path                string
	opts                DirOptions
	logger              *slog.Logger
	lock                io.Closer
	volume              vfs.Volume // nil if the file system cannot be synced as a whole
	volumeSyncThreshold int        // tests override the constant of the same name
	space               diskSpace
	warmBytes           int64
	cleanShutdown       bool // the previous process closed the directory

	ignoresCase bool        // the file system is case-insensitive
	maxName     int         // maximum file name length, bytes
	format4     atomic.Bool // the cluster format is at least 4; see RecordSizes
	lineages    atomic.Bool // logs track their leadership history; see lineage.go
	noFutures   atomic.Bool // no future log was found at startup or opened since
	work        Work
	lastConfig  atomic.Pointer[Config] // see internConfig

	producers producer.Settings

	offline          atomic.Pointer[error] // the cause; nil while the directory is online
	cleanFileRemoved atomic.Bool           // the clean-shutdown file was durably removed

	cleanFileMu sync.Mutex // held while the clean-shutdown file is removed
	metaMu      sync.Mutex // held while meta and its file change
	meta        atomic.Pointer[metaProperties]

	nameMu     sync.Mutex // held while the directory is synced
	namesDirty atomic.Bool

	journal dirJournal

	manifest             manifestWriter
	cleanerExportPending atomic.Bool // see scheduleCleanerExport
	lineageSavePending   atomic.Bool // see scheduleLineageSave

	deletedTopics atomic.Pointer[func([16]byte) bool] // set while a DeleteStraysLater job is pending

	mu      sync.Mutex // guards the fields below; never held during I/O
	catalog catalog
	claimed map[topicPartition][16]byte // see isClaimed
	// abandoned holds the paths of logs whose deletion failed. They were closed without a flush, so they need recovery.
	abandoned map[topicPartition]string
	closed    bool

	worker worker
}

// OpenDir opens a log directory and creates it if necessary. It holds the directory's file lock until Close.
//
// Errors: the error wraps vfs.ErrLocked if another process uses the directory, and ErrNotOurs if the directory belongs
// to another node or cluster. Other errors come from the file system.
func OpenDir(fsys vfs.FS, name string, o DirOptions) (*Dir, error) {
	d := newDir(fsys, name, o)
	if err := d.start(); err != nil {
		return nil, err
	}
	return d, nil
}

func newDir(fsys vfs.FS, name string, o DirOptions) *Dir {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Random == nil {
		o.Random = rand.Int64N
	}
	if o.ProducerIDExpirationMs == 0 {
		o.ProducerIDExpirationMs = 24 * 3600 * 1000
	}
	if o.WarmBytes == 0 {
		o.WarmBytes = 256 << 20
	}
	if o.Offline == nil {
		o.Offline = func(error) {}
	}
	if o.Damaged == nil {
		o.Damaged = func(*Log) {}
	}
	if o.Slept == nil {
		o.Slept = func(int) {}
	}
	if o.Files == nil {
		o.Files = NewOpenFiles(DefaultOpenFiles, DefaultMappings)
	}
	d := &Dir{
		fs:                  fdRetryFS{fsys, o.Files},
		path:                name,
		opts:                o,
		logger:              o.Logger.With("dir", name),
		space:               diskSpace{fs: fsys, path: name, reserved: o.ReservedBytes},
		warmBytes:           o.WarmBytes,
		catalog:             newCatalog(),
		abandoned:           make(map[topicPartition]string),
		claimed:             make(map[topicPartition][16]byte),
		maxName:             maxNameBytes,
		volumeSyncThreshold: volumeSyncThreshold,
		manifest:            manifestWriter{slack: 1 << 20},
	}
	d.meta.Store(new(metaProperties))
	d.journal.dir = d
	d.journal.limits = defaultJournalLimits()
	d.worker.now = o.Now
	d.SetProducerIDExpiration(o.ProducerIDExpirationMs)
	return d
}

// start creates, locks and loads the directory, and starts the worker.
func (d *Dir) start() error {
	if err := makeDir(d.fs, d.path); err != nil {
		return err
	}
	lock, err := d.fs.Lock(path.Join(d.path, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("log directory %s is in use by another broker: %w", d.path, err)
	}
	if err != nil {
		return err
	}
	if err := d.load(); err != nil {
		lock.Close()
		return fmt.Errorf("log directory %s: %w", d.path, err)
	}
	d.lock = lock
	d.volume, _ = vfs.OpenVolume(d.fs.FS, d.path) // without it, Close syncs each file
	if !d.opts.Manual {
		d.worker.start()
		d.scheduleAfter(idleInterval.Milliseconds(), d.closeIdleFiles)
	}
	return nil
}

// makeDir creates the directory and its parents if they are missing, and makes their names durable.
func makeDir(fsys vfs.FS, name string) error {
	_, err := fsys.Stat(name)
	parent := filepath.ToSlash(filepath.Dir(name))
	if !errors.Is(err, fs.ErrNotExist) || name == parent {
		return err
	}
	if err := makeDir(fsys, parent); err != nil {
		return err
	}
	if err := fsys.MkdirAll(name); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

func (d *Dir) load() error {
	if err := d.loadMeta(); err != nil {
		return err
	}
	d.probeNames()
	clean, err := HadCleanShutdown(d.fs, d.path)
	if err != nil {
		return err
	}
	d.cleanShutdown = clean
	d.cleanFileRemoved.Store(!clean) // without a clean shutdown there is no file to remove
	var entries []vfs.Entry
	err = d.inParallel(2, func(i int) (err error) {
		if i == 0 {
			return d.loadCatalog()
		}
		entries, err = d.fs.ReadDir(d.path)
		return err
	})
	if err != nil {
		return err
	}
	if err := d.replayJournal(entries); err != nil {
		return err
	}
	names, err := subdirsAmong(d.fs, d.path, entries)
	if err != nil {
		return err
	}
	isFuture := func(name string) bool { return strings.HasSuffix(name, futureDirSuffix) }
	d.noFutures.Store(!slices.ContainsFunc(names, isFuture))
	return d.removeLeftovers(names)
}

// removeLeftovers removes deleted logs and unfinished imports of earlier runs. The files are removed in the background.
// An unfinished import is renamed first, because the next import may need the name.
func (d *Dir) removeLeftovers(names []string) error {
	for _, name := range names {
		if log, ok := strings.CutSuffix(name, importSuffix); ok && name != legacyMarker {
			tp, ok := parseLogName(log)
			if !ok {
				continue
			}
			deleted := d.suffixedName(tp, deleteDirSuffix)
			if err := d.fs.Rename(d.file(name), d.file(deleted)); err != nil {
				return err
			}
			name = deleted
		}
		if _, _, ok := parseSuffixedName(name, deleteDirSuffix); ok || vfs.IsRemoved(name) {
			d.scheduleAfter(0, func() { d.removeSubdir(name) })
		}
	}
	return nil
}

// removeSubdir removes the directory of a deleted log. Like Kafka, it removes a symlink but not its target.
func (d *Dir) removeSubdir(name string) {
	if target, err := vfs.Readlink(d.fs.FS, d.file(name)); err == nil {
		d.logger.Warn("deleted log was a symbolic link; remove its target manually to free the space", "target", target)
	}
	if d.Offline() != nil {
		return
	}
	// Sync the rename first, or a crash could leave a partial log under its original name.
	err := d.handleError(name, d.syncNames())
	if err == nil {
		err = d.fs.RemoveAll(d.file(name))
	}
	if err != nil {
		d.logger.Warn("failed to remove the directory of a deleted log", "folder", name, "err", err)
		d.scheduleAfter(transientRetryMs, func() { d.removeSubdir(name) })
	}
}

// Path returns the path of the directory.
func (d *Dir) Path() string { return d.path }

// FreeBytes returns the number of free bytes on the file system.
func (d *Dir) FreeBytes() (int64, error) {
	s, err := d.Space()
	return s.Available, err
}

// Full reports whether appends fail because the file system has too little free space.
func (d *Dir) Full() bool { return d.space.full() }

// Space returns the size and the free space of the directory's file system.
func (d *Dir) Space() (vfs.Space, error) {
	s, err := d.fs.Space(d.path)
	if err != nil {
		return s, fmt.Errorf("%s: %w: %w", d.path, err, kerr.KafkaStorageError)
	}
	return s, nil
}

// internConfig returns a pointer to a copy of c, reusing the previous copy if it is equal. Consecutive calls are
// usually for the same topic, whose logs then share one Config.
func (d *Dir) internConfig(c Config) *Config {
	if last := d.lastConfig.Load(); last != nil && *last == c {
		return last
	}
	shared := new(c)
	d.lastConfig.Store(shared)
	return shared
}

func (d *Dir) nowMs() int64         { return d.opts.Now().UnixMilli() }
func (d *Dir) random(n int64) int64 { return d.opts.Random(n) }

// schedule runs do in the background as soon as possible.
func (d *Dir) schedule(do func()) { d.scheduleAfter(0, do) }

// scheduleAfter runs do in the background after a delay.
func (d *Dir) scheduleAfter(delayMs int64, do func()) {
	d.worker.add(time.Duration(delayMs)*time.Millisecond, do)
}

// RunJobs runs the background jobs that are due. It is needed only with DirOptions.Manual.
func (d *Dir) RunJobs() {
	for do, _ := d.worker.next(); do != nil; do, _ = d.worker.next() {
		do()
	}
}
