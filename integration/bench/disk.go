package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

func diskRow() row {
	return row{name: "the disk's limit for each of three writers", setup: onCluster, noKafka: true,
		pairs: 1, period: 5 * time.Second, overhead: time.Second, metrics: metrics(throughput), run: diskLimit}
}

// diskLimit measures, without the broker, how fast its disk makes large sequential writes durable. Like the replicas of
// a cluster, three writers share the disk. The result is the share of one.
func diskLimit(ctx context.Context, l load, b *broker) ([]measured, error) {
	const chunkBytes = 8 * megabyte
	chunk := noise.values(1, chunkBytes)[0]
	var files []*os.File
	for range clusterSize {
		f, err := os.CreateTemp(filepath.Dir(b.dir), "disk-")
		if err != nil {
			return nil, err
		}
		defer os.Remove(f.Name())
		defer f.Close()
		files = append(files, f)
	}
	var written atomic.Int64
	var writers errgroup.Group
	began := time.Now()
	for _, f := range files {
		writers.Go(func() error {
			for time.Since(began) < l.period && ctx.Err() == nil {
				if _, err := f.Write(chunk); err != nil {
					return err
				}
				if err := f.Sync(); err != nil {
					return err
				}
				written.Add(chunkBytes)
			}
			return nil
		})
	}
	err := errors.Join(writers.Wait(), context.Cause(ctx))
	return []measured{cost{period: time.Since(began)}.speedOf(int(written.Load()) / clusterSize)}, err
}
