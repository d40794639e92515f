package records

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"blumfeld/cli/call"
	"blumfeld/cli/internal/topicread"
)

// Commands returns produce, consume and search. `password` gets the value of --password-file, and returns the password of the console
// or "".
func Commands(c *call.Call, password func(file string) (string, error)) []*cobra.Command {
	return []*cobra.Command{produceCommand(c), consumeCommand(c), searchCommand(c, password)}
}

// Reach fails at once if no broker is there. Later steps wait for a broker that is gone, because it may come back.
func Reach(ctx context.Context, c *call.Call) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	return client.Ping(ctx)
}

// Retry calls f until it succeeds, until a broker refuses for good, or until the timeout.
func Retry(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	return topicread.Retry(ctx, timeout, f)
}

// explain adds the exit code and the remedy to the errors of a command that reads.
func explain(err error) error {
	if errors.Is(err, topicread.ErrNoTopic) || errors.Is(err, topicread.ErrNoPartition) {
		return call.Errorf(call.NotFound, "%w", err).Try("See blumfeld topic list.")
	}
	return err
}
