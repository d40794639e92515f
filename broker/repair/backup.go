package repair

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"blumfeld/broker/logdirs"
	"blumfeld/controller/metadata"
	"blumfeld/internal/atomicfile"
)

// Backup writes the metadata of a running or stopped broker to a file. When Backup returns nil, the file is complete
// and on disk. If Backup fails, it leaves an existing file unchanged.
func Backup(ctx context.Context, o Options, file string, out io.Writer) error {
	tmp, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*"+atomicfile.Suffix) // two backups can run at once
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name()) // has no effect after the rename
	var keys int
	err = atomicfile.ReplaceWith(atomicfile.Private{}, file, tmp.Name(), tmp, func() (err error) {
		if err = o.writeBackup(ctx, tmp); err == nil {
			keys, err = checkBackup(ctx, tmp)
		}
		return err
	})
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(file))
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "saved %d metadata keys in %s\n", keys, file)
	return nil
}

// writeBackup gets the backup from the running broker, or reads the metadata store if the broker is stopped.
func (o Options) writeBackup(ctx context.Context, w io.Writer) (err error) {
	dir := o.Values.MetadataDir()
	conn, err := o.Network.Dial(ctx, "unix", filepath.Join(dir, backupSocket))
	switch {
	case err == nil:
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		_, err = io.Copy(w, conn)
		return err
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, syscall.EINVAL):
		return err
	}
	// No broker listens on the socket, so this process reads the metadata store itself. (EINVAL means that the path is
	// too long for a socket.)
	if _, err := os.Stat(logdirs.MetadataFolder(o.Values)); err != nil { // without this check, openStore would create an empty store
		return fmt.Errorf("no metadata: %w", err)
	}
	n := newStopped(o)
	defer n.close(&err)
	if err := logdirs.CheckNotKafka(o.Values); err != nil {
		return err
	}
	if err := n.openStore(ctx); err != nil {
		return err
	}
	return metadata.WriteBackup(ctx, n.store, w)
}

// checkBackup reads a whole backup and returns the number of its keys.
func checkBackup(ctx context.Context, file *os.File) (keys int, err error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	return metadata.ReadBackup(ctx, bufio.NewReader(file), nil)
}

// Restore fills an empty metadata store from a backup. Like Recover, it also reads the logs, which can be newer than
// the backup. From the logs it takes the topics that were created after the backup. It raises leader epochs and
// producer ids above the values in the logs.
func Restore(ctx context.Context, o Options, file string, out io.Writer) error {
	in, err := os.Open(file)
	if err != nil {
		return err
	}
	defer in.Close()
	if _, err := checkBackup(ctx, in); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return o.rebuild(ctx, out, func(ctx context.Context, n *stopped) error {
		if _, err := in.Seek(0, io.SeekStart); err != nil {
			return err
		}
		if o.Values.Policy() != nil {
			fmt.Fprintln(out, "ACLs and users are those of the backup: repeat all later changes before clients connect")
		}
		_, err := metadata.ReadBackup(ctx, in, n.store)
		return err
	})
}
