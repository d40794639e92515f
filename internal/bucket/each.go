package bucket

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Each calls `do` with the numbers from 0 to n-1, in at most `atOnce` goroutines, so that the delays of their requests overlap. The first error
// ends the others.
func Each(ctx context.Context, n, atOnce int, do func(ctx context.Context, i int) error) error {
	workers, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for range min(n, atOnce) {
		workers.Go(func() (err error) {
			for i := int(taken.Add(1)); i <= n && err == nil; i = int(taken.Add(1)) {
				if err = ctx.Err(); err == nil {
					err = do(ctx, i-1)
				}
			}
			return err
		})
	}
	return workers.Wait()
}
