package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"blumfeld/integration/process"
)

func newBlumfeld(binary, work string, args ...string) (*broker, error) {
	args = append(args, "--override", deletionDelay)
	port, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	return blumfeldNode(process.Options{Binary: binary, Dir: filepath.Join(work, "blumfeld-data"), Port: port, Args: args}), nil
}

// blumfeldNode returns a Blumfeld that does not run yet.
func blumfeldNode(o process.Options) *broker {
	var running *process.Broker
	b := &broker{name: blumfeld, addr: o.Addr(), dir: o.Dir, binary: o.Binary}
	b.start = func(ctx context.Context) (err error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
		defer cancel()
		b.began = time.Now()
		if running, err = process.Start(ctx, o); err != nil {
			return err
		}
		b.pid = running.PID()
		return nil
	}
	b.stop = func(ctx context.Context) error {
		if running == nil {
			return nil
		}
		code, err := running.Stop(ctx)
		if err == nil && code != 0 {
			err = fmt.Errorf("the broker ended with exit code %d:\n%s", code, running.Stderr())
		}
		return err
	}
	b.kill = func(context.Context) error {
		if running == nil {
			return nil
		}
		return running.Kill()
	}
	return b
}
