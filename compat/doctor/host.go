package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
)

const java, librdkafka, franz = "java", "librdkafka", "franz-go"

// app is a small application. With a group.id it consumes and commits one record at a time. Otherwise it produces in rounds, and takes a
// new producer after an error. With a transactional.id each round is a transaction.
type app struct {
	ID          int               `json:"id"`
	Settings    map[string]string `json:"settings"` // with the names of the Java client
	Topic       string            `json:"topic"`
	PauseMs     int               `json:"pauseMs"`     // the work for a consumed record, or the time between two rounds
	NeverCommit bool              `json:"neverCommit"` // a consumer reads on, and a producer hangs in its first transaction
	Keys        []string          `json:"keys"`        // a round has a record for each
	Bytes       int               `json:"bytes"`       // of a value
	Renew       bool              `json:"renew"`       // each round has a new producer
}

// The events of an application.
const (
	began  = "began" // it has got a record, or hangs in its transaction
	done   = "done"  // it has finished a record or a round
	failed = "error"
	ended  = "ended"
)

// host is a process that runs many applications of one library, because a JVM for each would cost too much. It reads an app from each
// line, and starts it. A known id stops its application. It prints lines with an id, an event and perhaps a detail.
type host struct {
	cmd     *exec.Cmd
	reading sync.WaitGroup

	mu     sync.Mutex
	orders *json.Encoder
	events []map[string]string // for each id, the last line of each event
}

func startHost(library string) (*host, error) {
	cmd := exec.Command("compat/doctor/host", library)
	if library == franz {
		cmd = exec.Command(os.Args[0], "-host")
	}
	cmd.Stderr = os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	h := &host{cmd: cmd, orders: json.NewEncoder(in)}
	h.reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var id int
			var event string
			h.mu.Lock()
			if _, err := fmt.Sscan(lines.Text(), &id, &event); err == nil && id < len(h.events) {
				h.events[id][event] = lines.Text()
			} else {
				fmt.Fprintln(os.Stderr, lines.Text())
			}
			h.mu.Unlock()
		}
	})
	return h, nil
}

func (h *host) kill() {
	_ = h.cmd.Process.Kill() // it may be dead already
	h.reading.Wait()
	_ = h.cmd.Wait()
}

// instance is an application that was started.
type instance struct {
	host *host
	id   int
}

func (h *host) start(a app) (instance, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.ID = len(h.events)
	h.events = append(h.events, make(map[string]string))
	return instance{h, a.ID}, h.orders.Encode(a)
}

func (i instance) stop() error {
	i.host.mu.Lock()
	defer i.host.mu.Unlock()
	return i.host.orders.Encode(app{ID: i.id})
}

// said returns an error if the event has not happened yet.
func (i instance) said(event string) error {
	i.host.mu.Lock()
	defer i.host.mu.Unlock()
	if events := i.host.events[i.id]; events[event] == "" {
		return fmt.Errorf("the application has not said %q, only %v", event, events)
	}
	return nil
}
