package operator

import (
	"math/rand/v2"
	"slices"
)

// pairPlan is the plan of a history with two clusters.
type pairPlan struct {
	Script
	random                *rand.Rand
	home, standby, second *plan
	paused                bool
	promoted              []string
}

// GeneratePair returns a history in which the clients move to a second cluster, and often back. With `tiered`, one or both have a tier.
func GeneratePair(seed uint64, tiered bool) Script {
	r := rand.New(rand.NewPCG(seed, 1))
	setup := func(tiered bool) Setup {
		s := Setup{Nodes: []int{1, 1, 2, 3, 3}[r.IntN(5)], Tiered: tiered}
		s.Static = s.Nodes >= staticVoters && r.IntN(4) == 0
		s.Secure = !s.Static && r.IntN(6) == 0
		return s
	}
	without := r.IntN(4)
	p := &pairPlan{Script: Script{Setup: setup(tiered && without != 0), Second: setup(tiered && without != 1)}, random: r}
	p.home, p.standby = newPlan(p.Setup, r), newPlan(p.Second, r)
	p.second = p.standby
	moves := 1 + r.IntN(2)
	for range moves {
		p.age(p.home)
		p.add(Step{Action: "mirror"})
		p.age(p.standby)
		p.standby.topics, p.paused, p.promoted = slices.Clone(p.home.topics), false, nil
		for range 6/moves + r.IntN(3) {
			if r.IntN(4) == 0 {
				p.add(Step{Action: []string{"policy", "retention", "retention"}[r.IntN(3)]})
			}
			if r.IntN(3) == 0 {
				p.steer()
			} else {
				p.befall([]*plan{p.home, p.standby}[r.IntN(2)])
			}
		}
		p.move()
		for range 1 + r.IntN(2) {
			p.befall(p.home)
		}
	}
	if p.Steps[len(p.Steps)-1].Action != "check" {
		p.add(p.check())
	}
	return p.Script
}

func (p *pairPlan) add(s Step) { p.Steps = append(p.Steps, s) }

func (p *pairPlan) check() Step {
	p.home.check()
	p.paused = false
	return p.standby.check()
}

// age lets the next commands meet records that only the bucket has.
func (p *pairPlan) age(side *plan) {
	if side.Tiered {
		p.add(Step{Action: "age", Second: side == p.second})
	}
}

// befall adds an action on one cluster. It makes a restore likely, because that can undo a step of the mirror.
func (p *pairPlan) befall(side *plan) {
	add := func(s Step) {
		s.Second = side == p.second
		p.add(s)
	}
	if !side.backup && p.random.IntN(3) == 0 {
		side.backup = true
		add(Step{Action: "backup", Nodes: side.members[:1]})
	}
	if side == p.standby {
		add(side.next("create", "delete"))
	} else {
		add(side.next())
	}
	if side.due || p.random.IntN(12) == 0 {
		p.add(p.check())
	}
}

// steer adds a command after which the mirror still has topics to copy.
func (p *pairPlan) steer() {
	topics := except(append([]string{compacted, "pairs"}, p.home.topics...), p.promoted...)
	switch choice := p.random.IntN(4); {
	case p.paused && choice > 0:
		p.paused = false
		p.add(Step{Action: "resume"})
	case choice == 1:
		p.paused = true
		p.add(Step{Action: "pause"})
	case choice == 2 && len(topics) > 0:
		topic := topics[p.random.IntN(len(topics))]
		p.promoted = append(p.promoted, topic)
		p.add(Step{Action: "promote-topic", Topic: topic})
		p.check()
	default:
		topics = append(topics, transacted, automatic, schemas)
		p.add(Step{Action: "resync", Topic: topics[p.random.IntN(len(topics))]})
	}
}

func (p *pairPlan) move() {
	p.standby.step = Step{Action: "promote"}
	switch p.random.IntN(3) {
	case 0:
		p.standby.step.Action = "force"
	case 1:
		p.standby.one(p.standby.up())
	}
	p.add(p.standby.step)
	p.check()
	p.standby.topics = slices.Clone(p.home.topics)
	p.home, p.standby = p.standby, p.home
}
