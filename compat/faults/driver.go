package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
)

// driver runs the actors of one client library. It expects nothing: it obeys commands and reports events.
//
// A producer obeys `send PARTITION VALUE`, `init`, `begin`, `commit` and `abort`. A consumer subscribes and polls. Without automatic
// commits, it commits after each poll that has records. An OUTCOME is `ok`, or the name of an error and its message. The events are:
//
//	result OUTCOME                   of a producer's command
//	record VALUE                     in a share group VALUE#DELIVERY_COUNT
//	commit OUTCOME                   of a manual commit or an acknowledgement
//	callback assigned|revoked|lost   only with at least one partition
//	error OUTCOME                    of a poll
//	ended TEXT                       the actor has failed
type driver interface {
	// start runs an actor until ctx ends. The returned function gives it a command.
	start(ctx context.Context, a *actor) (tell func(command string))
	stop()
}

// processDriver is a driver in another language. Each line to and from it begins with the name of an actor. The first command of an
// actor is `KIND TOPIC KEY=VALUE…`, and the last one is `close`. The process ends with its input.
type processDriver struct {
	commands io.WriteCloser
	actors   sync.Map // by name
	alive    context.Context
	running  sync.WaitGroup
}

func startDriver(client string) (driver, error) {
	if client == franz {
		return &franzDriver{}, nil
	}
	cmd := exec.Command("compat/faults/driver", client)
	cmd.Stderr = os.Stderr
	commands, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	alive, end := context.WithCancelCause(context.Background())
	d := &processDriver{commands: commands, alive: alive}
	d.running.Go(func() {
		for lines := bufio.NewScanner(events); lines.Scan(); {
			name, event, _ := strings.Cut(lines.Text(), " ")
			if a, ok := d.actors.Load(name); ok {
				a.(*actor).hear(event)
			}
		}
		end(cmd.Wait())
	})
	return d, nil
}

func (d *processDriver) start(ctx context.Context, a *actor) func(string) {
	d.actors.Store(a.name, a)
	tell := func(command string) { fmt.Fprintln(d.commands, a.name, command) } // fails only if the process has ended
	words := []string{a.kind, a.topic}
	for key, value := range a.config {
		words = append(words, key+"="+value)
	}
	tell(strings.Join(words, " "))
	d.running.Go(func() {
		select {
		case <-ctx.Done():
			tell("close")
		case <-d.alive.Done():
			a.hear("ended with its driver: " + context.Cause(d.alive).Error())
		}
	})
	return tell
}

func (d *processDriver) stop() {
	d.commands.Close()
	d.running.Wait()
}
