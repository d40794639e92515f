//go:build unix

package atomicfile

import (
	"errors"
	"os"
)

// SyncDir makes the names in a folder of the operating system durable.
func SyncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
