//go:build synctests

package bubble

import (
	"context"
	"errors"
	"io"
	"sync/atomic"

	"blumfeld/internal/bucket"
)

// whileAlive refuses the writes of a killed process, which would otherwise upload as at a clean stop.
type whileAlive struct {
	bucket.Store
	killed *atomic.Bool
}

func (w whileAlive) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	if w.killed.Load() {
		return errors.New("the process is killed")
	}
	return w.Store.Put(ctx, key, body, size)
}
