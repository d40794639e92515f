package injector

import (
	"io"
	"log/slog"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"blumfeld/integration/wait"
	"blumfeld/internal/fault"
)

func newSet() *Set { return New(slog.New(slog.DiscardHandler)) }

func addRule(t *testing.T, s *Set, line string) error {
	r, err := fault.Parse(line)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.add(fault.Addition{Rule: r})
	return err
}

// A request with two partitions comes each minute. A digit says how many are refused.
func TestCounts(t *testing.T) {
	for flags, want := range map[string]string{
		"--all":                              "200000000000",
		"--all,--all":                        "220000000000",
		"--topic t --partition 1 --count 2":  "110000000000",
		"--all --skip 2":                     "002000000000",
		"--all --skip 1 --every 3 --count 2": "000200200000",
		"--all --every 2":                    "020202020200",
		"--all --for 150s":                   "222000000000",
		"--all --skip 11 --count 1 --for 1h": "000000000002",
		"--user alice,--user User:alice":     "220000000000",
		"--client shop --transactional-id x": "200000000000",

		"--user bob,--client other,--topic u,--transactional-id y,--all --on fetch": "000000000000",
	} {
		synctest.Test(t, func(t *testing.T) {
			s, got := newSet(), []byte("000000000000")
			for one := range strings.SplitSeq(flags, ",") {
				addRule(t, s, "error=INVALID_RECORD "+one)
			}
			for i := range got {
				q, _ := s.Begin(fault.Sender{Client: "shop", User: "User:alice", TransactionalID: "x"})
				for p := range int32(2) {
					if q.Refusal(fault.Produce, "t", p) != nil {
						got[i]++
					}
				}
				wait.Pass(time.Minute)
			}
			if banner := s.Banner(true); string(got) != want || banner != "" || s.Armed() {
				t.Errorf("%s: got %s, want %s; banner %q", flags, got, want, banner)
			}
		})
	}
}

func TestRulesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSet()
		addRule(t, s, "evict --group secret --for 1h")
		for range 2 * maxKept / maxActive {
			for i := range maxActive {
				if err := addRule(t, s, "evict --all --for 1s"); (err != nil) != (i == maxActive-1) {
					t.Fatalf("rule %d: %v", i, err)
				}
			}
			wait.Pass(time.Second)
		}
		if rules := s.list().Rules; len(rules) != maxKept || rules[0].State != fault.Active {
			t.Errorf("%d rules, the first is %v", len(rules), rules[0])
		}
		if got := s.Banner(false); got != "Fault injection is active on this broker." {
			t.Errorf("a visitor without rights sees %q", got)
		}
	})
}

func TestChaosRepeatsItsSeed(t *testing.T) {
	play := func(seed uint64, client string) string {
		var out strings.Builder
		synctest.Test(t, func(*testing.T) {
			s := newSet()
			defer s.StartChaos(seed, &out)()
			for range 300 {
				if q, _ := s.Begin(fault.Sender{Client: client}); q.Refusal(fault.Produce, "t", 0) == nil {
					q.Served(fault.Produce, "t", 0)
				}
				wait.Pass(100 * time.Millisecond)
			}
		})
		return out.String()
	}
	if first := play(1, ""); strings.Count(first, "\n") < 10 || first != play(1, "not\nprintable") || first == play(2, "") {
		t.Errorf("seed 1 gives\n%s", first)
	}
}

func TestChaosOutlastsAnUnreadOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		s := newSet()
		stop := s.StartChaos(1, w)
		for range 6000 {
			q, _ := s.Begin(fault.Sender{Client: strings.Repeat("c", 500), Group: "jobs"}) // a ShareFetch
			q.Served(fault.Fetch, "t", 0)
			wait.Pass(3 * time.Second)
		}
		stop()
		time.AfterFunc(time.Second, func() { w.Close() })
		out, _ := io.ReadAll(r)
		if len(out) > maxUnprinted+2000 || !strings.HasSuffix(string(out), "the output was blocked.\n") {
			t.Errorf("%d bytes, which end with %s", len(out), out[max(0, len(out)-100):])
		}
		first, _, _ := strings.Cut(string(out), "\n")
		if _, err := fault.Parse(strings.TrimPrefix(first, "chaos: blumfeld fault add ")); err != nil {
			t.Error(err)
		}
	})
}

// A consumer that needs minutes for a batch finishes one between two faults.
func TestChaosWaitsForProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, commits, faults, work := newSet(), 0, 0, 0
		s.StartChaos(1, new(strings.Builder))
		happens := func(kind fault.Kind) bool {
			q, _ := s.Begin(fault.Sender{Group: "g"})
			_, ok := q.Event(kind, map[string][]int32{"t": {0, 1}})
			return ok
		}
		for range 1000 {
			wait.Pass(3 * time.Second)
			if work++; happens(fault.Evict) || happens(fault.Rebalance) || work == 50 && happens(fault.Redeliver) {
				faults, work = faults+1, 0
			} else if work == 50 {
				commits, work = commits+1, 0
			}
		}
		if faults < 8 || commits < faults {
			t.Errorf("%d commits, %d faults", commits, faults)
		}
	})
}

// A command gives the next id of one broker to all.
func TestNoIDBlocksLaterRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rule, err := fault.Parse("lose-ack --all")
		if err != nil {
			t.Fatal(err)
		}
		for id, accepted := range map[int]bool{math.MaxInt32: true, highestID(time.Now()): true, math.MaxInt64: false, -1: false} {
			told, other := newSet(), newSet()
			if _, err := told.add(fault.Addition{Rule: rule, ID: id}); (err == nil) != accepted {
				t.Errorf("the id %d gets the error %v", id, err)
			}
			wait.Pass(time.Millisecond)
			next := told.list().NextID
			for _, s := range []*Set{told, other} {
				if got, err := s.add(fault.Addition{Rule: rule, ID: next}); err != nil || got.ID != next {
					t.Errorf("after the id %d, a rule with the id %d gets %d, error %v", id, next, got.ID, err)
				}
			}
		}
	})
}

// Concurrent commands can reach a broker in any order. Rejecting the lower ID would make its command add the rule again
// on brokers that may have applied it already.
func TestIDsOutOfOrder(t *testing.T) {
	rule, err := fault.Parse("evict --all")
	if err != nil {
		t.Fatal(err)
	}
	s := newSet()
	add := func(id int, want bool) {
		t.Helper()
		got, err := s.add(fault.Addition{Rule: rule, ID: id})
		accepted := err == nil && got.ID == id
		if accepted != want {
			t.Fatalf("ID %d: got ID %d and error %v, want accepted = %v", id, got.ID, err, want)
		}
	}
	add(2, true)
	add(1, true)
	add(1, false)
	if got := s.list().NextID; got != 3 {
		t.Errorf("the next ID is %d, want 3", got)
	}
	if got := s.active[0].id; got != 1 {
		t.Errorf("rule %d takes precedence, want rule 1", got)
	}
	for _, rules := range [][]fault.Status{s.list().Rules, s.Clear(0)} {
		if len(rules) != 2 || rules[0].ID != 1 || rules[1].ID != 2 {
			t.Errorf("got %+v, want rules 1 and 2 in that order", rules)
		}
	}
	for id := 3; id < 2*maxKept; id++ {
		s.Clear(0)
		add(1, false)
		add(id, true)
	}
}
