package join

import (
	"context"
	"encoding/json"
	"fmt"

	"blumfeld/controller"
)

// A metadata rebuild discards the roster, and the new metadata waits for the former members' logs. awaitedFile lists
// those members until the wait ends, so that a second rebuild in the meantime waits for them too.

// Awaited returns the node IDs saved by SetAwaited.
func (f Folder) Awaited() (ids []int32, err error) {
	data, err := f.read(awaitedFile)
	if data == nil || err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, &ids); err != nil {
		return nil, fmt.Errorf("cannot parse %s: %w; delete it to continue without waiting for the brokers that it listed",
			f.path(awaitedFile), err)
	}
	return ids, nil
}

// SetAwaited durably saves the node IDs of the former members. An empty list removes the file.
func (f Folder) SetAwaited(ids []int32) error {
	if len(ids) == 0 {
		return f.remove(awaitedFile)
	}
	data, err := json.Marshal(ids)
	if err != nil {
		return err
	}
	return f.write(awaitedFile, data)
}

// ClearAwaited removes the saved list once the metadata no longer waits for any broker. It returns nil if ctx ends
// first. If it fails, the next rebuild only waits for more brokers than necessary.
func (k *Keyring) ClearAwaited(ctx context.Context, c *controller.Controller) error {
	if ids, err := k.folder.Awaited(); err == nil && len(ids) == 0 {
		return nil
	}
	for {
		changed := c.Changed()
		if len(c.Image().AwaitedBrokers()) == 0 {
			return k.folder.SetAwaited(nil)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}
