package operator

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"blumfeld/integration/txncheck"
)

// This file has what an operator does for a mirror during a check. Each remedy needs a cause in the history.

// mirrorState is an entry of mirror list --json.
type mirrorState struct {
	Spec struct {
		Name             string
		Paused, Restored bool
	}
	Topics             []struct{ Name, State string }
	Problems, Warnings []struct{ Kind, Topic, Text string }
}

func (w *world) mirrors() ([]mirrorState, error) {
	var list struct{ Mirrors []mirrorState }
	out, err := w.query("mirror", "list", "--json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	w.logf("mirrors: %v %v", list.Mirrors, err)
	return list.Mirrors, err
}

func (p *pair) state() (_ mirrorState, exists bool, _ error) {
	all, err := p.standby.mirrors()
	for _, m := range all {
		if m.Spec.Name == p.name {
			return m, true, nil
		}
	}
	return mirrorState{}, false, err
}

// repeatLost repeats the promotions that older metadata has forgotten, and deletes the mirrors that have done their work. p can be nil.
func (p *pair) repeatLost(w *world) error {
	if p == nil || !w.wentBack {
		return nil
	}
	all, err := w.mirrors()
	for _, m := range all {
		former := w != p.standby || m.Spec.Name != p.name
		var topics []string
		for _, t := range m.Topics {
			if t.State != "promoted" && (former || w.load.owns(t.Name)) {
				topics = append(topics, t.Name)
			}
		}
		if len(topics) > 0 {
			w.Advice = append(w.Advice, "mirror: promote again")
			err = errors.Join(err, w.ask(append([]string{"mirror", "promote", "--force", "--yes", m.Spec.Name}, topics...)...))
		}
		if former {
			err = errors.Join(err, w.ask("mirror", "delete", m.Spec.Name, "--yes"))
		}
	}
	return err
}

// tend takes the next remedy for the mirror of two clusters that are well. If none is needed, it returns the logs of both.
func (p *pair) tend() (source, copies logs, err error) {
	w := p.standby
	remedy := func(what string, caused bool, err error) (logs, logs, error) {
		if w.Advice = append(w.Advice, "mirror: "+what); !caused {
			w.fail(fmt.Errorf("law (f): without a cause, the mirror needs this remedy: %s", what))
		}
		return nil, nil, errors.Join(errors.New("the mirror needs a remedy: "+what), err)
	}
	m, exists, err := p.state()
	if err == nil && w.wentBack {
		err = w.leaveGroup()
	}
	lost, from := w.wentBack || p.home.wentBack, p.from()
	unreachable := slices.ContainsFunc(m.Problems, func(n struct{ Kind, Topic, Text string }) bool { return n.Kind == "source" })
	switch {
	case err != nil:
		return nil, nil, err
	case !exists:
		return remedy("create again", w.wentBack, p.create())
	case !slices.Equal(from, p.source) || m.Spec.Restored || lost && unreachable:
		if err := w.ask(append([]string{"mirror", "alter", p.name}, from...)...); err != nil {
			return nil, nil, err
		}
		p.source = from
	}
	if m.Spec.Paused {
		return remedy("resume", p.paused || w.wentBack, w.ask("mirror", "resume", p.name))
	}
	if source, err = p.home.readLogs(longRound); err == nil {
		copies, err = w.readLogs(longRound)
	}
	if p.paused = false; err != nil {
		return nil, nil, err
	}
	for tp := range copies {
		if is := func(topic string) bool { return topic == tp.Topic }; !source.has(is) && tp.Topic != schemas {
			if err := p.settleStrays(copies, is); err != nil { // the copy has outlived the source's topic
				return nil, nil, err
			}
			w.load.forget(is)
			return remedy("delete a copy", true, w.ask("topic", "delete", tp.Topic, "--yes"))
		}
	}
	for _, t := range m.Topics {
		if t.State == "stopped" && p.home.load.owns(t.Name) {
			if len(w.status().mirrors) == 0 {
				return nil, nil, fmt.Errorf("the copy of %s has stopped, and the status of the cluster does not say so", t.Name)
			}
			p.glance()
			return remedy("resync after a stop", lost || len(p.home.load.deleted) > 0 || t.Name == expiring, p.resync(t.Name))
		}
	}
	if tp := (txncheck.TP{Topic: expiring}); source[tp] != nil && copies[tp] != nil && copies[tp].start > source[tp].start {
		if source, err = p.home.readLogs(longRound); err != nil { // its start can have moved since
			return nil, nil, err
		}
		if source[tp] != nil && copies[tp].start > source[tp].start { // another replica can have kept expired records
			return remedy("resync for the oldest records", lost || len(p.home.nodes) > 1, p.resync(expiring))
		}
	}
	for _, n := range slices.Concat(m.Problems, m.Warnings) {
		if (n.Kind == "exists" || n.Kind == "deleted") && p.home.load.owns(n.Topic) &&
			!slices.ContainsFunc(m.Topics, func(t struct{ Name, State string }) bool { return t.Name == n.Topic }) {
			return remedy("resync a topic that is not copied", true, p.resync(n.Topic))
		}
	}
	return source, copies, nil
}
