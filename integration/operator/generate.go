package operator

import (
	"math/rand/v2"
	"slices"
)

const (
	minActions = 12 // of a generated history, without its checks
	maxID      = 9
)

// plan is what the generator expects of the cluster. The real one can differ, because it may refuse a command.
type plan struct {
	Setup
	random *rand.Rand
	urn    []*action
	step   Step // gets the operands

	members, down, old, copied, faulty []int
	harmed                             int // the node whose disk was destroyed or cloned since the last check, or 0
	topics                             []string
	backup, storeDown                  bool
	due                                bool // the next step is a check
}

// Generate returns the history of a seed. Between two checks it destroys, clones or drains only one node, except in recover-quorum. While a node
// has the released version, it uses only everyday actions.
func Generate(seed uint64, tiered bool) Script {
	r := rand.New(rand.NewPCG(seed, 0))
	setup := drawSetup(r, seed, tiered)
	p, s := newPlan(setup, r), Script{Setup: setup}
	for left := minActions + r.IntN(3); left > 0; {
		s.Steps = append(s.Steps, p.next())
		if left--; p.due || left == 0 || r.IntN(7) == 0 {
			s.Steps = append(s.Steps, p.check())
		}
	}
	return s
}

func drawSetup(r *rand.Rand, seed uint64, tiered bool) Setup {
	setup := Setup{Nodes: []int{1, 2, 3, 3, 3, 4, 4, 5}[r.IntN(8)], Released: r.IntN(6) == 0, Tiered: tiered}
	if setup.Released {
		setup.Format = []int{4, 5, 0}[seed%3]
	}
	setup.Static = setup.Nodes >= staticVoters && r.IntN(3) == 0
	setup.Secure = !setup.Static && r.IntN(4) == 0
	return setup
}

func newPlan(setup Setup, r *rand.Rand) *plan {
	p := &plan{Setup: setup, random: r, topics: []string{"pairs"}}
	for id := range setup.Nodes {
		p.members = append(p.members, id+1)
	}
	if setup.Released {
		p.old = p.members
	}
	// Each history prefers some actions, so that these meet each other more often than an even choice lets them.
	for _, a := range actions() {
		if a.name() == "go-back" && !setup.Released || a.tiered && !setup.Tiered {
			continue
		}
		p.urn = append(p.urn, slices.Repeat([]*action{&a}, a.weight*[]int{1, 1, 4}[r.IntN(3)])...)
	}
	return p
}

// next draws a possible step.
func (p *plan) next(without ...string) Step {
	for {
		a := p.urn[p.random.IntN(len(p.urn))]
		p.step = Step{Action: a.name()}
		if (len(p.old) == 0 || a.released) && !slices.Contains(without, a.name()) && a.pick(p) {
			return p.step
		}
	}
}

func (p *plan) check() Step {
	p.down, p.faulty, p.harmed, p.due, p.storeDown = nil, nil, 0, false, false
	return Step{Action: "check"}
}

// The following methods return false if an action is not possible. Then they have changed only the step.

// one adds one of some nodes to the step. It prefers the first, whose past differs from that of the others.
func (p *plan) one(from []int) bool {
	if from = except(from, p.step.Nodes...); len(from) > 0 {
		p.step.Nodes = append(p.step.Nodes, from[p.random.IntN(len(from)+1)%len(from)])
	}
	return len(from) > 0
}

// some adds between one and `most` nodes to the step.
func (p *plan) some(from []int, most int) bool {
	ok := p.one(from)
	for range p.random.IntN(most) {
		p.one(from)
	}
	return ok
}

func (p *plan) all(nodes []int) bool {
	p.step.Nodes = append(p.step.Nodes, except(nodes, p.step.Nodes...)...)
	return true
}

// harm is like `one`, for an action that costs a disk. Between two checks it always takes the same node.
func (p *plan) harm(from []int) bool {
	if !p.one(from) || p.harmed != 0 && p.harmed != p.step.Nodes[0] {
		return false
	}
	p.harmed = p.step.Nodes[0]
	return true
}

func (p *plan) newcomer() bool {
	if len(p.members) >= 5 || p.Nodes == maxID || len(p.up()) == 0 {
		return false
	}
	p.Nodes++
	p.step.Nodes, p.members = append(p.step.Nodes, p.Nodes), append(slices.Clone(p.members), p.Nodes)
	return true
}

func (p *plan) topic(from ...string) bool {
	if len(from) == 0 || len(p.up()) == 0 {
		return false
	}
	p.step.Topic = from[p.random.IntN(len(from))]
	return true
}

// into adds the nodes of the step to a set.
func (p *plan) into(set *[]int) bool {
	*set = append(except(*set, p.step.Nodes...), p.step.Nodes...)
	return true
}

func (p *plan) outOf(sets ...*[]int) bool {
	for _, set := range sets {
		*set = except(*set, p.step.Nodes...)
	}
	return true
}

func (p *plan) leaves() bool { return p.outOf(&p.members, &p.down, &p.copied, &p.faulty) }

func (p *plan) up() []int { return except(p.members, p.down...) }

// brokers returns the members that no property makes controllers.
func (p *plan) brokers() []int {
	return filter(p.members, func(id int) bool { return !p.Static || id > staticVoters })
}

// controllers returns the members that may have the metadata.
func (p *plan) controllers() []int {
	return filter(p.members, func(id int) bool { return !p.Static || id <= staticVoters })
}

func set[T any](field *T, value T) bool {
	*field = value
	return true
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !keep(x) })
}

func except[T comparable](all []T, these ...T) []T {
	return filter(all, func(x T) bool { return !slices.Contains(these, x) })
}
