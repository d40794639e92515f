//go:build synctests && long

package bubble

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"blumfeld/integration/internal/powerloss"
)

var (
	powerSeeds  = flag.Int("power.seeds", 12, "number of seeds of TestPowerLossRandom, counted from -seed")
	powerStride = flag.Int("power.stride", 40, "TestPowerLossAtSyncPoints cuts the power at every n-th sync point")

	powerDurable = flag.Bool("power.durable", false, "the power loss tests use only durable brokers, not a sample")
)

// powerCluster returns one node or three whose periodic work runs within the few seconds of a test.
func powerCluster(t *testing.T, size int, latency time.Duration, properties ...string) *nodes {
	create := newNodes
	if size == 1 {
		create = newSingleNode
	}
	properties = append(properties,
		"offsets.topic.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1",
		"transaction.state.log.num.partitions=2",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
		"request.timeout.ms=2000",
		"log.flush.offset.checkpoint.interval.ms=3000",
		"log.cleaner.backoff.ms=1000",
	)
	c := create(t, properties...)
	c.net.SetLatency(latency)
	c.quorum.latency = latency
	return c
}

func firstPowerSeed() uint64 {
	if *seed == 0 {
		return 1 + uint64(rand.Uint32())
	}
	return *seed
}

// TestPowerLossAtSyncPoints repeats one scenario, and cuts the power at a later sync point each time.
func TestPowerLossAtSyncPoints(t *testing.T) {
	t.Parallel()
	seed := firstPowerSeed()
	t.Logf("repeat with -seed %d -power.stride %d", seed, *powerStride)
	transactional := powerloss.Script{
		{Op: powerloss.Write, Topic: powerloss.Quiet},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
		{Op: powerloss.Abort},
		{Op: powerloss.Write, Topic: powerloss.Rolling},
		{Op: powerloss.Write, Topic: powerloss.Flushed},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
		{Op: powerloss.Commit},
		{Op: powerloss.Write, Topic: powerloss.Rolling},
		{Op: powerloss.Restart},
		{Op: powerloss.Write, Topic: powerloss.Quiet},
		{Op: powerloss.Write, Topic: powerloss.Flushed},
		{Op: powerloss.Commit},
	}
	idempotent := powerloss.Script{
		{Op: powerloss.Write, Topic: powerloss.Rolling},
		{Op: powerloss.Write, Topic: powerloss.Rolling},
		{Op: powerloss.Delete, Topic: powerloss.Rolling},
		{Op: powerloss.Write, Topic: powerloss.Flushed},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
		{Op: powerloss.Register},
		{Op: powerloss.Register},
	}
	scripts := []powerloss.Script{paced(transactional, 11), paced(transactional, 13), paced(idempotent, 7)}
	for _, test := range []struct {
		name           string
		size, replicas int
		victims        []int
		durable        bool
	}{
		{"single", 1, 1, []int{0}, false},
		{"one_unreplicated", 3, 1, []int{1}, false},
		{"one_replicated", 3, 3, []int{1}, false},
		{"all_replicated", 3, 3, []int{0, 1, 2}, false},
		{"single_durable", 1, 1, []int{0}, true},
		{"all_durable", 3, 3, []int{0, 1, 2}, true},
	} {
		if *powerDurable && !test.durable {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			o := powerloss.Options{
				ReplicationFactor: test.replicas, SegmentBytes: 700, TransactionTimeout: 5 * time.Second,
				Producers: []powerloss.Protocol{powerloss.TV1, powerloss.TV2, powerloss.Idempotent},
				Durable:   test.durable, ShareGroup: test.durable,
			}
			property := fmt.Sprint("blumfeld.durable=", test.durable)
			for point, reached := *powerStride/2, true; reached; point += *powerStride {
				runBubble(t, func(t *testing.T) {
					s := newPowerSupply(powerCluster(t, test.size, 0, property), o, seed+uint64(point))
					s.workload.Logf("the cut is planned for sync point %d", point)
					reached = s.run(scripts, powerCut{nodes: test.victims, after: point, downtime: time.Millisecond})
					s.finish()
				})
			}
		})
	}
}

// paced delays each step. Different delays give the steps of concurrent scripts a fixed order.
func paced(script powerloss.Script, millis int) powerloss.Script {
	script = slices.Clone(script)
	for i := range script {
		script[i].Delay = time.Duration(millis) * time.Millisecond
	}
	return script
}

// TestPowerLossRandom takes the cluster, the scripts and the cuts from a seed.
func TestPowerLossRandom(t *testing.T) {
	t.Parallel()
	first := firstPowerSeed()
	for i := range uint64(*powerSeeds) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			inBubble(t, func(t *testing.T) { runPowerSeed(t, first+i) })
		})
	}
}

func runPowerSeed(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	size := pickOne(random, 1, 3)
	latency := pickOne(random, 0, 2*time.Millisecond)
	o := powerloss.Options{
		ReplicationFactor:  pickOne(random, 1, size, size),
		SegmentBytes:       pickOne(random, 500, 1200, 4000),
		ShareGroup:         random.IntN(3) == 0,
		IDsExpire:          random.IntN(5) == 0,
		FlushOffsets:       random.IntN(4) == 0,
		TransactionTimeout: pickOne(random, time.Second, 4*time.Second),
		Producers: []powerloss.Protocol{
			powerloss.TV1, powerloss.TV2, pickOne(random, powerloss.TV1, powerloss.TV2), powerloss.Idempotent,
		},
	}
	logDirs := []string{dataDir}
	var properties []string
	if *powerDurable || seed%3 == 0 {
		o.Durable, o.FlushOffsets, o.ShareGroup = true, false, random.IntN(3) > 0
		o.Producers = append(o.Producers, powerloss.Idempotent) // for the AdminScript
		logDirs = pickOne(random, logDirs, []string{dataDir, sweepSecondDir})
		properties = []string{durableProperty, "log.dirs=" + strings.Join(logDirs, ",")}
	}
	t.Logf("repeat with -seed %d -power.seeds 1 -power.durable=%t: %d nodes, latency %v, %d log directories, %+v",
		seed, o.Durable, size, latency, len(logDirs), o)
	if o.IDsExpire {
		properties = append(properties,
			"transactional.id.expiration.ms=500",
			"transaction.remove.expired.transaction.cleanup.interval.ms=300")
	}
	s := newPowerSupply(powerCluster(t, size, latency, properties...), o, seed)
	if o.Durable && random.IntN(5) == 0 {
		s.approachCheckpoint(time.Duration(random.IntN(100)) * time.Millisecond)
	}
	for range 2 {
		var scripts []powerloss.Script
		for range o.Producers {
			scripts = append(scripts, powerloss.RandomScript(random, random.IntN(25)))
		}
		cuts := randomPowerCuts(random, size, o.ReplicationFactor)
		if o.Durable {
			scripts[len(scripts)-1] = powerloss.AdminScript(random, random.IntN(8), logDirs)
			cuts = durablePowerCuts(random, size, o.ReplicationFactor)
		}
		if random.IntN(30) == 0 {
			const transactions, syncPointsEach = 200, 6
			scripts[random.IntN(2)] = powerloss.AlternatingScript(transactions)
			cuts[0].after += random.IntN(transactions * syncPointsEach)
		}
		s.run(scripts, cuts...)
		s.workload.Check()
	}
	s.finish()
}

// randomPowerCuts returns a cut, and sometimes a second one that hits the same nodes during or soon after recovery.
func randomPowerCuts(random *rand.Rand, size, replicas int) []powerCut {
	first := powerCut{
		nodes:    random.Perm(size)[:min(size, pickOne(random, 1, 1, 2, 3, 3, 3))],
		after:    random.IntN(80 + 40*replicas), // about as many as the scripts cause
		downtime: pickOne(random, time.Millisecond, 100*time.Millisecond, time.Second),
	}
	if random.IntN(2) == 0 {
		return []powerCut{first}
	}
	second := first
	second.after = random.IntN(80 * len(first.nodes))
	first.killOnly = random.IntN(3) == 0
	return []powerCut{first, second}
}

// durablePowerCuts ends with a cut of all nodes. It sometimes follows a power loss or kill of some or all nodes, and so
// interrupts recovery, an election or the return of a replica to the ISR.
func durablePowerCuts(random *rand.Rand, size, replicas int) []powerCut {
	all := powerCut{
		nodes:    random.Perm(size),
		after:    random.IntN(100 + 100*replicas), // about as many as the scripts cause
		downtime: pickOne(random, time.Millisecond, 100*time.Millisecond, time.Second),
	}
	if random.IntN(3) == 0 {
		return []powerCut{all}
	}
	first := all
	first.nodes = random.Perm(size)[:min(size, pickOne(random, 1, 2, 3, 3))]
	first.killOnly = random.IntN(3) == 0
	all.after = random.IntN(100 * len(first.nodes))
	return []powerCut{first, all}
}

// TestPowerLossCheckerDetectsLoss applies the invariants of durable brokers to a broker that is not durable.
func TestPowerLossCheckerDetectsLoss(t *testing.T) {
	t.Parallel()
	o := powerloss.Options{
		ReplicationFactor: 1, SegmentBytes: 4000, TransactionTimeout: 5 * time.Second,
		Producers:  []powerloss.Protocol{powerloss.TV2},
		ShareGroup: true, Durable: true, ExpectViolations: true,
	}
	script := paced(slices.Repeat(powerloss.Script{
		{Op: powerloss.Write, Topic: powerloss.Quiet},
		{Op: powerloss.Write, Topic: powerloss.Offsets},
		{Op: powerloss.Commit},
	}, 10), 300)
	missing := []string{"quiet on node 1 has lost", "__consumer_offsets on node 1 has lost", "again after accepting it"}
	for seed := uint64(0); len(missing) > 0; seed++ {
		if seed == 50 {
			t.Fatalf("the checker never reports %q", missing)
		}
		runBubble(t, func(t *testing.T) {
			s := newPowerSupply(powerCluster(t, 1, 0), o, seed)
			s.run([]powerloss.Script{script}, powerCut{nodes: []int{0}, after: math.MaxInt})
			s.workload.Finish()
			violations := strings.Join(s.workload.Violations(), "\n")
			missing = slices.DeleteFunc(missing, func(text string) bool { return strings.Contains(violations, text) })
		})
	}
}

func pickOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }
