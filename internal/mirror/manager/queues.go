package manager

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"blumfeld/broker/config"
	"blumfeld/internal/mirror"
)

// queueWarnings tells what a promotion changes for the source's queues: a mirror copies neither their settings nor the
// results of the records after their start offsets. It returns a note for each included topic of a group.
func (j *Job) queueWarnings(groups []mirror.Group, includes func(topic string) bool) (all notes) {
	for _, g := range groups {
		warnings := compareQueues(g, j.Image.GroupConfigs(g.Name))
		for i, o := range g.Offsets {
			repeated := i > 0 && g.Offsets[i-1].Topic == o.Topic
			if repeated || !includes(o.Topic) {
				continue
			}
			for _, n := range warnings {
				n.Topic, n.Group = o.Topic, g.Name
				all = append(all, n)
			}
		}
	}
	return all
}

// checkQueues stops a promotion that would end or change a group's queue settings, unless the user has accepted that.
// It uses the settings that the steps have just read.
func (p *promotion) checkQueues() {
	warnings := p.queueWarnings(merge(p.extras).Groups, p.includes)
	differ := slices.ContainsFunc(warnings, func(n mirror.Note) bool { return n.Kind == mirror.KindQueueSettings })
	if differ && !p.acceptQueues {
		p.waiting, p.stuck = warnings, true
	}
}

func anyTopic(string) bool { return true }

// compareQueues returns the warnings about a group that has the configuration `here` on this cluster.
func compareQueues(g mirror.Group, here map[string]string) (all notes) {
	if g.Queue.Unknown {
		all.add("queue_unknown", "",
			"Grant the mirror's user DescribeConfigs on the group.",
			"cannot read the configuration of share group %.100q, so any retry backoff, key order or delay "+
				"that it has on the source may be missing on this cluster", g.Name)
		return all
	}
	rules := config.QueueRules(g.Queue.Settings)
	if !rules.Enabled() {
		return nil
	}
	if rules != config.QueueRules(here) {
		var settings []string
		for _, key := range slices.Sorted(maps.Keys(g.Queue.Settings)) {
			settings = append(settings, fmt.Sprintf("%s=%q", key, g.Queue.Settings[key]))
		}
		all.add(mirror.KindQueueSettings, "",
			"Before its consumers move, apply the same settings with `blumfeld cluster config set --group`.",
			"share group %.100q has other queue settings on this cluster, so its retry backoff, key order and delay "+
				"will end or change; the source has %s", g.Name, strings.Join(settings, ", "))
	}
	if g.Skipped != "" { // its start offsets are not copied
		return all
	}
	all.add("queue_repeats", "", "To avoid this, let the group finish its records on the source first.",
		"share group %.100q resumes at its oldest unfinished record, so the records that it has finished "+
			"behind a stuck or waiting one are delivered again", g.Name)
	return all
}
