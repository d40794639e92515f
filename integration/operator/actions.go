package operator

import (
	"fmt"
	"strings"
	"time"
)

// action is something that an operator does, or that happens to one.
type action struct {
	usage    string
	weight   int
	released bool          // the generator also uses it while a node has the released version, whose faults are known
	tiered   bool          // only for a history with a tier
	lasts    time.Duration // the load runs at least this long before the next step
	// pick chooses the operands and notes the effect, or returns false.
	pick func(*plan) bool
	// do must bear any state, because people edit scripts. It returns an error if the cluster refuses, which breaks no law.
	do func(w *world, topic string, nodes []*node) error
	// both takes the place of pick and do in an action of mirrorActions.
	both func(*pair, Step) error
}

func (a action) name() string {
	name, _, _ := strings.Cut(a.usage, " ")
	return name
}

func actionOf(name string) (action, bool) {
	for _, a := range append(actions(), mirrorActions()...) {
		if a.name() == name {
			return a, true
		}
	}
	return action{}, false
}

func actions() []action {
	return []action{
		{usage: "check", do: func(w *world, _ string, _ []*node) error { w.check(); return nil }},
		// The timeouts of the cluster have time to strike.
		{usage: "wait", weight: 4, lasts: 20 * time.Second, do: func(*world, string, []*node) error { return nil },
			pick: func(p *plan) bool {
				return len(p.up()) > 0 && (len(p.faulty) > 0 || len(p.down) == 1 && len(p.members) > 3)
			}},
		{usage: "stop NODE...", weight: 5, released: true, do: each((*world).stop),
			pick: func(p *plan) bool { return p.one(p.up()) && p.into(&p.down) }},
		{usage: "kill NODE...", weight: 3, released: true, do: each((*world).kill),
			pick: func(p *plan) bool { return p.some(p.up(), 2) && p.into(&p.down) }},
		{usage: "start NODE...", weight: 10, released: true, do: together((*world).start),
			pick: func(p *plan) bool { return p.some(p.down, 3) && p.outOf(&p.down) }},
		{usage: "join NODE", weight: 2, released: true, do: together((*world).start), pick: (*plan).newcomer},
		{usage: "drain NODE", weight: 2, do: each((*world).drain),
			pick: func(p *plan) bool { return len(p.up()) > 1 && p.harm(p.brokers()) && p.leaves() }},
		{usage: "update NODE...", weight: 20, released: true, do: each((*world).update),
			pick: func(p *plan) bool { return p.some(p.old, 3) && p.outOf(&p.old, &p.down) }},
		// The node gets the released version again, which another node still has.
		{usage: "go-back NODE", weight: 10, released: true, do: each((*world).goBack),
			pick: func(p *plan) bool {
				return len(p.old) > 0 && p.one(except(p.members, p.old...)) && p.into(&p.old) && p.outOf(&p.down)
			}},
		{usage: "secure", weight: 1, do: together((*world).makeSecure),
			pick: func(p *plan) bool { return !p.Static && !p.Secure && set(&p.Secure, true) && set(&p.down, nil) }},

		{usage: "create TOPIC NODE...", weight: 3, released: true, do: (*world).create,
			pick: func(p *plan) bool {
				return p.topic(except([]string{"pairs", "red", "blue"}, p.topics...)...) && p.some(p.up(), 3) && set(&p.topics, append(p.topics, p.step.Topic))
			}},
		{usage: "delete TOPIC", weight: 1, released: true, do: (*world).delete,
			pick: func(p *plan) bool { return p.topic(p.topics...) && set(&p.topics, except(p.topics, p.step.Topic)) }},
		{usage: "move TOPIC NODE...", weight: 3, released: true, do: (*world).move,
			pick: func(p *plan) bool {
				return len(p.members) > 1 && p.topic(append([]string{compacted, transacted, offsets, schemas}, p.topics...)...) && p.some(p.up(), 3)
			}},

		{usage: "backup NODE", weight: 3, released: true, do: each((*world).backUp),
			pick: func(p *plan) bool { return p.one(p.controllers()) && set(&p.backup, true) }},
		// All nodes lose the metadata, and this one gets it back.
		{usage: "restore NODE", weight: 4, do: each((*world).restore),
			pick: func(p *plan) bool { return p.backup && p.one(except(p.controllers(), p.harmed)) && set(&p.due, true) }},
		{usage: "recover NODE", weight: 1, do: each(func(w *world, n *node) error { return w.rebuild(n, "recover") }),
			pick: func(p *plan) bool { return p.one(except(p.controllers(), p.harmed)) && set(&p.due, true) }},
		// These nodes lose their disks, and the best of the other controllers continues alone.
		{usage: "recover-quorum [NODE...]", weight: 2, do: together((*world).recoverQuorum),
			pick: func(p *plan) bool {
				return len(p.controllers()) > 2 && p.harmed == 0 && p.some(p.controllers(), 2) && set(&p.due, true)
			}},
		// A needless recover-quorum: the node is cut off, both halves take writes, and then it returns.
		{usage: "secede NODE", do: each((*world).secede)},

		{usage: "empty NODE", weight: 2, do: each(ifJoined((*world).empty)),
			pick: func(p *plan) bool { return len(p.members) > 1 && p.harm(p.members) && p.into(&p.down) }},
		// The node loses its disk, and starts without --join.
		{usage: "reinstall NODE", weight: 1, lasts: 3 * time.Second, do: each(ifJoined((*world).reinstall)),
			pick: func(p *plan) bool { return !p.Static && len(p.up()) > 2 && p.harm(p.members[:1]) && set(&p.due, true) }},
		// The machine never returns.
		{usage: "lose NODE", weight: 1, do: each(ifJoined((*world).lose)),
			pick: func(p *plan) bool { return len(p.controllers()) > 2 && p.harm(p.members) && p.leaves() }},
		{usage: "copy NODE", weight: 4, lasts: 3 * time.Second, released: true, do: each((*world).copyDisk),
			pick: func(p *plan) bool { return p.one(except(p.members, p.copied...)) && p.into(&p.copied) }},
		{usage: "put-back NODE", weight: 6, do: each((*world).putBack),
			pick: func(p *plan) bool { return p.harm(p.copied) && p.outOf(&p.copied, &p.down) }},
		// A bit flips in the node's logs of the topic, and a consumer meets it.
		{usage: "rot TOPIC NODE", weight: 4, do: (*world).rot,
			pick: func(p *plan) bool {
				return len(p.members) > 1 && len(p.down)+len(p.faulty)+p.harmed == 0 &&
					p.topic(append([]string{compacted, transacted, offsets, schemas}, p.topics...)...) && p.one(p.members) && set(&p.due, true)
			}},
		// A copy of the disk runs on another machine until the next check. A drill first gives it recover-quorum.
		{usage: "clone NODE", weight: 1, do: each(func(w *world, n *node) error { return w.clone(n, false) }),
			pick: func(p *plan) bool { return len(p.members) > 1 && p.harm(p.up()) }},
		{usage: "drill NODE", weight: 1, do: each(func(w *world, n *node) error { return w.clone(n, true) }),
			pick: func(p *plan) bool { return len(p.members) > 2 && p.harm(except(p.controllers(), p.down...)) }},

		{usage: "readdress NODE...", weight: 2, do: together((*world).readdress),
			pick: func(p *plan) bool {
				return (p.random.IntN(2) == 0 && p.all(p.members) || p.one(p.members)) && p.outOf(&p.down)
			}},
		// The second node is new, and joins at the address of the first one, which gets another.
		{usage: "reuse NODE NODE", weight: 3, do: together((*world).reuse),
			pick: func(p *plan) bool { return !p.Static && p.one(p.down) && p.newcomer() }},
		{usage: "hang NODE", weight: 2, do: each((*world).hang),
			pick: func(p *plan) bool { return p.one(except(p.up(), p.faulty...)) && p.into(&p.faulty) }},
		// The first node cannot connect to the others, or they cannot connect to it. Clients reach all.
		{usage: "cut-from NODE NODE...", weight: 1, pick: pickCut,
			do: func(w *world, _ string, nodes []*node) error { return w.cut(nodes[:1], nodes[1:]) }},
		{usage: "cut-to NODE NODE...", weight: 1, pick: pickCut,
			do: func(w *world, _ string, nodes []*node) error { return w.cut(nodes[1:], nodes[:1]) }},
		// Fault rules hit the load, and go on into the next step.
		{usage: "faults", weight: 2, lasts: 3 * time.Second, do: (*world).addFaults, pick: func(p *plan) bool { return len(p.up()) > 0 }},
		// The disk and the network of the node work again.
		{usage: "repair NODE", weight: 5, do: each(func(w *world, n *node) error { w.repair(n); return nil }),
			pick: func(p *plan) bool { return p.one(p.faulty) && p.outOf(&p.faulty) }},

		{usage: "store-fails", weight: 4, tiered: true, lasts: 3 * time.Second, do: func(w *world, _ string, _ []*node) error { return w.setStore(false) },
			pick: func(p *plan) bool { return !p.storeDown && set(&p.storeDown, true) }},
		// The store serves reads and lists, and refuses writes and deletions.
		{usage: "store-refuses", weight: 2, tiered: true, lasts: 3 * time.Second, do: func(w *world, _ string, _ []*node) error { return w.refuseChanges() },
			pick: func(p *plan) bool { return !p.storeDown && set(&p.storeDown, true) }},
		{usage: "store-returns", weight: 10, tiered: true, do: func(w *world, _ string, _ []*node) error { return w.setStore(true) },
			pick: func(p *plan) bool { return p.storeDown && set(&p.storeDown, false) }},
		// The node restarts with another store.
		{usage: "unmount NODE", weight: 4, tiered: true, lasts: 5 * time.Second, do: each((*world).unmount),
			pick: func(p *plan) bool {
				return len(p.members) > 1 && len(p.down)+len(p.faulty)+len(p.old)+p.harmed == 0 && !p.storeDown && p.one(p.members) && set(&p.due, true)
			}},
		// Records have the time to leave the disks.
		{usage: "age", weight: 4, tiered: true, lasts: 5 * time.Second, do: func(*world, string, []*node) error { return nil },
			pick: func(p *plan) bool { return len(p.up()) > 0 && !p.storeDown }},
		// Another machine with this id comes back from the bucket, and runs until the next check.
		{usage: "bucket-drill NODE", weight: 2, tiered: true, do: each((*world).drillFromBucket),
			pick: func(p *plan) bool { return !p.storeDown && p.one(p.members) }},
		// All nodes stop cleanly, at the same time, and start again.
		{usage: "stop-uploaded", weight: 2, tiered: true, do: func(w *world, _ string, _ []*node) error { return w.stopUploaded() },
			pick: func(p *plan) bool {
				return len(p.down)+len(p.faulty)+len(p.old)+p.harmed == 0 && !p.storeDown && !p.due
			}},
		// All nodes lose their disks, and this one takes the bucket over.
		{usage: "lose-all NODE", weight: 2, tiered: true, do: each((*world).loseAll),
			pick: func(p *plan) bool { return p.one(p.controllers()) && set(&p.due, true) }},
	}
}

func pickCut(p *plan) bool {
	return len(p.members) > 1 && p.one(p.up()) && p.into(&p.faulty) && (p.random.IntN(2) == 0 && p.all(p.members) || p.one(p.members))
}

func each(do func(*world, *node) error) func(*world, string, []*node) error {
	return func(w *world, _ string, nodes []*node) (last error) {
		for _, n := range nodes {
			if err := do(w, n); err != nil {
				last = fmt.Errorf("%v: %w", n, err)
			}
		}
		return last
	}
}

func together(do func(*world, ...*node) error) func(*world, string, []*node) error {
	return func(w *world, _ string, nodes []*node) error { return do(w, nodes...) }
}
