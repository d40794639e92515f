package offsets

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/manager"
)

// view has the offsets of the chosen groups in the topics of a job, at both ends.
type view struct {
	*manager.Job
	source, here map[key]position
	own          map[key]bool // the group has read the partition here
	copied       map[key]bool // by an earlier poll

	listed, unchosen []string                // by the source, sorted
	answered         map[id]int32            // the source's coordinators that have answered without an error
	none             map[key]bool            // those of `copied` of which the source says that it has no offset
	missing          map[id]bool             // the source says that the group does not exist
	refused          map[id]bool             // the source does not tell its offsets
	unlisted         []mirror.Note           // why the source can have further groups
	skipped          map[id]string           // why a group is not copied
	queues           map[string]mirror.Queue // of the source's share groups
	room             int                     // bytes
}

func newView(j *manager.Job) *view {
	return &view{
		Job: j, source: make(map[key]position), here: make(map[key]position), own: make(map[key]bool), copied: make(map[key]bool),
		answered: make(map[id]int32), none: make(map[key]bool), missing: make(map[id]bool), refused: make(map[id]bool), skipped: make(map[id]string), room: maxBytes,
		queues: make(map[string]mirror.Queue),
	}
}

// follows reports whether the source's offsets of a partition mean the records of its copy.
func (v *view) follows(k key) bool {
	state := copyOf(v.Image, k.Place)
	at, known := v.Progress[k.Place]
	return state.Foreign() && state.Stop == "" && known && at.Reached >= 0
}

// change returns the entry that sets an offset, as far as the copy has come.
func (v *view) change(k key, to position) entry {
	if to = to.within(v.Progress[k.Place]); k.share {
		to.epoch = -1
	}
	return newEntry(k, to, copyOf(v.Image, k.Place).Began)
}

func (v *view) report() []mirror.Group {
	groups := make(map[id]mirror.Group)
	for g, why := range v.skipped {
		groups[g] = mirror.Group{Name: g.group, Share: g.share, Skipped: why}
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(v.source)), maps.Keys(v.here))
	slices.SortFunc(keys, func(a, b key) int {
		return cmp.Or(a.compare(b.id), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, k := range slices.Compact(keys) {
		g, o := groups[k.id], mirror.GroupOffset{Topic: k.Topic, Partition: k.Partition, Source: offsetIn(v.source, k), Here: offsetIn(v.here, k)}
		if v.own[k] && o.Source < 0 && v.Source != nil {
			continue // a reader of the copy, which the source does not know
		}
		if g.Name, g.Share, g.Offsets = k.group, k.share, append(g.Offsets, o); v.own[k] && g.Skipped == "" {
			g.Skipped = fmt.Sprintf("the group consumed %s on this cluster, so its local offsets for that topic are kept. If it has since moved back to the source, it will reprocess records after migrating: "+
				"run `blumfeld group delete-offsets` before the promotion, or `blumfeld group reset` after it", k.Topic)
		}
		if k.share {
			g.Queue = v.queues[k.group]
		}
		groups[k.id] = g
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b mirror.Group) int { return idOf(a).compare(idOf(b)) })
}

// account tells which of the source's groups are not copied. Its notes have no names of groups, which not everybody may see.
func (v *view) account(e *mirror.Extras) {
	e.LeftOut, e.Unknowns = nil, slices.Clone(v.unlisted)
	const reason = "excluded by --group or --exclude-group"
	if v.excludesAll() {
		e.LeftOut = []mirror.LeftOut{{Kind: "groups", Reason: "all groups are " + reason}}
	} else if len(v.unchosen) > 0 {
		e.LeftOut = []mirror.LeftOut{mirror.LeftOut{Kind: "groups", Groups: v.unchosen, Reason: reason}.Short()}
	}
	if len(v.refused) > 0 {
		e.Unknowns = append(e.Unknowns, mirror.Note{
			Kind: "groups_refused", Text: fmt.Sprintf("the source did not return offsets for %d of its groups", len(v.refused)),
			Remedy: "Grant the mirror's user Describe on these groups, or exclude them with --group or --exclude-group.",
		})
	}
}

func offsetIn(positions map[key]position, k key) int64 {
	if p, ok := positions[k]; ok {
		return p.offset
	}
	return -1
}
