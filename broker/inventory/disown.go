package inventory

import (
	"errors"
	"io/fs"
)

// Disown turns all logs of a stopped broker into strays, and makes its directories unknown to the cluster. The next start then finds all
// replicas lost. It is for directories that have run with other metadata, whose numbers prove nothing here. It can be repeated.
func (v *Inventory) Disown() error {
	for _, d := range v.dirs {
		if err := d.setStamp(v.o.NewID(), 1); err != nil {
			return err
		}
		for _, l := range d.Logs() {
			if err := d.MarkStray(l.Topic, l.Partition); err != nil {
				return err
			}
		}
		for _, f := range d.Futures() {
			if err := d.PromoteFuture(f); err != nil {
				return err
			}
			if err := d.MarkStray(f.Topic, f.Partition); err != nil {
				return err
			}
		}
		for _, name := range []string{counterFile, epochFile} {
			if err := d.fs.Remove(d.file(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if err := d.Offline(); err != nil {
			return err
		}
		if err := d.fs.SyncDir(d.Path()); err != nil {
			return err
		}
	}
	return nil
}
