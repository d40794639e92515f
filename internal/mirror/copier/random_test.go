//go:build long

package copier

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/protocol/batch"
)

var (
	seeds     = flag.Uint64("seeds", 16, "number of histories of TestFaultySource")
	firstSeed = flag.Uint64("seed", 1, "first seed of TestFaultySource; 0 takes a random one")
)

// TestFaultySource mirrors a source that changes its policy, withholds records, expires them, and loses its metadata. The copy learns of a
// new configuration late, or never. These laws hold after each step:
//
//   - Below its end, the copy has each record that the source has. It has none that the source never had.
//   - It does not claim to have reached more than its end, and its leader epochs never fall.
//   - It stops only with a cause. After the faults, and a resync if it has stopped, it reaches the source's end.
func TestFaultySource(t *testing.T) {
	first := *firstSeed
	if first == 0 {
		first = rand.Uint64N(1 << 40)
	}
	for seed := first; seed < first+*seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runTrial(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

type trial struct {
	*site
	random  *rand.Rand
	written map[int64]string
	causes  map[mirror.Stop]bool
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func runTrial(t *testing.T, r *rand.Rand) {
	spec := mirror.Spec{Rate: oneOf[int64](r, 0, 0, 100), FollowStart: oneOf(r, nil, nil, nil, mirror.Patterns{"*"})}
	x := &trial{newSite(t, spec, oneOf(r, [16]byte{7}, [16]byte{})), r, make(map[int64]string), make(map[mirror.Stop]bool)}
	x.source.change(func() {
		x.source.config.DeleteRetentionMs = oneOf[int64](r, 20_000, 60_000)
		for range r.IntN(20) { // the source is older than the mirror
			x.disturb(x.source)
		}
	})
	x.causes[mirror.Diverged], x.causes[mirror.Deleted] = false, false
	x.source.change(func() { x.source.down = false })
	<-time.After(time.Second)
	for range 60 {
		switch r.IntN(12) {
		case 0:
			t.Log("poll")
			x.poll()
		case 1:
			t.Log("restart")
			x.halt()
			x.start(x.o)
		case 2:
			t.Log("election here")
			x.edit(func(p *metadata.PartitionState) { p.LeaderEpoch++ })
		default:
			x.source.change(func() { x.disturb(x.source) })
		}
		<-time.After(oneOf(r, 0, 50*time.Millisecond, time.Second, 15*time.Second, time.Minute))
		x.check()
	}
	for range 2 { // the first can end with a resync
		x.after(func(f *fakeSource) {
			f.empty, f.throttled, f.config.DeleteRetentionMs = false, false, f.config.DeleteRetentionMs+time.Hour.Milliseconds()
			x.write(f)
		})
		<-time.After(5 * time.Minute)
		x.check()
	}
	if x.Progress("m")[0].Reached != x.source.end {
		t.Fatalf("the source ends at %d: %+v", x.source.end, x.Progress("m"))
	}
}

func (x *trial) write(f *fakeSource) {
	for range 1 + x.random.IntN(6) {
		var keys []string
		for range 1 + x.random.IntN(3) {
			keys = append(keys, oneOf(x.random, "a", "a", "b", "-b", fmt.Sprint(f.end/8), fmt.Sprint("-", f.end/8)))
		}
		f.add(batch.NewBuilder(), keys...)
	}
	for offset, r := range recordsOf(f.batches, f.start) {
		x.written[offset] = r
	}
}

// disturb makes one change at the source.
func (x *trial) disturb(f *fakeSource) {
	r, start, what := x.random, f.start, ""
	switch n := r.IntN(24); {
	case n < 8:
		what = "write"
		x.write(f)
	case n < 12:
		what, x.causes[mirror.Purged] = "clean", x.causes[mirror.Purged] || f.config.Compact
		f.clean(oneOf(r, f.end, r.Int64N(f.end+1)))
	case n < 14:
		what = "retain"
		f.retain()
	case n < 15:
		what, f.config.Compact, f.config.Delete = "policy", r.IntN(3) > 0, r.IntN(2) == 0
	case n < 17:
		what, f.config.RetentionMs, f.config.RetentionBytes = "retention", oneOf[int64](r, -1, 1000, 60_000), oneOf[int64](r, -1, -1, 500)
	case n < 18: // only up: a copy cannot know the longer time with which the source has cleaned before
		what, f.config.DeleteRetentionMs = "tombstones", f.config.DeleteRetentionMs+oneOf[int64](r, 20_000, 600_000)
	case n < 20:
		what, f.empty, f.throttled, f.down, f.lenient = "answers", r.IntN(3) == 0, r.IntN(6) == 0, r.IntN(6) == 0, r.IntN(2) == 0
	case n < 22:
		what = "election"
		f.elect(f.epoch + 1 + r.Int32N(2))
	case n < 23:
		what = "DeleteRecords"
		f.deleteBefore(r.Int64N(f.end + 1))
	default:
		what, x.causes[mirror.Diverged] = "new metadata", true
		f.elect(0)
	}
	x.causes[mirror.Deleted] = x.causes[mirror.Deleted] || f.start > start
	c := f.config
	x.t.Logf("%s: offsets %d to %d, epoch %d, compact %t (%d ms), delete %t (%d ms, %d bytes), empty %t, throttled %t, down %t",
		what, f.start, f.end, f.epoch, c.Compact, c.DeleteRetentionMs, c.Delete, c.RetentionMs, c.RetentionBytes, f.empty, f.throttled, f.down)
}

func recordsOf(batches []batch.Batch, start int64) map[int64]string {
	all := make(map[int64]string)
	for _, b := range batches {
		for r := range b.Records() {
			if r.Offset >= start {
				all[r.Offset] = fmt.Sprintf("%q=%q at %d", r.Key, r.Value, r.Timestamp)
			}
		}
	}
	return all
}

// check tests the laws, and answers a stop with a resync.
func (x *trial) check() {
	x.t.Helper()
	synctest.Wait()
	x.tidy()
	p, batches := x.partition(), x.batches()
	at, state := p.Offsets(), p.State().Copy
	ours := recordsOf(batches, at.LogStart)
	for offset, r := range recordsOf(x.source.batches, x.source.start) {
		if offset < at.LogEnd && ours[offset] != r {
			x.t.Fatalf("the copy lacks %s at offset %d: %+v, %+v", r, offset, at, state)
		}
	}
	for offset, r := range ours {
		if x.written[offset] != r {
			x.t.Fatalf("the copy has %s at offset %d, and the source had %s", r, offset, x.written[offset])
		}
	}
	if !slices.IsSortedFunc(batches, func(a, b batch.Batch) int { return int(a.LeaderEpoch() - b.LeaderEpoch()) }) {
		x.t.Fatal("the epochs of the copy fall")
	}
	for _, progress := range x.Progress("m") {
		if progress.Reached > at.LogEnd {
			x.t.Fatalf("the copy ends at %d: %+v", at.LogEnd, progress)
		}
	}
	if stop := mirror.Stop(state.Stop); stop != "" {
		if x.t.Log("resync after", stop); !x.causes[stop] {
			x.t.Fatalf("the copy has stopped without a cause: %+v", x.Progress("m"))
		}
		x.causes[mirror.Diverged], x.causes[mirror.Deleted] = false, false
		x.edit(func(p *metadata.PartitionState) { *p = x.o.Controller.NewCopy(*p, "m", p.Copy.OwnID, 0) })
	}
}
