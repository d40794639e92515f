package operator

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// addFaults adds rules that end by themselves, because a node that hangs or is cut off could not be told to clear them.
func (w *world) addFaults(string, []*node) error {
	for _, rule := range []string{
		"lose-ack --every 5 --for 5s", "in-doubt --every 7 --for 5s", "error=NOT_ENOUGH_REPLICAS --every 11 --for 5s",
		"lose-ack --on commit --every 3 --for 5s", "lose-ack --on end-txn --every 3 --for 5s", "abort --count 1 --for 5s", "fence --count 1 --for 5s",
		"outage --for 2s",
	} {
		if err := w.ask(strings.Fields("fault add --all " + rule)...); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) hang(n *node) (err error) {
	if n.thaw != nil || !n.running() {
		return errors.New("it does not run, or hangs already")
	}
	n.thaw, err = w.site.Freeze(n.disk)
	w.must(err)
	return err
}

func (w *world) thaw(n *node) {
	if n.thaw != nil {
		w.must(n.thaw())
		n.thaw = nil
	}
}

// cut keeps some nodes from connecting to others.
func (w *world) cut(from, to []*node) error {
	for _, a := range from {
		for _, b := range to {
			if link := [2]int{a.host, b.host}; !slices.Contains(w.cuts, link) {
				w.must(errors.Join(w.site.Block(a.host, b.host, brokerPort), w.site.Block(a.host, b.host, controllerPort)))
				w.cuts = append(w.cuts, link)
			}
		}
	}
	return nil
}

// repair mends the disks and the networks of some nodes, and reports whether one was broken.
func (w *world) repair(nodes ...*node) (broken bool) {
	for _, n := range nodes {
		links := filter(w.cuts, func(link [2]int) bool { return link[0] == n.host || link[1] == n.host })
		if n.thaw != nil || len(links) > 0 {
			w.logf("%v is repaired", n)
			broken = true
		}
		w.thaw(n)
		for _, link := range links {
			w.must(errors.Join(w.site.Unblock(link[0], link[1], brokerPort), w.site.Unblock(link[0], link[1], controllerPort)))
		}
		w.cuts = except(w.cuts, links...)
		if len(links) > 0 && slices.ContainsFunc(w.members(), func(m *node) bool { return m.replaced }) {
			w.contactBy = time.Now().Add(thinkTime)
		}
	}
	return broken
}
