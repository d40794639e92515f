package membership

import (
	"context"
	"errors"
	"fmt"
	"io"

	"blumfeld/broker/join"
	"blumfeld/broker/repair"
	"blumfeld/broker/settings"
)

// WithNewMetadata runs fill, which populates an empty metadata store. The new store has no members, so a member of a
// joined cluster becomes a single node. WithNewMetadata fails if another member is still running.
func (c Config) WithNewMetadata(
	ctx context.Context, o repair.Options, out io.Writer, fill func(repair.Options) error,
) error {
	keyring, err := c.openKeyring()
	corrupt := errors.Is(err, join.ErrDamaged)
	if err != nil && !corrupt {
		return err
	}
	if keyring == nil { // treat corrupt keys like lost ones
		keyring = new(join.Keyring)
	}

	if err := keyring.CheckAlone(ctx, c.Network); err != nil {
		return fmt.Errorf("%w: start this node to fetch the metadata from the voters; "+
			"if the voters are lost, stop all nodes first", err)
	}
	o.Members, err = c.keyDir().Awaited()
	if err != nil {
		return err
	}
	if keyring.Joined() {
		for _, m := range keyring.Roster().Members {
			o.Members = append(o.Members, m.NodeID)
		}
	}

	fillErr := fill(o)
	filled := fillErr == nil || errors.Is(fillErr, repair.ErrIncomplete)
	wasMember := keyring.Joined() || corrupt
	if !filled || !wasMember {
		return fillErr
	}

	if err := c.keyDir().SetAwaited(o.Members); err != nil {
		return err
	}
	fmt.Fprintf(out, "this is a single node again: start it with --node-id %d and without --join\n",
		settings.NodeID(o.Values))
	if err := c.keyDir().Leave(); err != nil {
		return err
	}
	return fillErr
}

// ResetMetadata sets aside the metadata store of a stopped controller, and undoes MarkRecovered. See
// [repair.ResetMetadata].
func (c Config) ResetMetadata(o repair.Options, out io.Writer) error {
	keyring, err := c.openKeyring()
	if err != nil {
		return err
	}
	if keyring.Joined() {
		o.Members = keyring.Roster().Voters
	}

	if err := repair.ResetMetadata(o, out); err != nil {
		return err
	}
	return c.keyDir().UnmarkRecovered()
}

// MarkRecovered records that recover-quorum made this node the only voter.
func (c Config) MarkRecovered() error { return c.keyDir().MarkRecovered() }
