package main

import (
	"context"
	"os"
	"time"
)

// settle keeps one run from disturbing the next. It waits until the brokers have finished compiling and deleting files,
// and then writes all dirty pages to the disk.
func settle(ctx context.Context, brokers map[string]*broker) {
	const (
		window                     = 150 * time.Millisecond
		quietWindows               = 2 // in a row, because a deletion begins after a delay
		cpuLimit, deletionLimit    = 1500 * time.Millisecond, 15 * time.Second
		idlePerNode, idleFreeBytes = window / 5, 8 * megabyte
	)
	defer syncAll()
	idle := idlePerNode * time.Duration(max(1, len(brokers[blumfeld].nodes)))
	for began, quiet := time.Now(), 0; quiet < quietWindows; {
		cpu, free := totalCPU(brokers), freeBytes(os.TempDir())
		if sleep(ctx, window) != nil {
			return
		}
		busy := totalCPU(brokers)-cpu > idle && time.Since(began) < cpuLimit
		deleting := freeBytes(os.TempDir())-free > idleFreeBytes && time.Since(began) < deletionLimit
		quiet++
		if busy || deleting {
			quiet = 0
		}
	}
}

// totalCPU skips a dead broker, because the next run reports it.
func totalCPU(brokers map[string]*broker) (sum time.Duration) {
	for _, b := range brokers {
		if u, err := b.usage(); err == nil {
			sum += u.CPU
		}
	}
	return sum
}
