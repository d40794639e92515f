package server

import (
	"context"
	"runtime"
	"runtime/debug"
	"time"

	"golang.org/x/sync/semaphore"

	"blumfeld/internal/lib/system"
)

const (
	// defaultStallTimeout is how long a client may go without progress while its frame holds a reservation.
	defaultStallTimeout = 10 * time.Second
	// progressParts defines progress: at least 1/progressParts of the frame must arrive within each stall timeout.
	// Receiving a frame therefore takes at most 320 s.
	progressParts = 32

	// maxUnreservedBytes is how much memory decoding may allocate without a reservation. Records are not copied, so
	// their size does not count. The limit suffices for requests with up to about 10,000 partitions.
	maxUnreservedBytes = 1 << 20
	// handlingFactor estimates the total memory needed to handle a request, as a multiple of its decoded size. Measured
	// factors are 10 for Metadata with unknown five-letter topics, and 18 for DeleteTopics with empty names.
	handlingFactor = 18
	// holdTimeout is how long a request may hold its handling reservation, and how long a client may take to read a
	// large response. Most clients time out sooner, so it rarely aborts a request that is still awaited.
	holdTimeout = 2 * time.Minute

	// reclaimInterval is the minimum time between two runs of the reclaimer.
	reclaimInterval = 5 * time.Second
)

// requestMemory bounds the memory used by requests in flight (queued.max.request.bytes). The zero value has no limit.
//
// The goal is that clients can neither exhaust the broker's memory nor starve each other, while typical requests
// reserve nothing. A request reserves memory only in the stages in which it is unusually large:
//
//  1. Reading: a frame that does not fit in the connection's buffer reserves its length from large or small, until its
//     handler returns (frameReader.reserve).
//  2. Handling: a request that decodes to more than maxUnreservedBytes reserves from handling, until its response is
//     encoded (conn.reserveHandling).
//  3. Responding: a handler reserves from responses as a large response grows, until the response is written
//     (responseMemory.grow).
//
// A fetch from an old consumer also reserves from converting and converted (conversionMemory). These budgets are
// separate, so that old consumers never delay other clients.
//
// Lock order: large or small, then handling, then converted, then converting, then building, then responses.
//
// Invariants:
//
//   - Only the holder of building adds to an existing reservation. Otherwise two partly built responses could each wait
//     for the other's memory.
//   - A response reserves memory only after all earlier responses on its connection are written.
//   - A reservation is capped at the size of its budget, so an oversized request runs alone instead of waiting forever.
//   - A client cannot hold a reservation indefinitely. Its connection is closed after the stall timeout in stage 1, and
//     after holdTimeout in stages 2 and 3.
type requestMemory struct {
	// large is half of the limit, less converting and converted. It is for frames larger than maxPooledSize.
	large budget
	// small is a quarter, for the other frames, so that they do not queue behind large ones.
	small budget
	// handling is an eighth, for allocations by decoders and handlers.
	handling budget
	// building has size 1 and acts as a cancelable mutex, held while a large response is built.
	building budget
	// responses is an eighth, for responses that are much larger than their requests.
	responses budget
	// converting is a sixteenth, for down-conversions in progress.
	converting budget
	// converted is a sixteenth, for their results.
	converted budget

	reclaimer reclaimer
}

func newRequestMemory(limit int64, servesLegacy bool) requestMemory {
	if limit <= 0 {
		return requestMemory{reclaimer: newReclaimer()}
	}
	var conversions int64
	if servesLegacy {
		conversions = limit / 8
	}
	return requestMemory{
		large:      newBudget(limit/2 - conversions),
		small:      newBudget(limit / 4),
		handling:   newBudget(limit / 8),
		building:   newBudget(1),
		responses:  newBudget(limit / 8),
		converting: newBudget(conversions / 2),
		converted:  newBudget(conversions / 2),
		reclaimer:  newReclaimer(),
	}
}

// budgetForFrame returns the budget for a frame of the given size.
func (m *requestMemory) budgetForFrame(size int) *budget {
	if size > maxPooledSize {
		return &m.large
	}
	return &m.small
}

// budget is an amount of memory from which requests reserve in FIFO order. The zero value has no limit.
type budget struct {
	size int64
	free *semaphore.Weighted
}

func newBudget(size int64) budget { return budget{size: size, free: semaphore.NewWeighted(size)} }

func (b *budget) unlimited() bool { return b.free == nil }

// reserve waits for n bytes, or for the whole budget if n exceeds it. The only possible error is ctx.Err().
func (b *budget) reserve(ctx context.Context, n int64) (release func(), err error) {
	if b.unlimited() {
		return func() {}, nil
	}
	n = min(n, b.size)
	if err := b.acquire(ctx, n); err != nil {
		return nil, err
	}
	return func() { b.free.Release(n) }, nil
}

// acquire waits for n bytes, which the caller must release. If they are available immediately, it succeeds even when
// ctx is canceled, so that the last requests before shutdown still get responses.
func (b *budget) acquire(ctx context.Context, n int64) error {
	if b.free.TryAcquire(n) {
		return nil
	}
	return b.free.Acquire(ctx, n)
}

// hugePage is the usual size of a transparent huge page on Linux. Huge pages halve the kernel CPU time for receiving a
// 5 MB request.
const hugePage = 2 << 20

// roundToHugePages rounds size up to a multiple of hugePage.
func roundToHugePages(size int) int { return (size + hugePage - 1) &^ (hugePage - 1) }

// mapMemory returns size bytes of zeroed memory outside the Go heap. A page becomes resident only when it is first
// written.
func mapMemory(size int) ([]byte, error) {
	p, err := system.Allocate(roundToHugePages(size))
	if err != nil {
		return nil, err
	}
	useHugePages(p)
	return p[:size], nil
}

// unmapMemory immediately returns memory obtained from mapMemory to the OS.
func unmapMemory(p []byte) {
	if err := system.Release(p[:cap(p)]); err != nil {
		panic("munmap: " + err.Error()) // p is not from mapMemory
	}
}

// reclaimer returns free heap memory to the OS after memory-intensive requests. An idle broker would otherwise retain
// it for minutes.
type reclaimer struct{ due chan struct{} }

func newReclaimer() reclaimer { return reclaimer{make(chan struct{}, 1)} }

// request schedules a garbage collection without waiting for it.
func (r reclaimer) request() {
	select {
	case r.due <- struct{}{}:
	default: // already scheduled
	}
}

// run performs the requested collections, at most once per reclaimInterval, until stopped is closed.
//
// It collects twice, because after the first cycle the runtime still retains enough memory for the previous heap size.
// After the second it releases memory gradually (700 MiB in 8 s). debug.FreeOSMemory releases everything in one step,
// but can stall other goroutines for 100 ms, so it runs later and only has the remainder to release.
func (r reclaimer) run(stopped <-chan struct{}) {
	var freeRemainder <-chan time.Time
	for {
		select {
		case <-r.due:
			freeRemainder = time.After(4 * reclaimInterval)
		case <-freeRemainder:
			debug.FreeOSMemory()
			continue
		case <-stopped:
			return
		}
		runtime.GC()
		runtime.GC()
		select {
		case <-time.After(reclaimInterval):
		case <-stopped:
			return
		}
	}
}
