package main

import (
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

// profile runs each row on Blumfeld only, and writes a CPU profile of Blumfeld into dir. In a cluster it profiles the
// first node. `go tool pprof dir/ROW.pprof` shows where the CPU time goes.
func profile(ctx context.Context, chosen []row, binary, work string, l load, dir string) error {
	port, err := process.FreePort()
	if err != nil {
		return err
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, s := range setups() {
		list := s.rows(chosen)
		if len(list) == 0 || s.kind == onProgram || s.kind == onSpring {
			continue
		}
		b, err := s.ours(binary, work, "--debug-address", address)
		if err != nil {
			return err
		}
		stop, err := startBrokers(ctx, []*broker{b})
		if err != nil {
			return err
		}
		for _, r := range list {
			fmt.Fprintln(os.Stderr, r.name)
			if err = profileRow(ctx, r, l, b, address, filepath.Join(dir, fileName(r.name)+".pprof")); err == nil {
				err = b.deleteKeptTopic(ctx)
			}
			if err != nil {
				break
			}
		}
		stop()
		if err != nil {
			return err
		}
	}
	return nil
}

// profileRow runs a row again and again until the profile is complete.
func profileRow(ctx context.Context, r row, l load, b *broker, address, file string) error {
	if _, err := r.run(ctx, l, b); err != nil {
		return err
	}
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
