package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// gauge measures the survivor.
type gauge struct {
	*cluster
	http     *http.Client
	password string
	samples  []sample
	before   times

	mu        sync.Mutex
	latencies []time.Duration // since the last sample
	reference []time.Duration // the same for the other nodes
}

// times are the counters from which the shares of the CPU come.
type times struct {
	at      time.Time
	node    time.Duration
	machine ticks
}

// ticks are the machine's CPU times, from /proc/stat.
type ticks struct {
	busy, total float64
	stolen      float64 // the hypervisor ran something else
}

func newGauge(c *cluster) (*gauge, error) {
	settings, password, err := c.Options[survivor].AdminSecrets()
	return &gauge{cluster: c, password: password, http: &http.Client{Timeout: wait.Limit, Transport: &http.Transport{TLSClientConfig: settings}}}, err
}

// OnBrokerE2E is a kgo hook that records the latency of produce requests.
func (g *gauge) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if key != int16(kmsg.Produce) || e.Err() != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if broker.NodeID == survivorID {
		g.latencies = append(g.latencies, e.DurationE2E())
	} else {
		g.reference = append(g.reference, e.DurationE2E())
	}
}

func (g *gauge) sample(ctx context.Context, round int) error {
	m, err := g.metrics(ctx)
	if err != nil {
		return err
	}
	usage, err := process.UsageOf(g.Processes[survivor].PID())
	if err != nil {
		return err
	}
	s := sample{round: round, values: [figures]float64{
		memory:     float64(usage.RSS) / (1 << 20),
		heap:       m["go_memstats_next_gc_bytes"] / 2 / (1 << 20), // the goal is twice what the last collection has left
		goroutines: m["go_goroutines"],
		files:      m["process_open_fds"],
		leaders:    100 * m["blumfeld_leaders"] / m["blumfeld_cluster_partitions"],
		controller: 100 * m["blumfeld_controller_active"],
	}}
	etcd := filepath.Join(g.Options[survivor].Dir, "__cluster_metadata-0", "member")
	for f, folder := range map[figure]string{database: "snap", raftLog: "wal"} {
		if s.values[f], err = usedKiB(ctx, filepath.Join(etcd, folder)); err != nil {
			return err
		}
	}
	now := times{at: time.Now(), node: usage.CPU}
	if now.machine, err = machineTicks(); err != nil {
		return err
	}
	s.values[cpu] = 100 * float64(now.node-g.before.node) / float64(now.at.Sub(g.before.at))
	elapsed := max(now.machine.total-g.before.machine.total, 1)
	s.values[machine] = 100 * (now.machine.busy - g.before.machine.busy) / elapsed
	s.values[steal] = 100 * (now.machine.stolen - g.before.machine.stolen) / elapsed
	g.before = now
	g.mu.Lock()
	defer g.mu.Unlock()
	s.latencies, g.latencies = g.latencies, nil
	s.reference, g.reference = g.reference, nil
	g.samples = append(g.samples, s)
	return nil
}

// usedKiB returns the room that a folder takes. The length of etcd's database would hide growth, because it rises in steps of 16 MiB.
func usedKiB(ctx context.Context, dir string) (kib float64, _ error) {
	out, failed := exec.CommandContext(ctx, "du", "-sk", dir).Output() // it also fails if a file goes meanwhile, but then it has a sum
	if _, err := fmt.Sscan(string(out), &kib); err != nil {
		return 0, fmt.Errorf("du %s: %w", dir, errors.Join(failed, err))
	}
	return kib, nil
}

func machineTicks() (ticks, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return ticks{}, err
	}
	var user, nice, system, idle, waiting, irq, softIRQ, stolen float64
	_, err = fmt.Sscan(strings.TrimPrefix(string(stat), "cpu"), &user, &nice, &system, &idle, &waiting, &irq, &softIRQ, &stolen)
	busy := user + nice + system + irq + softIRQ
	return ticks{busy: busy, stolen: stolen, total: busy + stolen + idle + waiting}, err
}

// metrics returns the sum of each metric's series.
func (g *gauge) metrics(ctx context.Context) (map[string]float64, error) {
	page, err := g.get(ctx, "https://admin:"+g.password+"@"+g.Options[survivor].Addr()+"/metrics")
	sums := make(map[string]float64)
	for line := range strings.Lines(string(page)) {
		if end := strings.IndexAny(line, "{ "); end > 0 && line[0] != '#' {
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			sums[line[:end]] += value
		}
	}
	return sums, err
}

func (g *gauge) get(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := g.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", req.URL.Path, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

// awaitVoters waits until the cluster can lose a node.
func (g *gauge) awaitVoters(ctx context.Context) error {
	return retry(ctx, "wait for the voters", func(ctx context.Context) error {
		m, err := g.metrics(ctx)
		if voters := m["blumfeld_cluster_voters"]; err == nil && voters != nodes {
			err = fmt.Errorf("there are %v", voters)
		}
		return err
	})
}

// unused returns an error if the load has missed a part of the broker.
func (g *gauge) unused(ctx context.Context) error {
	m, err := g.metrics(ctx)
	for _, name := range []string{"blumfeld_tier_downloaded_bytes_total", "blumfeld_cleaner_runs_total", "blumfeld_share_acknowledged_records_total"} {
		if m[name] == 0 {
			err = errors.Join(err, fmt.Errorf("%s is still 0", name))
		}
	}
	return err
}

func (g *gauge) saveProfiles(ctx context.Context, round int) error {
	for _, kind := range []string{"heap", "goroutine"} {
		profile, err := g.get(ctx, "http://"+g.debug+"/debug/pprof/"+kind+"?gc=1")
		if err == nil {
			err = os.WriteFile(profilePath(g.dir, kind, round), profile, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
