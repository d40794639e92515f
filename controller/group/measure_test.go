//go:build system

package group

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"blumfeld/controller/etcd"
	"blumfeld/internal/lib/heaptest"
)

// The benchmark in this file uses etcd. Run the benchmark by name:
//
//	go test -tags system -run '^$' -bench EmptyGroups -benchtime 10000x ./controller/group

func openEtcd(tb testing.TB) *etcd.Store {
	tb.Helper()
	// The benchmark measures memory. It needs no fsync, and is faster without it.
	store, err := etcd.Open(tb.Context(), etcd.Options{Dir: tb.TempDir(), NodeID: 1, NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { store.Close() })
	return store
}

// BenchmarkEmptyGroups measures the heap memory of an Empty group that has had a member. The result `B/group` includes the
// store's memory. The result `B/group-here` is the part that the Coordinator needs.
func BenchmarkEmptyGroups(b *testing.B) {
	store, log := openEtcd(b), newMemLog()
	c := New(Options{Store: store, Offsets: log, Config: testConfig()})
	start(b, c, &disk{log: log})
	before := heaptest.Live()
	var wg sync.WaitGroup
	var next atomic.Int64
	for range 64 {
		wg.Go(func() {
			for n := next.Add(1); n <= int64(b.N); n = next.Add(1) {
				group := fmt.Sprint("consumer-group-", n)
				r := consumerJoin(group, "client", "", "orders")
				r.RequireKnownMemberID = false
				j := <-c.Join(r)
				l := <-c.Leave(LeaveRequest{Group: group, Members: []LeavingMember{{MemberID: j.MemberID}}})
				if j.Err != nil || l.Err != nil {
					b.Error(j.Err, l.Err)
				}
			}
		})
	}
	wg.Wait()
	all := heaptest.Live()
	if n := len(list(b, c, ListFilter{States: []string{"Empty"}})); n != b.N {
		b.Errorf("%d groups are Empty, want %d", n, b.N)
	}
	c.Close()
	runtime.KeepAlive(store)
	c = nil
	b.ReportMetric(float64(all-before)/float64(b.N), "B/group")
	b.ReportMetric(float64(all-heaptest.Live())/float64(b.N), "B/group-here")
}
