package search

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
)

// graph has the states by their numbers, in the order of their discovery. Only the newest ones are in memory.
type graph struct {
	scope   *scope
	origins []origin
	healed  []bool
	free    [][2]int32 // the steps that happen by themselves: from, to
}

type origin struct{ state, step int32 }

// search visits all states of a scope, breadth first, until one breaks a law.
func search(s *scope) (states int, _ *finding) {
	g, k := graph{scope: s, origins: []origin{{}}}, keys{seed: maphash.MakeSeed()}
	first, _ := s.begin()
	queue := []*world{first}
	g.healed = []bool{first.healed()}
	numbers := map[uint64]int32{k.of(queue[0]): 0}
	var found *finding
	for from := int32(0); len(queue) > 0 && found == nil; from++ {
		w, via := queue[0], origin{from, -1}
		queue[0], queue = nil, queue[1:]
		stepper{w, func(_ step, next *world) {
			via.step++
			key := k.of(next)
			to, seen := numbers[key]
			if !seen {
				next.check()
				to = int32(len(g.origins))
				numbers[key], queue = to, append(queue, next)
				g.origins, g.healed = append(g.origins, via), append(g.healed, next.healed())
			}
			if to != from && next.left == w.left && next.meta.format == w.meta.format {
				g.free = append(g.free, [2]int32{from, to})
			}
			if next.finding != nil && found == nil {
				found = next.finding
				found.history = g.history(via)
			}
		}}.all()
	}
	if found == nil {
		found = g.stuck()
	}
	return len(g.origins), found
}

// begin returns the state after the steps with which all histories begin.
func (s *scope) begin() (w *world, lines []string) {
	w = newWorld(s)
	for want := range strings.SplitSeq(s.after, "; ") {
		before := w
		stepper{w, func(s step, next *world) {
			if s.String() == want && w == before {
				w, lines = next, append(lines, s.leadingTo(next))
			}
		}}.all()
		if w == before && want != "" {
			panic("impossible step: " + want)
		}
	}
	return w, lines
}

// stuck tests the law `heals`.
func (g *graph) stuck() *finding {
	for more := true; more; {
		more = false
		for _, e := range slices.Backward(g.free) {
			if g.healed[e[1]] && !g.healed[e[0]] {
				g.healed[e[0]], more = true, true
			}
		}
	}
	if i := slices.Index(g.healed, false); i >= 0 {
		return &finding{heals, "from here on the replicas never get in sync", g.history(g.origins[i])}
	}
	return nil
}

// history repeats the steps up to one, and describes each with its result.
func (g *graph) history(last origin) []string {
	path := []int32{last.step}
	for last.state > 0 {
		last = g.origins[last.state]
		path = append(path, last.step)
	}
	w, lines := g.scope.begin()
	for _, skip := range slices.Backward(path) {
		stepper{w, func(s step, next *world) {
			if skip--; skip == -1 {
				w, lines = next, append(lines, s.leadingTo(next))
			}
		}}.all()
	}
	return lines
}

func (f *finding) String() string {
	return fmt.Sprintf("the law %q is broken after %d steps: %s\n%s", f.law, len(f.history), f.what, strings.Join(f.history, "\n"))
}

func (s step) leadingTo(w *world) string { return fmt.Sprintf("%-26v %v", s, w) }

func (s step) String() string {
	if s.node == cluster {
		return s.what
	}
	return fmt.Sprint(s.node, " ", s.what)
}

func (r record) String() string {
	if r.value == 0 {
		return "_"
	}
	return fmt.Sprintf("%c%d", 'a'+r.value-1, r.epoch)
}

func (w *world) String() string {
	text := fmt.Sprintf("leader %d/%d ISR %v", w.meta.Leader, w.meta.LeaderEpoch, w.meta.ISR)
	for _, n := range w.nodes[:w.replicas] {
		text += fmt.Sprintf(" | %v from %d ", n.records[:n.end], n.start)
		if n.up() {
			text += fmt.Sprintf("hw %d {%v}", n.highWatermark, n.terms.Lineage)
		} else {
			text += fmt.Sprintf("down, flushed %d %v", n.saved.flushed, n.saved.terms)
		}
	}
	return text
}
