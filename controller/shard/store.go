package shard

import (
	"context"
	"errors"
	"slices"
	"time"

	"blumfeld/controller/store"
	"blumfeld/internal/lib/backoff"
)

const (
	// StoreTimeout is the longest time for one call of the store. It equals the default of offsets.commit.timeout.ms.
	StoreTimeout = 5 * time.Second

	// retryPause is the first pause between attempts to reach a store that fails. Each further pause is twice as long, but at
	// most maxRetryPause.
	retryPause    = 50 * time.Millisecond
	maxRetryPause = 2 * time.Second
)

// Retry calls the function `try` until it succeeds, until ctx ends, or until it returns a permanent error. The permanent errors
// are ErrDeposed, ErrDamaged, store.ErrClosed and the errors in the argument `final`. The context of each attempt ends after
// StoreTimeout. If an attempt fails and its error differs from the previous one, Retry passes the error to the function `warn`.
func Retry(ctx context.Context, warn func(error), try func(context.Context) error, final ...error) error {
	final = append(final, ErrDeposed, ErrDamaged, store.ErrClosed)
	attempt := func() error {
		bounded, cancel := context.WithTimeout(ctx, StoreTimeout)
		defer cancel()
		return try(bounded)
	}
	warned := ""
	pauses := backoff.Backoff{Min: retryPause, Max: maxRetryPause}
	for {
		err := attempt()
		if err == nil || ctx.Err() != nil || slices.ContainsFunc(final, func(e error) bool { return errors.Is(err, e) }) {
			return err
		}
		if text := err.Error(); text != warned {
			warn(err)
			warned = text
		}
		pauses.Wait(ctx)
	}
}
