package groups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"blumfeld/broker/internal/mirrors"
	"blumfeld/internal/mirror"
	"blumfeld/internal/sorts"
)

// view has the offsets of the chosen groups in the topics of a job, at both ends.
type view struct {
	*mirrors.Job
	source, here map[key]position
	own          map[key]bool      // the group has read the partition here
	copied       map[string]bool   // groups with offsets from an earlier poll
	listed       []string          // by the source, sorted
	skipped      map[string]string // reasons by group
}

func newView(j *mirrors.Job) *view {
	return &view{
		Job: j, source: make(map[key]position), here: make(map[key]position), own: make(map[key]bool),
		copied: make(map[string]bool), skipped: make(map[string]string),
	}
}

func (v *view) report() []mirror.Group {
	groups := make(map[string]mirror.Group)
	for name, why := range v.skipped {
		groups[name] = mirror.Group{Name: name, Skipped: why}
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(v.source)), maps.Keys(v.here))
	sorts.By(keys, func(a, b key) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, k := range slices.Compact(keys) {
		g, o := groups[k.group], mirror.GroupOffset{Topic: k.Topic, Partition: k.Partition, Source: offsetIn(v.source, k), Here: offsetIn(v.here, k)}
		if v.own[k] && o.Source < 0 && v.Source != nil {
			continue // a reader of the copy, which the source does not know
		}
		if g.Name, g.Offsets = k.group, append(g.Offsets, o); v.own[k] && g.Skipped == "" {
			g.Skipped = fmt.Sprintf("it has read %s here, so it keeps its own offsets there. If it went back to the source, it repeats records here: "+
				"run `blumfeld group delete-offsets` before the promotion, or `blumfeld group reset` after it", k.Topic)
		}
		groups[k.group] = g
	}
	return sorts.Collect(maps.Values(groups), func(a, b mirror.Group) int { return cmp.Compare(a.Name, b.Name) })
}

func offsetIn(positions map[key]position, k key) int64 {
	if p, ok := positions[k]; ok {
		return p.offset
	}
	return -1
}
