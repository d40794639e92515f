package etcd

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"

	"blumfeld/internal/lib/atomicfile"
)

// HasMember reports whether dir contains a raft log.
func HasMember(dir string) bool { return wal.Exist(datadir.ToWALDir(dir)) }

// mayHaveMember is like HasMember, but also returns true if the log cannot be listed. It guards deletions.
func mayHaveMember(dir string) bool {
	files, err := fileutil.ReadDir(datadir.ToWALDir(dir), fileutil.WithExt(".wal"))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return len(files) > 0
}

// Discard archives the member files of a node that is no longer a voter, leaving other files in dir untouched. It fails
// for a single voter, because no other node has a copy of its metadata.
//
// The error wraps ErrLocked if the directory is in use.
func Discard(dir string) error {
	lock, err := lockDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	if _, err := os.Stat(identityPath(dir)); err != nil && mayHaveMember(dir) {
		return fmt.Errorf("metadata store: the directory %s holds the metadata of a single node", dir)
	}
	return retireMember(dir)
}

// retireMember archives a stopped member's files instead of deleting them, because the member may still belong to its
// original cluster. If Force was run by mistake, the files may be the only copy of the latest metadata.
func retireMember(dir string) error {
	if !mayHaveMember(dir) {
		return deleteMember(dir)
	}
	if _, err := archiveMember(dir); err != nil {
		return fmt.Errorf("metadata store: cannot archive the files of a former voter: %w", err)
	}
	return atomicfile.SyncDir(dir)
}

// deleteMember deletes the files of a stopped member.
func deleteMember(dir string) error {
	if err := removeAtomically(datadir.ToMemberDir(dir)); err != nil {
		return fmt.Errorf("metadata store: cannot delete the files of a removed voter: %w", err)
	}
	return nil
}

// removeAtomically deletes a directory if it exists. It renames the directory first, so that a crash leaves either all
// of its files or none.
func removeAtomically(dir string) error {
	trash := dir + "-removed"
	if err := removeAll(trash); err != nil {
		return err
	}
	err := rename(dir, trash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := atomicfile.SyncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return removeAll(trash)
}

// resyncNotice is appended to the logged reason for archiving a member.
const resyncNotice = "; copying the metadata from the other voters"

// discardMember archives a stopped member's files and assigns a new identity, leaving the voter with an empty disk.
func (p *peers) discardMember(reason error) error {
	archive, err := archiveMember(p.dir)
	if err != nil {
		return fmt.Errorf("metadata store: %w; cannot archive its files: %w", reason, err)
	}
	p.log.Warn(reason.Error()+resyncNotice, "moved_to", archive)

	p.member.Store(nil)
	id := *p.identity.Load()
	id.Directory = crand.Text()
	id.Origin = nil
	if err := p.save(id); err != nil {
		return fmt.Errorf("metadata store: %w", err)
	}
	if err := atomicfile.SyncDir(p.dir); err != nil {
		return fmt.Errorf("metadata store: %w", err)
	}
	return nil
}

// maxOldMembers is the number of archived member directories to retain.
const maxOldMembers = 3

// archiveMember renames a stopped member's directory and returns the new path. It deletes the oldest archives beyond
// maxOldMembers.
func archiveMember(dir string) (archive string, err error) {
	memberDir := datadir.ToMemberDir(dir)
	earlier, _ := fs.Glob(os.DirFS(dir), filepath.Base(memberDir)+"-old-????????-??????.???") // oldest first
	archive = memberDir + "-old-" + time.Now().UTC().Format("20060102-150405.000")
	if err := rename(memberDir, archive); err != nil {
		return "", err
	}
	excess := max(0, len(earlier)+1-maxOldMembers) // counting the new archive
	for _, name := range earlier[:excess] {
		removeAll(filepath.Join(dir, name)) // after a failure, the next call tries again
	}
	return archive, nil
}
