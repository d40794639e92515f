package main

import (
	"fmt"
	"strings"
	"sync"
)

// actor is one producer or consumer of the tested client.
type actor struct {
	name, topic string
	kind        string            // producer, consumer or share
	config      map[string]string // with the names of the Java client

	s        *scenario
	tell     func(command string)
	commands int

	mu     sync.Mutex
	events map[string][]string // by their first word
}

// start starts an actor that lives as long as the case. Each setting is key=value.
func (s *scenario) start(kind string, settings ...string) *actor {
	s.actors++
	a := &actor{name: fmt.Sprint(s.name, "-", s.actors), topic: s.name, kind: kind, s: s, events: make(map[string][]string),
		config: map[string]string{"bootstrap.servers": strings.Join(s.addrs, ","), "client.id": s.name}}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		a.config[key] = value
	}
	a.tell = s.drivers[s.client].start(s.ctx, a)
	return a
}

func (a *actor) hear(event string) {
	a.s.note(event)
	kind, text, _ := strings.Cut(event, " ")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events[kind] = append(a.events[kind], text)
}

// await returns all events of a kind, as soon as there are at least n.
func (a *actor) await(kind string, n int) (events []string) {
	a.s.until(fmt.Sprintf("%s number %d", kind, n), func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.s.expect("the end of the client", strings.Join(a.events["ended"], " "), "")
		events = a.events[kind]
		return len(events) >= n
	})
	return events
}

// saw waits for as many events of a kind as the pattern `want` has words, and compares it with the first words of all these events. So
// an optional event needs `\s` in place of a blank.
func (a *actor) saw(kind, want string) {
	var got []string
	for _, event := range a.await(kind, len(strings.Fields(want))) {
		word, _, _ := strings.Cut(event, " ")
		got = append(got, word)
	}
	a.s.expect(kind+"s", strings.Join(got, " "), want)
}

// begin gives a producer a command. The returned function waits for the outcome.
func (a *actor) begin(command string) func() string {
	a.s.note("> " + command)
	a.tell(command)
	a.commands++
	return func() string { return a.await("result", a.commands)[a.commands-1] }
}

// do runs commands that must succeed.
func (a *actor) do(commands ...string) {
	for _, command := range commands {
		a.s.expect(command, a.begin(command)(), "ok")
	}
}

// fails runs a command whose outcome must begin with the pattern.
func (a *actor) fails(command, pattern string) {
	a.s.expect(command, a.begin(command)(), "("+pattern+").*")
}
