package copier

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"blumfeld/internal/lib/backoff"
)

// budget limits the bytes that the lanes of a link fetch.
type budget struct {
	rate atomic.Int64 // per second; 0: no limit

	mu   sync.Mutex
	paid time.Time // when all bytes so far are paid for
}

// size returns how much one fetch should ask for.
func (b *budget) size() int32 {
	if rate := b.rate.Load(); rate > 0 {
		return int32(min(max(rate/4, 1), fetchBytes))
	}
	return fetchBytes
}

// pay waits for the time that bytes cost which were asked for at `since`.
func (b *budget) pay(ctx context.Context, since time.Time, bytes int) {
	rate := b.rate.Load()
	if rate == 0 || bytes == 0 {
		return
	}
	b.mu.Lock()
	if b.paid.Before(since) {
		b.paid = since
	}
	b.paid = b.paid.Add(time.Duration(bytes) * time.Second / time.Duration(rate))
	wait := time.Until(b.paid)
	b.mu.Unlock()
	backoff.Sleep(ctx, wait)
}
