package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"blumfeld/internal/tier"
)

const oldConsumers, remoteSegments = 200, 100_000

func tierRows() (list []row) {
	const prefix = "tiered storage with 30 ms for each request: "
	add := func(name string, work func(context.Context, *tierSite) ([]measured, error)) {
		list = append(list, row{set: "tier", own: true, noWarmUp: true, name: prefix + name, run: onTierSite(work)})
	}
	add("one consumer of 2 GiB of old records", oneOldConsumer)
	add(show(oldConsumers)+" consumers at different old offsets", manyOldConsumers)
	add("produce 32 MB/s during uploads", produceDuringUploads)
	add("start with "+show(remoteSegments)+" remote segments", startWithSegments)
	return append(list, row{set: "tier", own: true, noWarmUp: true, limit: 15 * time.Minute, run: recoverAllDisks,
		name: prefix + "recover " + show(recoveredPartitions) + " partitions"})
}

// largeHistory has objects of nearly 32 MiB.
func largeHistory(objects int64) history {
	b := defaultLoad.encoded()
	return history{batch: b, objects: objects, chunks: 32, batches: tier.ChunkBytes / int64(len(b))}
}

// consume reads offsets with one fetch at a time, and with the limits of Java's consumer.
func (s *tierSite) consume(ctx context.Context, from, to int64) (first, longest time.Duration, err error) {
	w, err := dial(ctx, s.addr)
	if err != nil {
		return 0, 0, err
	}
	defer w.Close()
	for last := time.Now(); from < to; {
		req := fetchRequest(s.topic, from, 1<<20, 1, 500*time.Millisecond)
		p, err := w.send(w.encode(req))
		if err == nil {
			p, err = fetched(w, req, p)
		}
		if err != nil {
			return 0, 0, err
		} else if len(p) == 0 {
			continue
		} else if base := int64(binary.BigEndian.Uint64(p)); base != from {
			return 0, 0, fmt.Errorf("a fetch of offset %d has got offset %d", from, base)
		}
		_, records := wholeBatches(p)
		if from, longest, last = from+records, max(longest, time.Since(last)), time.Now(); first == 0 {
			first = longest
		}
	}
	return first, longest, nil
}

// download gets the first objects without a broker, and returns MiB/s.
func (s *tierSite) download(ctx context.Context, objects int64, connections int, chunks int64) (float64, error) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections}}
	defer client.CloseIdleConnections()
	var next atomic.Int64
	var running errgroup.Group
	began, part, total := time.Now(), chunks*s.chunkBytes(), objects*s.objectBytes()
	for range connections {
		running.Go(func() error {
			buf := make([]byte, part)
			for at := next.Add(part) - part; at < total; at = next.Add(part) - part {
				req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+s.folder.Key(stamp(at/s.objectBytes()), tier.KindRecords), nil)
				if err != nil {
					return err
				}
				req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", at%s.objectBytes(), at%s.objectBytes()+part-1))
				resp, err := client.Do(req)
				if err != nil {
					return err
				}
				_, err = io.ReadFull(resp.Body, buf)
				if resp.Body.Close(); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := running.Wait()
	return float64(total) / (1 << 20) / time.Since(began).Seconds(), err
}

// oneOldConsumer begins in a page, so its first record needs the most requests.
func oneOldConsumer(ctx context.Context, s *tierSite) ([]measured, error) {
	const objects = 64
	if err := s.adopt(ctx, largeHistory(pageEntries+objects)); err != nil {
		return nil, err
	}
	plain, err := s.download(ctx, objects, 10, 8) // the defaults of `aws s3 cp`
	if err != nil {
		return nil, err
	}
	var first time.Duration
	c, err := s.costOf(func() (err error) {
		first, _, err = s.consume(ctx, s.offset(pageEntries, 0), s.offset(s.objects, 0))
		return err
	})
	list := c.ofBytes(int(objects * s.objectBytes()))
	return append(list,
		measured{figure{"MiB/s of a plain download, 10 ranges of 8 MiB at a time", higherIsBetter}, plain},
		measured{figure{"speed / that of the plain download", higherIsBetter}, list[0].value / plain},
		measured{figure{"ms to the first record", lowerIsBetter}, ms(first)}), err
}

// manyOldConsumers lets each consumer read the first half of its own object.
func manyOldConsumers(ctx context.Context, s *tierSite) ([]measured, error) {
	if err := s.adopt(ctx, largeHistory(oldConsumers)); err != nil {
		return nil, err
	}
	each, waits := s.objectBytes()/2, make([]time.Duration, oldConsumers)
	c, err := s.costOf(func() error {
		running, ctx := errgroup.WithContext(ctx)
		for n := range s.objects {
			running.Go(func() (err error) {
				_, waits[n], err = s.consume(ctx, s.offset(n, 0), s.offset(n, each))
				return err
			})
		}
		return running.Wait()
	})
	if err != nil {
		return nil, err
	}
	list, err := memory(ctx, load{}, s.broker)
	return append(append(list, c.ofBytes(int(oldConsumers*each))...),
		measured{figure{"downloaded / delivered bytes", lowerIsBetter}, float64(s.downloaded.Load()) / float64(oldConsumers*each)},
		measured{figure{"longest wait of a consumer, ms", lowerIsBetter}, ms(slices.Max(waits))}), err
}

// produceDuringUploads writes to a topic without a tier, and then to the tiered one.
func produceDuringUploads(ctx context.Context, s *tierSite) (list []measured, err error) {
	const rate, period = 2100, 5 * time.Second
	local, err := newTopic(ctx, s.addr, 1)
	if err = errors.Join(err, makeRoom(512<<20)); err != nil {
		return nil, err
	}
	produce := func(topic string, d time.Duration) ([]time.Duration, error) {
		producing, stop := context.WithTimeout(ctx, d)
		defer stop()
		return paced(producing, ctx, s.addr, topic, defaultLoad, rate)
	}
	without, err := produce(local, period)
	for err == nil && s.uploaded.Load() == 0 {
		_, err = produce(s.topic, period/20)
	}
	if err != nil {
		return nil, err
	}
	before := s.uploaded.Load()
	with, err := produce(s.topic, period)
	if err != nil {
		return nil, err
	}
	a, b := latencies(with)[1].value, latencies(without)[1].value
	return []measured{
		{figure{"p99 / that without uploads", lowerIsBetter}, a / b}, {p99, a}, {figure{"p99 ms without uploads", lowerIsBetter}, b},
		{figure{"uploaded MB/s", higherIsBetter}, float64(s.uploaded.Load()-before) / 1e6 / period.Seconds()},
	}, nil
}

func startWithSegments(ctx context.Context, s *tierSite) ([]measured, error) {
	starts := func() (float64, error) {
		took := make([]time.Duration, 15)
		for i := range took {
			if err := errors.Join(s.restart(ctx), s.checkEnd(ctx)); err != nil {
				return 0, err
			}
			took[i] = time.Since(s.began)
		}
		return latencies(took)[0].value, nil
	}
	none, err := starts()
	if err == nil {
		err = s.adopt(ctx, history{batch: smallLoad.encoded(), objects: remoteSegments, chunks: 1, batches: 1})
	}
	if err != nil {
		return nil, err
	}
	many, err := starts()
	if err != nil {
		return nil, err
	}
	first, _, err := s.consume(ctx, remoteSegments/2, remoteSegments/2+1)
	return []measured{
		{figure{"time / that without segments", lowerIsBetter}, many / none}, {figure{"ms until the partition is served", lowerIsBetter}, many},
		{figure{"ms without segments", lowerIsBetter}, none}, {figure{"ms to the first record", lowerIsBetter}, ms(first)},
	}, err
}
