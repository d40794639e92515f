package broker

import (
	"context"
	"io"

	"blumfeld/broker/config"
	"blumfeld/broker/health"
	"blumfeld/broker/peer"
	"blumfeld/broker/repair"
)

// Import copies the data of a stopped Apache Kafka broker into this broker's directories; see [repair.Import].
func Import(ctx context.Context, c Config, from []string, out io.Writer) error {
	return repair.Import(ctx, c.repairOptions(), from, out)
}

// Backup writes the metadata of a running or stopped broker to a file; see [repair.Backup].
func Backup(ctx context.Context, c Config, file string, out io.Writer) error {
	return repair.Backup(ctx, c.repairOptions(), file, out)
}

// Restore populates an empty metadata store from a backup; see [repair.Restore].
func Restore(ctx context.Context, c Config, file string, out io.Writer) error {
	m := c.withDefaults().membership()
	// The files of a paused node have a different cluster ID than the backup.
	if err := m.ArchivePausedData("restore"); err != nil {
		return err
	}

	o, err := c.rebuildOptions(out)
	if err != nil {
		return err
	}
	fill := func(o repair.Options) error { return repair.Restore(ctx, o, file, out) }
	return m.WithNewMetadata(ctx, o, out, fill)
}

// Recover rebuilds lost metadata from the logs and the object store; see [repair.Recover] and [repair.TakeOver].
func Recover(ctx context.Context, c Config, out io.Writer) error {
	o, err := c.rebuildOptions(out)
	if err != nil {
		return err
	}
	done, err := repair.TakeOver(ctx, o, out)
	if done || err != nil {
		return err
	}

	fill := func(o repair.Options) error { return repair.Recover(ctx, o, out) }
	return c.withDefaults().membership().WithNewMetadata(ctx, o, out, fill)
}

// MetadataFiles is the type of Config.MetadataFiles.
type MetadataFiles = repair.Files

// ResetMetadata sets aside the metadata store of a stopped controller; see [repair.ResetMetadata].
func ResetMetadata(c Config, out io.Writer) error {
	return c.withDefaults().membership().ResetMetadata(c.repairOptions(), out)
}

// ForceOptions are passed to Config.ForceVoter.
type ForceOptions = repair.ForceOptions

// RecoverQuorum makes a stopped controller the only voter; see [repair.RecoverQuorum].
func RecoverQuorum(ctx context.Context, c Config, nodeID string, out io.Writer) error {
	if err := repair.RecoverQuorum(ctx, c.repairOptions(), c.ForceVoter, nodeID, out); err != nil {
		return err
	}
	if nodeID == "" { // a dry run
		return nil
	}
	return c.withDefaults().membership().MarkRecovered()
}

// AcceptLoss accepts the data loss that this broker detected at its last startup; see [repair.AcceptLoss].
func AcceptLoss(c Config, names []string, out io.Writer) error {
	return repair.AcceptLoss(c.repairOptions(), names, out)
}

// Health returns nil if a node is serving clients; see [health.Check].
func Health(ctx context.Context, v config.Values, address string, out io.Writer) error {
	// The ID of a joined node is stored in its data directory. Ignore errors, because the caller may not have
	// permission to read it.
	c := Config{Values: v}.withDefaults()
	v, _ = c.membership().Identify()
	return health.Check(ctx, peer.Dialer{}, v, address, out)
}

func (c Config) repairOptions() repair.Options {
	c = c.withDefaults()
	c.Values, _ = c.membership().Identify() // a wrong node ID is detected when the log directories are opened
	return repair.Options{Options: c.dirOptions(), Network: c.Network, OpenStore: c.OpenStore, Files: c.MetadataFiles}
}

// rebuildOptions extends repairOptions with the object store, for the commands that rebuild the metadata.
func (c Config) rebuildOptions(out io.Writer) (repair.Options, error) {
	o := c.repairOptions()
	c = c.withDefaults()
	if !c.hasBucket() {
		return o, nil
	}

	var err error
	if o.HasServed, err = c.membership().HasServed(); err != nil {
		return o, err
	}
	if o.WasInCluster, err = c.membership().WasInCluster(); err != nil {
		return o, err
	}
	o.Bucket = c.openCommandBucket(out)
	return o, nil
}
