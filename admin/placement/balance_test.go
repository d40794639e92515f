package placement

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

const mib = 1 << 20

var roomy = Room{1 << 50, 1 << 50}

// grown returns a cluster whose partitions are on the first `old` of its brokers.
func grown(rng *rand.Rand, old, brokers, racks, topics, partitions int) (c Cluster) {
	c.Spread = true
	for i := range brokers {
		h := Host{ID: int32(i + 1), Room: roomy}
		if racks > 0 {
			h.Rack = fmt.Sprint(i % racks)
		}
		c.Hosts = append(c.Hosts, h)
	}
	for t := range topics {
		size, factor := rng.Int64N(4000)*mib*rng.Int64N(2), min(old, []int{1, 2, 3, 3, 3}[rng.IntN(5)])
		for n := range partitions {
			l := Load{Partition: Partition{Topic: fmt.Sprint(t), Number: int32(n)}, Bytes: size/2 + rng.Int64N(size+1)}
			for _, i := range rng.Perm(old)[:factor] {
				l.Replicas = append(l.Replicas, int32(i+1))
			}
			c.Loads = append(c.Loads, l)
		}
	}
	return c
}

// hostile returns a cluster with all that can hinder a plan.
func hostile(rng *rand.Rand) Cluster {
	old := 1 + rng.IntN(6)
	c := grown(rng, old, old+rng.IntN(4), rng.IntN(4), 1+rng.IntN(6), 1+rng.IntN(12))
	for i := range c.Hosts {
		if rng.IntN(4) == 0 {
			c.Hosts[i].Role = Role(rng.IntN(3))
		}
		if room := rng.Int64N(20_000) * mib; rng.IntN(4) == 0 {
			c.Hosts[i].Room = Room{room, room}
		}
	}
	for i := range c.Loads {
		if rng.IntN(8) == 0 {
			c.Loads[i].Freedom, c.Loads[i].Factor = Freedom(rng.IntN(3)), 3*rng.IntN(2)
		}
		if rng.IntN(4) == 0 {
			c.Loads[i].Barred = []int32{int32(1 + rng.IntN(len(c.Hosts)))}
		}
	}
	return c
}

// after returns the cluster after a plan, and the number of copies. It fails the test if the plan breaks a rule.
func after(t *testing.T, c Cluster, plan []Partition) (_ Cluster, copies int) {
	t.Helper()
	c.Hosts, c.Loads = slices.Clone(c.Hosts), slices.Clone(c.Loads)
	index, taken := map[string]int{}, map[int32]int64{}
	for i, l := range c.Loads {
		index[fmt.Sprint(l.Topic, "-", l.Number)] = i
	}
	room := slices.Clone(c.Hosts)
	for _, p := range plan {
		l := &c.Loads[index[fmt.Sprint(p.Topic, "-", p.Number)]]
		if l.Freedom == Pinned || len(p.Replicas) < len(l.Replicas) || len(p.Replicas) > max(l.Factor, len(l.Replicas)) ||
			len(slices.Compact(slices.Sorted(slices.Values(p.Replicas)))) != len(p.Replicas) {
			t.Fatalf("%+v gets the replicas %v", *l, p.Replicas)
		}
		for i := range c.Hosts {
			switch h := &c.Hosts[i]; one(slices.Contains(p.Replicas, h.ID)) - one(slices.Contains(l.Replicas, h.ID)) {
			case 1:
				copies, h.Room.Bytes, taken[h.ID] = copies+1, h.Room.Bytes-l.Bytes, taken[h.ID]+l.Bytes
				if h.Role != Open || slices.Contains(l.Barred, h.ID) || c.Batch && taken[h.ID] > room[i].Room.Bytes {
					t.Fatalf("%+v gets %+v", room[i], *l)
				}
			case -1:
				if h.Room.Bytes += l.Bytes; h.Role == Closed {
					t.Fatalf("%+v loses %+v", *h, *l)
				}
			}
		}
		l.Replicas = p.Replicas
	}
	return c, copies
}

// totals has the replicas, bytes and leads of each broker.
func totals(c Cluster) (sums [3][]float64) {
	for i := range sums {
		sums[i] = make([]float64, len(c.Hosts))
	}
	for _, l := range c.Loads {
		for i, id := range l.Replicas {
			sums[0][id-1]++
			sums[1][id-1] += float64(l.Bytes / 1024)
			sums[2][id-1] += float64(one(i == 0))
		}
	}
	return sums
}

// potential returns the numbers that the doc of Balance lists.
func potential(c Cluster) []float64 {
	p, leads := make([]float64, 6), map[string]float64{}
	for _, l := range c.Loads {
		p[0] += float64(max(l.Factor-len(l.Replicas), 0))
		racks := map[string]bool{}
		for _, id := range l.Replicas {
			h := c.Hosts[id-1]
			p[0] += float64(one(h.Role == Leaving))
			p[1] += float64(one(h.Rack != "" && racks[h.Rack]))
			racks[h.Rack] = true
		}
		leads[fmt.Sprint(l.Topic, "/", l.Replicas[0])]++
	}
	for i, sums := range totals(c) {
		for _, n := range sums {
			p[2+i] += n * n
		}
	}
	for _, n := range leads {
		p[5] += n * n
	}
	return p
}

// noisy returns the cluster with sizes that are off by up to a part.
func noisy(rng *rand.Rand, c Cluster, part float64) Cluster {
	c.Loads = slices.Clone(c.Loads)
	for i := range c.Loads {
		c.Loads[i].Bytes += int64(float64(c.Loads[i].Bytes) * part * (2*rng.Float64() - 1))
	}
	return c
}

func TestOnePlanIsEnough(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		c := hostile(rng)
		plan, _ := Balance(c)
		shuffled := c
		shuffled.Hosts, shuffled.Loads = slices.Clone(c.Hosts), slices.Clone(c.Loads)
		slices.Reverse(shuffled.Hosts)
		slices.Reverse(shuffled.Loads)
		if other, _ := Balance(shuffled); !reflect.DeepEqual(plan, other) {
			t.Fatalf("seed %d: the order of the input changes the plan", seed)
		}
		c, copies := after(t, c, plan)
		if again, _ := Balance(c); len(again) > 0 {
			t.Fatalf("seed %d: the second plan is %v", seed, again)
		}
		if copies == 0 || slices.ContainsFunc(c.Hosts, func(h Host) bool { return h.Room.Largest != roomy.Largest }) {
			continue // a cluster that was left alone can be at the very limit, and so can a disk
		}
		for range 5 {
			if again, _ := Balance(noisy(rng, c, 0.005)); len(again) > 0 {
				t.Fatalf("seed %d: noise causes the plan %v", seed, again)
			}
		}
	}
}

// Each batch is planned with other errors in the sizes, and must lower the potential of the true sizes.
func TestBatchesNeverOscillate(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		c := hostile(rng)
		if seed%10 == 0 {
			c = grown(rng, 3, 5, 3, 10, 40)
		}
		c.Batch = true
		for quiet := 0; quiet < 5; {
			seen := noisy(rng, c, 0.01)
			plan, _ := Balance(seen)
			if len(plan) == 0 {
				quiet++
				continue
			}
			seen, _ = after(t, seen, plan)
			before := potential(c)
			for i := range c.Loads {
				c.Loads[i].Replicas = seen.Loads[i].Replicas
			}
			if c.Hosts = seen.Hosts; slices.Compare(potential(c), before) >= 0 {
				t.Fatalf("seed %d: the potential goes from %v to %v", seed, before, potential(c))
			}
		}
	}
}

func TestNewBrokersGetTheirShare(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 3))
		brokers, racks := 4+rng.IntN(3), 0
		if brokers == 6 {
			racks = 3
		}
		start := grown(rng, 3, brokers, racks, 4+rng.IntN(8), 24)
		c, copies := start, 0
		c.Batch = true
		for plan, _ := Balance(c); len(plan) > 0; plan, _ = Balance(c) {
			var n int
			c, n = after(t, c, plan)
			copies += n
		}
		var replicas float64
		for kind, sums := range totals(c) {
			var mean float64
			for _, n := range sums {
				mean += n / float64(brokers)
			}
			if slices.Max(sums) > 1.1*mean || slices.Min(sums) < 0.9*mean {
				t.Errorf("seed %d: the brokers have %v %s", seed, sums, []string{"replicas", "KiB", "leads"}[kind])
			}
			if kind == 0 {
				replicas = mean
			}
		}
		if least := replicas * float64(brokers-3); float64(copies) > 1.25*least {
			t.Errorf("seed %d: %d copies, and the new brokers need %.0f", seed, copies, least)
		}
		if shared := potential(c)[1]; shared > 0 {
			t.Errorf("seed %d: %v replicas share a rack", seed, shared)
		}
	}
}

func TestRequiredMoves(t *testing.T) {
	load := func(n int32, bytes int64, factor int, f Freedom, replicas ...int32) Load {
		return Load{Partition{"t", n, replicas}, bytes, factor, f, false, nil}
	}
	open, leaving := func(id int32, rack string) Host { return Host{id, rack, Open, roomy} }, Host{ID: 9, Rack: "a", Role: Leaving}
	for name, tt := range map[string]struct {
		hosts []Host
		loads []Load
		want  string
	}{
		"growth keeps the leader": {[]Host{open(1, "a"), open(2, "b"), open(3, "b"), open(4, "c")}, []Load{load(0, 0, 3, InSync, 2)}, "[{t 0 [2 1 4]}] []"},
		"the rack is replaced":    {[]Host{open(1, "b"), open(2, "b"), open(3, "a"), leaving}, []Load{load(0, 0, 0, Lagging, 9, 1)}, "[{t 0 [3 1]}] []"},
		"no other broker":         {[]Host{open(1, ""), leaving}, []Load{load(0, 0, 0, InSync, 9, 1)}, "[] [{t 0 [9 1]}]"},
		"no leader":               {[]Host{open(1, ""), leaving}, []Load{load(0, 0, 0, Pinned, 9)}, "[] [{t 0 [9]}]"},
		"a full disk":             {[]Host{{ID: 1}, leaving}, []Load{load(0, 0, 0, InSync, 9)}, "[] [{t 0 [9]}]"},
		"room for one": {
			[]Host{{ID: 1, Room: Room{100, 100}}, leaving}, []Load{load(0, 60, 0, InSync, 9), load(1, 70, 0, InSync, 9)}, "[{t 1 [1]}] [{t 0 [9]}]",
		},
		"too large for one directory": {
			[]Host{{ID: 1, Room: RoomOn([]Disk{{0, 356 * mib}, {0, 900 * mib}})}, leaving}, []Load{load(0, 150*mib, 0, InSync, 9)}, "[] [{t 0 [9]}]",
		},
		"nothing else moves": {[]Host{open(1, ""), open(2, "")}, []Load{load(0, 0, 0, InSync, 1), load(1, 0, 0, InSync, 1)}, "[] []"},
	} {
		if got := fmt.Sprint(Balance(Cluster{Hosts: tt.hosts, Loads: tt.loads})); got != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestInternalAndSmallLogsGrowFirst(t *testing.T) {
	c := Cluster{Batch: true, Hosts: []Host{{ID: 1, Room: roomy}, {ID: 2, Room: roomy}}}
	for topic, bytes := range map[string]int64{"huge": 9000, "internal": 900, "large": 800, "medium": 200, "small": 1} {
		c.Loads = append(c.Loads, Load{Partition: Partition{topic, 0, []int32{1}}, Bytes: bytes * mib, Factor: 2, Internal: topic == "internal"})
	}
	if got, want := fmt.Sprint(Balance(c)), "[{internal 0 [1 2]} {medium 0 [1 2]} {small 0 [1 2]}] []"; got != want {
		t.Errorf("the first batch is %s, want %s", got, want)
	}
}

func BenchmarkBalance(b *testing.B) {
	for _, name := range []string{"batch", "whole", "idle"} {
		b.Run(name, func(b *testing.B) {
			c := grown(rand.New(rand.NewPCG(1, 1)), 3, 5, 0, 100, 100)
			if name == "idle" {
				plan, _ := Balance(c)
				for _, p := range plan {
					c.Loads[slices.IndexFunc(c.Loads, func(l Load) bool { return l.compare(p) == 0 })].Replicas = p.Replicas
				}
			}
			c.Batch = name != "whole"
			for b.Loop() {
				Balance(c)
			}
		})
	}
}
