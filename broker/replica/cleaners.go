package replica

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"blumfeld/internal/lib/backoff"
	"blumfeld/logstore"
)

// CleanerSettings configures log compaction.
type CleanerSettings struct {
	Threads int           // log.cleaner.threads; 0 turns compaction off
	Backoff time.Duration // log.cleaner.backoff.ms: the pause when there is nothing to clean
	Each    logstore.CleanerConfig
}

// Cleaners are the goroutines that compact the logs of a set, like Kafka's LogCleaner. Each
// goroutine takes the dirtiest log that no other goroutine is cleaning.
type Cleaners struct {
	set    *Set
	logger *slog.Logger

	mu       sync.Mutex // held while Configure ends the old goroutines and starts new ones
	settings CleanerSettings
	stop     context.CancelFunc // stops the running goroutines
	running  sync.WaitGroup
}

// NewCleaners returns cleaners. The first call of Configure starts them.
func NewCleaners(set *Set, logger *slog.Logger) *Cleaners {
	return &Cleaners{set: set, logger: logger, stop: func() {}}
}

// Configure applies new settings: it stops the running cleaners and starts new ones. Unfinished cleanings start
// again from the beginning. If the settings are the same as before, Configure does nothing.
func (c *Cleaners) Configure(s CleanerSettings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s == c.settings {
		return
	}
	c.stop()
	c.running.Wait()
	c.settings = s
	ctx, stop := context.WithCancel(context.Background())
	c.stop = stop
	// The old cleaner still has to wait for the bytes that it has cleaned at the old rate. If this rate was
	// very low, the wait takes years, even with a new rate. So Configure creates a new cleaner.
	cleaner := logstore.NewCleaner(c.logger)
	for range s.Threads {
		c.running.Go(func() { c.clean(ctx, cleaner, s) })
	}
}

// Stop aborts running cleanings and waits until all goroutines have ended.
func (c *Cleaners) Stop() { c.Configure(CleanerSettings{}) }

func (c *Cleaners) clean(ctx context.Context, cleaner *logstore.Cleaner, s CleanerSettings) {
	for pause := time.Duration(0); backoff.Sleep(ctx, pause); {
		var logs []*logstore.Log
		for p := range c.set.All() {
			if log := p.Log(); log.Config().Compact {
				logs = append(logs, log)
			}
		}
		pause = max(s.Backoff, time.Millisecond) // a backoff of 0 is allowed, but would keep a core busy
		if cleaner.CleanDirtiest(ctx, logs, s.Each) {
			pause = 0
		}
	}
}
