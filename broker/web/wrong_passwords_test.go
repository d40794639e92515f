package web

import (
	"fmt"
	"testing"
	"time"
)

// For two minutes, a client fails ten times a second. alice has the same address.
func TestWhomMistakesStop(t *testing.T) {
	for _, tc := range []struct {
		name       string
		mistake    func(n string) []string
		checks     int
		stopsAlice bool
	}{
		{"an old password of another user", func(string) []string { return basic("bob", "old") }, 30, false},
		{"an old password of alice", func(string) []string { return basic("alice", "old") }, 30, false},
		{"bad tokens", func(n string) []string { return []string{"Authorization", "Bearer " + n} }, 0, false},
		{"guesses for another user", func(n string) []string { return basic("bob", n) }, 30, false},
		{"guesses for alice", func(n string) []string { return basic("alice", n) }, 30, true},
		{"one password for many users", func(n string) []string { return basic(n, "123456") }, 150, true},
	} {
		play := func() (checks int, stopped bool) {
			o := newOffice()
			for i := range 1201 {
				o.checks = 0
				o.visit(Connection{Listener: "SASL"}, "http://localhost/console/", tc.mistake(fmt.Sprint(i))...)
				checks += o.checks
				stopped = stopped || o.visit(Connection{Listener: "SASL"}, "http://localhost/console/", basic("alice", "apples")...).Code != 200
				o.now = o.now.Add(time.Second / 10)
			}
			return checks, stopped
		}
		checks, stopped := play()
		if stopped { // one random seed in 4096 gives bob and alice the same element
			checks, stopped = play()
		}
		if checks != tc.checks || stopped != tc.stopsAlice {
			t.Errorf("%s: %d checks, want %d; alice is stopped: %v", tc.name, checks, tc.checks, stopped)
		}
	}
}
