// Package groups owns the step of a mirror that copies committed offsets. It must not know when an offset belongs to clients of this cluster:
// the coordinator decides that, together with the write.
package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"blumfeld/broker/internal/mirrors"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
)

// Step returns the step.
func (c *Coordinators) Step() mirrors.Step {
	return mirrors.Step{
		Name: "groups", Plan: plan, AfterSeal: c.prove,
		Poll: func(ctx context.Context, j *mirrors.Job, e *mirror.Extras) error { return c.copy(ctx, j, e, false) },
		BeforeSeal: func(ctx context.Context, j *mirrors.Job, e *mirror.Extras) error {
			err := c.copy(ctx, j, e, true)
			if err != nil && j.Force {
				e.Warnings = append(e.Warnings, mirror.Note{Kind: "groups_unknown", Text: err.Error(), Remedy: "Reset each group that is beyond the end of a partition."})
				return nil
			}
			return err
		},
	}
}

// key names a committed offset.
type key struct {
	group string
	mirrors.Place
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

func copyOf(image *metadata.Image, at mirrors.Place) *metadata.Copy {
	if t, ok := image.Topic(at.Topic); ok && 0 <= at.Partition && int(at.Partition) < len(t.Partitions) {
		return t.Partitions[at.Partition].Copy
	}
	return nil
}

func plan(ctx context.Context, j *mirrors.Job, p *mirror.Plan) error {
	v := newView(j)
	if err := v.readSource(ctx, false); err != nil {
		return err
	}
	const remedy = "If it has groups to copy, give the mirror's user the right Describe on them."
	if len(j.Spec.Groups)+len(j.Spec.ExcludeGroups)+len(v.listed) == 0 {
		p.Warnings = append(p.Warnings, mirror.Note{Kind: "no_groups", Text: "the source shows no groups", Remedy: remedy})
	}
	for _, pattern := range j.Spec.Groups {
		if !slices.ContainsFunc(v.listed, func(name string) bool { return matches(mirror.Patterns{pattern}, name) }) {
			p.Warnings = append(p.Warnings, mirror.Note{Kind: "no_groups", Text: fmt.Sprintf("the source shows no group %q", pattern), Remedy: remedy})
		}
	}
	p.Groups = v.report()
	return nil
}

// copy copies all that it can, even if it returns an error.
func (c *Coordinators) copy(ctx context.Context, j *mirrors.Job, e *mirror.Extras, final bool) error {
	if len(j.Topics) == 0 {
		return nil
	}
	v := newView(j)
	failed := c.read(ctx, v)
	if j.Source != nil {
		failed = cmp.Or(failed, v.readSource(ctx, final))
	}
	var changes []entry
	for k, ours := range v.here {
		// An offset of a log that was set aside must not skip the records that come after the promotion.
		_, replaced := v.source[k]
		state := copyOf(j.Image, k.Place)
		if at, known := j.Progress[k.Place]; final && !replaced && known && state.Foreign() && ours.offset > at.End {
			changes = append(changes, newEntry(k, ours.within(at), state.Began))
		}
	}
	for k, theirs := range v.source {
		state := copyOf(j.Image, k.Place)
		at, known := j.Progress[k.Place]
		if !state.Foreign() || state.Stop != "" || !known || at.Reached < 0 {
			continue // the source's offsets can be those of other records
		}
		if ours, has := v.here[k]; final || !v.own[k] && (!has || ours != theirs.within(at)) {
			changes = append(changes, newEntry(k, theirs.within(at), state.Began))
		}
	}
	done, err := c.write(ctx, changes, final)
	for _, d := range done {
		switch k := d.key(); {
		case d.Outcome == group.Copied:
			v.here[k] = d.position()
		case d.Outcome == group.ReadHere:
			v.own[k] = true
		case final && err == nil:
			err = fmt.Errorf("the coordinator of the group %.100q has not taken its offsets yet", k.group)
		}
	}
	e.Groups = v.report()
	return cmp.Or(failed, err)
}

// prove reads both ends again.
func (c *Coordinators) prove(ctx context.Context, j *mirrors.Job, e *mirror.Extras) error {
	v := newView(j)
	if err := c.read(ctx, v); err != nil && !j.Force {
		return err
	} else if err != nil {
		e.Warnings = append(e.Warnings, mirror.Note{Kind: "groups_unknown", Text: err.Error()})
	}
	copied := make(map[key]int64)
	for _, g := range e.Groups {
		if g.Skipped != "" {
			v.skipped[g.Name] = g.Skipped
		}
		for _, o := range g.Offsets {
			k := key{g.Name, mirrors.Place{Topic: o.Topic, Partition: o.Partition}}
			copied[k], v.source[k] = o.Source, position{offset: o.Source}
		}
	}
	if j.Source != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // it may be gone by now
		defer cancel()
		v.readSource(ctx, false)
	}
	e.Groups = v.report()
	for _, g := range e.Groups {
		if g.Skipped == "" && slices.ContainsFunc(g.Offsets, func(o mirror.GroupOffset) bool {
			return o.Here < o.Source && o.Source != copied[key{g.Name, mirrors.Place{Topic: o.Topic, Partition: o.Partition}}]
		}) {
			e.Warnings = append(e.Warnings, mirror.Note{
				Kind: "group_ahead", Text: fmt.Sprintf("the group %.100q has got further at the source, and can read some records again here", g.Name),
				Remedy: "Move its consumers here.",
			})
		}
	}
	return nil
}
