package membership

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/join"
	"blumfeld/logstore/vfs"
)

const (
	// newNodeWindow is how long after its first startup a node can be paused. A cluster contacts a missing member at
	// least every few seconds.
	newNodeWindow = time.Minute
	pauseFile     = "paused.json"
)

// Pause is the error that keeps a node from forming a second cluster by accident.
//
// The first node of a joined cluster runs without --join, so if it restarts with an empty disk, it bootstraps a new
// cluster. The only sign of the original cluster is that its members try to connect. The node then pauses: it serves
// nothing but health checks until an operator intervenes.
//
// Without its keys, the node cannot authenticate those members. Hence the invariants:
//
//   - Only a node that started without metadata can be paused, and only within newNodeWindow.
//   - Nothing is deleted. Joining or restoring only renames the files that the node created.
//   - The pause is stored in every data directory, because they no longer look new after a restart. A directory without
//     this marker is never modified.
type Pause struct {
	Caller  string   `json:"caller"`  // the host that treated this node as a member
	Foreign []string `json:"foreign"` // paths that existed before the first startup
}

func (p *Pause) Error() string {
	return fmt.Sprintf("this node is paused: its data directory is new, "+
		"but %s contacted it as a member of an existing cluster. "+
		"If the disk is not mounted, mount it. "+
		"If the disk is lost, start the node with --join HOST:PORT --token-file FILE; "+
		"`blumfeld token` on another node prints the token. "+
		"If this node was the only controller, run `blumfeld restore FILE` here, "+
		"or `blumfeld recover` on another node. "+
		"To create a new cluster here, start it with --override %s=true", p.Caller, config.NewCluster.Name())
}

// guardNewNode returns the callbacks that pause a new node: Infant and Called in cluster.JoinOptions. Both are nil if
// the node cannot be paused. The metadata store must not be open yet.
func (c Config) guardNewNode(keyring *join.Keyring, fail func(error)) (isNew func() bool, pause func(host string)) {
	if c.HasVoter == nil || c.hasMetadata() || keyring.Joined() || config.NewCluster.Of(c.Values) {
		return nil, nil
	}

	preexisting := c.dataDirEntries()
	deadline := c.Now().Add(newNodeWindow)
	// A temporary node keeps its metadata in memory, and is never paused.
	isNew = func() bool { return c.Now().Before(deadline) && c.hasMetadata() }
	pause = func(host string) { fail(&Pause{Caller: host, Foreign: preexisting}) }
	return isNew, pause
}

// StorePause writes the pause marker to every data directory. It logs any failure.
func (c Config) StorePause(p *Pause) {
	text, err := json.Marshal(p)
	for _, dir := range c.dataDirs() {
		err = errors.Join(err, vfs.WriteFileAtomic(c.FS, dir, filepath.Join(dir, pauseFile), text))
	}
	if err != nil {
		c.Logger.Error("failed to write the pause marker; this node may not stay paused after a restart", "err", err)
	}
}

// LoadPause returns the stored pause, or nil. If config.NewCluster is set, it clears the pause permanently.
func (c Config) LoadPause() (*Pause, error) {
	path := filepath.Join(c.Values.MetadataDir(), pauseFile)
	paused, err := c.exists(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the metadata directory %s: %w", c.Values.MetadataDir(), err)
	}
	if !paused {
		return nil, nil
	}
	if config.NewCluster.Of(c.Values) {
		return nil, c.clearPause()
	}

	text, err := vfs.ReadFile(c.FS, path, 1<<20)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	p := new(Pause)
	if err := json.Unmarshal(text, p); err != nil {
		return nil, fmt.Errorf("cannot parse %s: %w", path, err)
	}
	return p, nil
}

// ArchivePausedData renames everything that a paused node has written, and clears the pause. operation becomes part of
// the new names. It does nothing if the node is not paused.
func (c Config) ArchivePausedData(operation string) error {
	p, err := c.LoadPause()
	if err != nil || p == nil {
		return err
	}

	suffix := ".before-" + operation + "-" + c.Now().UTC().Format("20060102T150405Z")
	for _, path := range c.dataDirEntries() {
		marker := filepath.Join(filepath.Dir(path), pauseFile)
		marked, err := c.exists(marker)
		if err != nil {
			return err
		}
		if !marked {
			continue // the disk was mounted after the pause, and holds the real logs
		}
		if path == marker || slices.Contains(p.Foreign, path) {
			continue
		}

		err = c.renameAndSync(path, path+suffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a path can be listed twice
			return err
		}
	}
	c.Logger.Warn("renamed the files that this node wrote before it was paused", "suffix", suffix)
	return c.clearPause()
}

func (c Config) clearPause() error {
	for _, dir := range c.dataDirs() {
		err := c.removeAndSync(dir, pauseFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (c Config) renameAndSync(from, to string) error {
	if err := c.FS.Rename(from, to); err != nil {
		return err
	}
	return c.FS.SyncDir(filepath.Dir(from))
}

func (c Config) removeAndSync(dir, name string) error {
	if err := c.FS.Remove(filepath.Join(dir, name)); err != nil {
		return err
	}
	return c.FS.SyncDir(dir)
}

// dataDirs returns the log directories followed by the metadata directory, which may duplicate one of them.
func (c Config) dataDirs() []string {
	return slices.Concat(c.Values.LogDirs(), []string{c.Values.MetadataDir()})
}

// dataDirEntries returns the paths of the top-level entries of all data directories.
func (c Config) dataDirEntries() (paths []string) {
	for _, dir := range c.dataDirs() {
		entries, _ := c.FS.ReadDir(dir) // the directory may not exist yet
		for _, e := range entries {
			paths = append(paths, filepath.Join(dir, e.Name))
		}
	}
	return paths
}
