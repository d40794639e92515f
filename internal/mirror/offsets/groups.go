// Package offsets implements the mirroring of committed offsets and share group start offsets. It does not contain the
// check for whether a local client owns an offset: the coordinator makes that check atomically with the write.
package offsets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/manager"
)

// Step returns the step.
func (c *Coordinators) Step() manager.Step {
	return manager.Step{
		Name: "groups", Plan: plan, AfterSeal: c.prove,
		Poll: func(ctx context.Context, j *manager.Job, e *mirror.Extras) error { return c.copy(ctx, j, e, false) },
		BeforeSeal: func(ctx context.Context, j *manager.Job, e *mirror.Extras) error {
			err := c.copy(ctx, j, e, true)
			if err != nil && j.Force {
				e.Warnings = append(e.Warnings, mirror.Note{Kind: "groups_unknown", Text: err.Error(), Remedy: "Reset any group whose offset is past the end of a partition."})
				return nil
			}
			return err
		},
	}
}

// id names a group. The two clusters can use a name for different kinds.
type id struct {
	group string
	share bool
}

func idOf(g mirror.Group) id { return id{g.Name, g.Share} }

func (a id) compare(b id) int {
	if a.group != b.group || a.share == b.share {
		return cmp.Compare(a.group, b.group)
	} else if a.share {
		return 1
	}
	return -1
}

// key names a committed offset.
type key struct {
	id
	manager.Place
}

func keyOf(g mirror.Group, o mirror.GroupOffset) key {
	return key{idOf(g), manager.Place{Topic: o.Topic, Partition: o.Partition}}
}

// position is a committed offset.
type position struct {
	offset   int64
	epoch    int32
	metadata string
}

// within returns the position in a copy that has come this far. Beyond its end a consumer would be reset after a forced promotion. With a
// higher epoch than the log's it would wait for a newer leader, or skip records.
func (p position) within(at mirror.Progress) position {
	if p.offset > at.End {
		p.offset, p.epoch = at.End, at.EndEpoch
	}
	p.epoch = max(min(p.epoch, at.EndEpoch), -1)
	return p
}

func chosen(spec mirror.Spec, name string) bool {
	return (len(spec.Groups) == 0 || matches(spec.Groups, name)) && !matches(spec.ExcludeGroups, name)
}

// matches is Patterns.Match for names that can have slashes and brackets.
func matches(patterns mirror.Patterns, name string) bool {
	flat := func(s string) string { return strings.ReplaceAll(s, "/", "\x00") }
	return slices.ContainsFunc(patterns, func(p string) bool { return p == name || mirror.Patterns{flat(p)}.Match(flat(name)) })
}

func copyOf(image *metadata.Image, at manager.Place) *metadata.Copy {
	if t, ok := image.Topic(at.Topic); ok && 0 <= at.Partition && int(at.Partition) < len(t.Partitions) {
		return t.Partitions[at.Partition].Copy
	}
	return nil
}

func plan(ctx context.Context, j *manager.Job, p *mirror.Plan) error {
	v := newView(j)
	if err := v.readSource(ctx, false); err != nil {
		return err
	}
	const remedy = "If the source has groups to copy, grant the mirror's user Describe on them."
	var e mirror.Extras
	v.account(&e)
	p.LeftOut, p.Unknowns = append(p.LeftOut, e.LeftOut...), append(p.Unknowns, e.Unknowns...)
	if len(j.Spec.Groups)+len(j.Spec.ExcludeGroups)+len(v.listed)+len(v.unlisted) == 0 {
		p.Warnings = append(p.Warnings, mirror.Note{Kind: "no_groups", Text: "no groups found on the source", Remedy: remedy})
	}
	for _, pattern := range j.Spec.Groups {
		if _, told := v.answered[id{group: pattern}]; !told && !slices.ContainsFunc(v.listed, func(name string) bool { return matches(mirror.Patterns{pattern}, name) }) {
			p.Warnings = append(p.Warnings, mirror.Note{Kind: "no_groups", Text: fmt.Sprintf("no source group matches %q", pattern), Remedy: remedy})
		}
	}
	p.Groups = v.report()
	return nil
}

// copy copies all that it can, even if it returns an error.
func (c *Coordinators) copy(ctx context.Context, j *manager.Job, e *mirror.Extras, final bool) error {
	if len(j.Topics) == 0 {
		return nil
	}
	v := newView(j)
	unread := c.read(ctx, v)
	failed := unread
	var gone []key
	if j.Source != nil {
		sourceErr := v.readSource(ctx, final)
		failed = cmp.Or(failed, sourceErr)
		var err error
		gone, err = v.deleted(ctx)
		failed = cmp.Or(failed, err)
		v.account(e)
	}
	changes := v.changes(gone, final, unread == nil)
	done, err := c.write(ctx, changes, final)
	if err == nil && len(done) < len(changes) {
		const text = "a group coordinator on this cluster runs an older version that does not copy offset deletions or share groups"
		if e.Unknowns = append(e.Unknowns, mirror.Note{Kind: "groups_unknown", Text: text, Remedy: "Finish the upgrade."}); final {
			err = errors.New(text)
		}
	}
	for _, d := range done {
		switch k := d.key(); {
		case d.Outcome == group.Copied && d.Delete:
			delete(v.here, k)
		case d.Outcome == group.Copied:
			v.here[k] = d.position()
		case d.Outcome == group.ReadHere:
			v.own[k] = true
		case final && err == nil:
			err = fmt.Errorf("the coordinator of group %.100q has not accepted the copied offsets yet", k.group)
		}
	}
	e.Groups = v.report()
	return cmp.Or(failed, err)
}

// changes returns what makes the offsets here like the source's. `complete` says that v.here has all.
func (v *view) changes(gone []key, final, complete bool) (all []entry) {
	deleted := make(map[key]bool, len(gone))
	for _, k := range gone {
		e := v.change(k, position{offset: -1})
		e.Delete, deleted[k] = true, true
		all = append(all, e)
	}
	lowered := make(map[key]bool)
	for k, ours := range v.here {
		at, known := v.Progress[k.Place]
		ownBeyondEnd := v.own[k] && ours.offset > at.End // the source's offset would not replace it
		replaced := deleted[k] || (offsetIn(v.source, k) >= 0 && !ownBeyondEnd)
		if !final || replaced || !known || !copyOf(v.Image, k.Place).Foreign() {
			continue
		}
		e := v.change(k, ours)
		// An offset of records that were lost or set aside must not skip those that come after the promotion.
		e.AtEnd = ours.offset > at.End
		lowered[k] = e.AtEnd
		needsFlush := v.copied[k] && !k.share // the start of a share group is flushed when it is copied
		if e.AtEnd || needsFlush {
			all = append(all, e)
		}
	}
	for k, theirs := range v.source {
		if lowered[k] {
			continue
		}
		ours, has := v.here[k]
		if !v.follows(k) || theirs.offset < 0 && (has || !complete) { // -1 can also mean that the source cannot read a share group's state
			continue
		}
		if e := v.change(k, theirs); final || !v.own[k] && (!has || ours != e.position()) {
			all = append(all, e)
		}
	}
	return all
}

// prove reads both ends again.
func (c *Coordinators) prove(ctx context.Context, j *manager.Job, e *mirror.Extras) error {
	v := newView(j)
	if err := c.read(ctx, v); err != nil && !j.Force {
		return err
	} else if err != nil {
		e.Warnings = append(e.Warnings, mirror.Note{Kind: "groups_unknown", Text: err.Error()})
	}
	copied := make(map[key]int64)
	for _, g := range e.Groups {
		if g.Skipped != "" {
			v.skipped[idOf(g)] = g.Skipped
		}
		if g.Share {
			v.queues[g.Name] = g.Queue
		}
		for _, o := range g.Offsets {
			k := keyOf(g, o)
			copied[k], v.source[k] = o.Source, position{offset: o.Source}
		}
	}
	if j.Source != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // it may be gone by now
		defer cancel()
		if v.readSource(ctx, false); len(e.LeftOut)+len(e.Unknowns) == 0 { // a repetition has not copied
			v.account(e)
		}
	}
	e.Groups = v.report()
	for _, g := range e.Groups {
		warn := func(kind, text, remedy string, applies func(mirror.GroupOffset) bool) {
			if g.Skipped == "" && slices.ContainsFunc(g.Offsets, applies) {
				e.Warnings = append(e.Warnings, mirror.Note{Kind: kind, Text: fmt.Sprintf("group %.100q %s", g.Name, text), Remedy: remedy})
			}
		}
		warn("group_ahead", "is further ahead on the source and may reprocess some records on this cluster", "Migrate its consumers to this cluster.",
			func(o mirror.GroupOffset) bool { return o.Here < o.Source && o.Source != copied[keyOf(g, o)] })
		warn("share_start", "has no start offset for some partitions, so share.auto.offset.reset applies to them",
			"Group configurations are not mirrored: set share.auto.offset.reset, or run `blumfeld group reset`.", func(o mirror.GroupOffset) bool { return g.Share && o.Here < 0 })
	}
	return nil
}
