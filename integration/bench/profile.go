package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"blumfeld/integration/process"
)

// profilePeriod is the duration of a profile.
const profilePeriod = 8 * time.Second

// profile runs each row on Blumfeld only, and writes a CPU profile of Blumfeld into o.profiles. In a cluster it
// profiles the first node. `go tool pprof DIR/ROW.pprof` shows where the CPU time goes.
func profile(ctx context.Context, chosen []row, o options, work string) error {
	if err := os.MkdirAll(o.profiles, 0o755); err != nil {
		return err
	}
	for _, s := range setups() {
		for _, x := range chosen {
			underLoad := s.kind == onOneBroker || s.kind == onCluster
			if x.setup != s.kind || x.kills || !underLoad {
				continue
			}
			fmt.Fprintln(os.Stderr, x.name)
			if err := profileOnNewBroker(ctx, s, x, o, work); err != nil {
				return fmt.Errorf("%s: %w", x.name, err)
			}
		}
	}
	return nil
}

func profileOnNewBroker(ctx context.Context, s setup, x row, o options, work string) error {
	port, err := process.FreePort()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(work, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	b, err := s.ours(o.binary, dir, "--debug-address", address)
	if err != nil {
		return err
	}
	defer discard(b)
	if err := b.start(ctx); err != nil {
		return err
	}
	const defaultMaximum = 200 // MB/s
	l := o.loadOf(x)
	l.period, l.maximum = profilePeriod, cmp.Or(o.maximum, defaultMaximum)
	return profileRow(ctx, x, l, b, address, filepath.Join(o.profiles, fileName(x.name)+".pprof"))
}

// profileRow runs a row again and again until the profile is complete.
func profileRow(ctx context.Context, r row, l load, b *broker, address, file string) error {
	taken := make(chan error, 1)
	go func() { taken <- takeProfile(ctx, address, file) }()
	for {
		if _, err := r.run(ctx, l, b); err != nil {
			return errors.Join(err, <-taken)
		}
		select {
		case err := <-taken:
			return err
		default:
		}
	}
}

func takeProfile(ctx context.Context, addr, file string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, int(profilePeriod.Seconds())), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	samples, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("profile: %s: %s", resp.Status, samples)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(file, samples, 0o644)
}

// fileName returns a row's name without the characters that do not fit into a file name.
func fileName(row string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" ,:/", r) {
			return '-'
		}
		return r
	}, row)
}
