package admin

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/lib/backoff"
)

// unseatTime is how long a joined cluster may take to end the vote of a dead broker.
const unseatTime = 30 * time.Second

// GiveUp is Unregister, also for a dead voter of a joined cluster. Only a drain ends its vote, and Drain refuses if it has the last replica
// of a partition. Call Layout before.
func (c *Client) GiveUp(ctx context.Context, broker int32) error {
	votes := func(err error) bool { // a running broker gets the same code
		return errors.Is(err, kerr.InvalidRequest) && strings.Contains(err.Error(), "is a voter")
	}
	err := c.Unregister(ctx, broker)
	if !votes(err) {
		return err
	}
	if err := c.listDrain(ctx, broker, kmsg.IncrementalAlterConfigOpAppend); err != nil {
		return err
	}
	for end := time.Now().Add(unseatTime); time.Now().Before(end) && backoff.Sleep(ctx, 200*time.Millisecond); {
		if err = c.Unregister(ctx, broker); errors.Is(err, kerr.BrokerIDNotRegistered) { // the drain has been faster
			return nil
		} else if !votes(err) && !kerr.IsRetriable(err) {
			return err
		}
	}
	return errorf(kerr.InvalidRequest, "broker %d is now draining, but still registered: try again when all other voters are up", broker)
}
