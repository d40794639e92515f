package main

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"blumfeld/integration/process"
)

// chaosPrefix begins the names of the cases that need a Blumfeld.
const chaosPrefix = "streams/chaos/"

// withChaos adds a case for each of ten seeds.
func withChaos(cases map[string]testCase) map[string]testCase {
	for seed := 1; seed <= 10; seed++ {
		name, streamsGroup, cluster := chaosPrefix+strconv.Itoa(seed), seed%2 == 0, seed > 8
		if streamsGroup {
			name += "-streams-group"
		}
		if cluster {
			name += "-cluster"
		}
		cases[name] = testCase{streamsGroup: streamsGroup, run: func(ctx context.Context, s *scenario) error { return chaos(ctx, s, seed, cluster) }}
	}
	return cases
}

// chaos feeds an application with exactly-once processing until each kind of fault has hit it.
func chaos(ctx context.Context, s *scenario, seed int, cluster bool) error {
	if err := s.startChaos(ctx, seed, cluster); err != nil {
		return err
	}
	t, err := s.totals(ctx)
	if err != nil {
		return err
	}
	if err := s.shared.start(s.name, "totals", s.settings("a", exactlyOnce)); err != nil {
		return err
	}
	kinds := []string{"lose-ack", "in-doubt", "delay", "error", "redeliver", "evict", "rebalance"}
	for more := true; more; { // one round follows the last kind
		hits := s.hits()
		more = slices.ContainsFunc(kinds, func(kind string) bool { return hits[kind] == 0 })
		// The input stays a round ahead, so that a fault meets an open transaction.
		before := t.written
		if err := <-t.write(ctx, 100, false); err != nil {
			return err
		}
		if err := t.f.await(ctx, t.out(), before); err != nil {
			return fmt.Errorf("after the faults %v: %w", s.hits(), err)
		}
	}
	if err := t.idle(ctx); err != nil {
		return err
	}
	if err := s.shared.stop(ctx, s.name); err != nil {
		return err
	}
	exceptions := s.shared.eventsWith(s.name, "threw")
	for _, exception := range exceptions {
		if !s.streamsGroup || !followsRemoval(exception) {
			return fmt.Errorf("a thread has ended: %s", exception)
		}
	}
	all, err := s.read(ctx, t.out(), uncommitted)
	if err != nil {
		return err
	}
	fmt.Printf("seed %d: %d records, %d aborted results, %d replaced threads, faults %v\n", seed, t.written, len(all)-t.written, len(exceptions), s.hits())
	if len(all) <= t.written {
		return fmt.Errorf("no transaction was aborted: the output has %d records for an input of %d", len(all), t.written)
	}
	return t.check(ctx, false)
}

// followsRemoval reports whether an exception is one of the client's own faults after the removal of a member; see FINDINGS.md.
func followsRemoval(exception string) bool {
	return strings.Contains(exception, "Consumer is not subscribed to any topics") ||
		strings.Contains(exception, "Attempt to dynamically assign partitions while manual assignment in use") ||
		strings.Contains(exception, "UnknownMemberIdException")
}

func (s *scenario) startChaos(ctx context.Context, seed int, cluster bool) (err error) {
	// Sessions are long enough that only faults remove members.
	args := append(process.Overrides(append(shortTimeouts(), "group.streams.session.timeout.ms=6000")...), "--chaos", strconv.Itoa(seed))
	data := filepath.Join(s.dir, "data")
	options := []process.Options{{Binary: s.binary, Dir: data, Args: args}}
	if cluster {
		options, err = process.Cluster(s.binary, data, 3, append(args, process.Overrides("default.replication.factor=3")...)...)
	} else {
		options[0].Port, err = process.FreePort()
	}
	if err != nil {
		return err
	}
	s.chaotic = process.NewNodes(options...)
	s.stop = append(s.stop, func() error { return s.chaotic.Stop(s.chaotic.All()...) })
	return s.chaotic.Form(ctx)
}

// hits counts the printed faults by kind, without those that have hit the case's own clients.
func (s *scenario) hits() map[string]int {
	pattern := regexp.MustCompile(`^chaos: blumfeld fault add ([a-z-]+).* --(client|group|transactional-id) ` + s.name)
	hits := make(map[string]int)
	for _, node := range s.chaotic.Processes {
		for line := range strings.Lines(node.Stdout()) {
			if m := pattern.FindStringSubmatch(line); m != nil {
				hits[m[1]]++
			}
		}
	}
	return hits
}
