package pod

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	testStopWait = 5 * time.Minute
	forever      = time.Hour // when a test gives up
)

// state is what a fakeCluster reports from a point in time onward.
type state struct {
	from      time.Duration
	size      int32
	sizeErr   error
	down      []int32
	lagging   []int32
	noQuorum  bool
	resizeErr error
}

type fakeCluster struct {
	start    time.Time
	timeline []state
	resizes  []string // successful calls, without repetitions
}

func (c *fakeCluster) now() (current state) {
	for _, s := range c.timeline {
		if time.Since(c.start) >= s.from {
			current = s
		}
	}
	return current
}

func (c *fakeCluster) Replicas(context.Context) (int32, error) { return c.now().size, c.now().sizeErr }
func (c *fakeCluster) LacksQuorum(context.Context) bool        { return c.now().noQuorum }

func (c *fakeCluster) Ready(_ context.Context, pod int32) bool {
	return !slices.Contains(c.now().down, pod)
}

func (c *fakeCluster) InSync(ctx context.Context, pod int32) bool {
	return c.Ready(ctx, pod) && !slices.Contains(c.now().lagging, pod)
}

func (c *fakeCluster) Resize(_ context.Context, previous, size int32) error {
	if err := c.now().resizeErr; err != nil {
		return err
	}
	c.resizes = slices.Compact(append(c.resizes, fmt.Sprintf("%d>%d", previous, size)))
	return nil
}

// departureOfPod4 returns the departure of the highest of five pods.
func departureOfPod4(timeline ...state) (*departure, *fakeCluster) {
	c := &fakeCluster{start: time.Now(), timeline: timeline}
	return &departure{ordinal: 4, stopWait: testStopWait, cluster: c, logger: slog.New(slog.DiscardHandler)}, c
}

func TestDeparture(t *testing.T) {
	const minute = time.Minute
	impossible, unreachable := errors.New("too few brokers"), errors.New("connection refused")
	for name, c := range map[string]struct {
		timeline []state
		stops    time.Duration
		resizes  string
	}{
		"restart":                {timeline: []state{{size: 5}}},
		"restart without a Role": {timeline: []state{{sizeErr: errDenied}}},
		"scale to zero":          {timeline: []state{{size: 0, down: []int32{0}}}},
		"restart waits for a lower pod": {
			timeline: []state{{size: 5, lagging: []int32{1}}, {from: minute, size: 5}},
			stops:    minute,
		},
		"restart of an unready pod": {
			timeline: []state{{size: 5, down: []int32{0, 4}}},
			stops:    unreadyTimeout,
		},
		"restart outwaits failed probes of its own broker": {
			timeline: []state{
				{size: 5, down: []int32{0, 4}},
				{from: unreadyTimeout / 2, size: 5, down: []int32{0}},
				{from: minute, size: 5},
			},
			stops: minute,
		},
		"restart gives up": {
			timeline: []state{{size: 5, down: []int32{1}}},
			stops:    testStopWait,
		},
		"restart does not wait without a quorum": {
			timeline: []state{{size: 5, down: []int32{0, 1}, noQuorum: true}},
			stops:    quorumTimeout,
		},
		"restart outwaits an election": {
			timeline: []state{
				{size: 5, down: []int32{0}, noQuorum: true},
				{from: quorumTimeout / 2, size: 5, down: []int32{0}},
				{from: minute, size: 5},
			},
			stops: minute,
		},
		"unreachable API server": {
			timeline: []state{{sizeErr: unreachable}},
			stops:    apiTimeout,
		},
		"drain outlasts the wait of a restart": {
			timeline: []state{{size: 3}, {from: 30 * minute, size: 3, resizeErr: errNotMember}},
			stops:    30*minute + removalTimeout,
			resizes:  "3>3",
		},
		"drain starts after an API error, and survives an expired token": {
			timeline: []state{
				{sizeErr: unreachable}, {from: apiTimeout / 2, size: 3}, {from: minute, sizeErr: errDenied},
			},
			stops:   forever,
			resizes: "3>3",
		},
		"impossible drain": {
			timeline: []state{{size: 1, resizeErr: impossible, noQuorum: true, down: []int32{4}}},
			stops:    forever,
		},
		"uninstallation ends an impossible drain": {
			timeline: []state{{size: 1, resizeErr: impossible}, {from: minute, size: 0}},
			stops:    minute,
		},
		"namespace deletion ends an impossible drain": {
			timeline: []state{
				{size: 1, resizeErr: impossible},
				{from: minute, sizeErr: errDenied, resizeErr: unreachable, down: []int32{4}},
			},
			stops: minute + unreadyTimeout,
		},
		"a higher size cancels the drain": {
			timeline: []state{{size: 4}, {from: minute, size: 5}},
			stops:    minute,
			resizes:  "4>4 4>5",
		},
		"a higher size cancels the drains of other pods": {
			timeline: []state{{size: 3}, {from: minute, size: 4}},
			stops:    forever,
			resizes:  "3>3 3>4 4>4",
		},
		"formerly surplus pods restart in order": {
			timeline: []state{
				{size: 1, resizeErr: impossible},
				{from: minute, size: 5},
				{from: 2 * minute, size: 5, down: []int32{3}}, // one failed probe
				{from: 2*minute + pollInterval, size: 5},
				{from: 10 * minute, size: 5, down: []int32{3}},
				{from: 11 * minute, size: 5},
			},
			stops:   11 * minute,
			resizes: "1>5",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), forever+settleTime)
				defer cancel()
				d, cluster := departureOfPod4(c.timeline...)
				d.wait(ctx)
				if got := time.Since(cluster.start) - settleTime; got != c.stops {
					t.Errorf("the broker stops after %v, want %v", got, c.stops)
				}
				if got := strings.Join(cluster.resizes, " "); got != c.resizes {
					t.Errorf("resizes %q, want %q", got, c.resizes)
				}
			})
		})
	}
}

func TestSupervise(t *testing.T) {
	untilStopped := func(ctx context.Context) error { <-ctx.Done(); return nil }
	exitsAfter := func(d time.Duration, err error) func(context.Context) error {
		return func(ctx context.Context) error {
			select {
			case <-ctx.Done():
				return errors.New("stopped during the drain")
			case <-time.After(d):
				return err
			}
		}
	}
	hangs := func(context.Context) error { <-time.After(forever); return nil }

	for name, c := range map[string]struct {
		state   state
		broker  func(context.Context) error
		retired bool
		err     string
	}{
		"restart":               {state: state{size: 5}, broker: untilStopped},
		"drained":               {state: state{size: 3}, broker: exitsAfter(time.Minute, nil), retired: true},
		"drained by a user":     {state: state{size: 3}, broker: exitsAfter(0, nil)},
		"crash during a drain":  {state: state{size: 3}, broker: exitsAfter(time.Minute, os.ErrClosed), err: "closed"},
		"never joined":          {state: state{size: 3, resizeErr: errNotMember}, broker: untilStopped},
		"shutdown does not end": {state: state{size: 5}, broker: hangs, err: "did not shut down within 6m58s"},
	} {
		t.Run(name, func(t *testing.T) {
			volume := t.TempDir()
			s := Settings{DataDir: filepath.Join(volume, "data"), StopWaitSeconds: 300, ShutdownSeconds: 120}
			if err := os.Mkdir(s.DataDir, 0o700); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second) // SIGTERM
				defer cancel()
				d, _ := departureOfPod4(c.state)
				err := s.supervise(ctx, d, c.broker)
				if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("error %v, want %q", err, c.err)
				}
				<-time.After(forever) // for the broker that hangs
			})
			entries, err := os.ReadDir(volume)
			if err != nil || len(entries) != 1 || (entries[0].Name() != "data") != c.retired {
				t.Errorf("the volume has %v (%v); want retired = %v", entries, err, c.retired)
			}
		})
	}
}
