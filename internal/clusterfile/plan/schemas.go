package plan

import (
	"slices"
	"strings"

	"blumfeld/internal/clusterfile"
)

// SchemaStep changes one subject. The level is set first, because it may be what permits the new versions.
type SchemaStep struct {
	Subject          clusterfile.Subject
	SetCompatibility bool
	Register         []int // indexes in Subject.Versions
}

// planSchemas never prunes, because records refer to schemas and applications register their own.
func (p *planner) planSchemas() {
	for _, want := range p.file.Schemas {
		have := p.state.Subjects[want.Name]
		step := SchemaStep{Subject: want}
		change := Change{Action: Create, Kind: "subject", Name: want.Name}
		if have.Exists {
			change.Action = Update
		}

		differs := want.Compatibility != 0 && want.Compatibility != have.Compatibility
		if differs && (!p.CreateOnly || !have.Exists) {
			step.SetCompatibility = true
			field := newField("compatibility", strings.ToLower(want.Compatibility.String()))
			if have.Compatibility != 0 {
				field.Old = new(strings.ToLower(have.Compatibility.String()))
			}
			change.Fields = append(change.Fields, field)
		}

		step.Register = p.newVersions(want, have)
		if len(step.Register) > 0 {
			change.Fields = append(change.Fields, newField("new-versions", len(step.Register)))
		}

		if len(change.Fields) > 0 {
			p.add(change)
			p.plan.Steps.Schemas = append(p.plan.Steps.Schemas, step)
		}
	}
}

// newVersions returns the versions after the last registered one. An earlier one would become the subject's latest.
func (p *planner) newVersions(want clusterfile.Subject, have Subject) (indexes []int) {
	next := 0
	for i, version := range have.Versions {
		if version > 0 {
			next = i + 1
		}
	}
	for i, version := range want.Versions {
		switch {
		case i >= next:
			indexes = append(indexes, i)
		case have.Versions[i] > 0:
		case p.isUsed(clusterfile.SchemaVersion{Subject: want.Name, Index: i}, want):
			p.rejectf(version.Position, "subject %s has a later version, so this one cannot be registered, "+
				"but a reference or a seed record needs it", want.Name)
		default:
			p.plan.Warnf("%v", version.Errorf("subject %s has a later version, so this one is not registered", want.Name))
		}
	}
	return indexes
}

// isUsed reports whether the file refers to a version of subject, or has seed records to write with it.
func (p *planner) isUsed(version clusterfile.SchemaVersion, subject clusterfile.Subject) bool {
	refers := func(ref clusterfile.Reference) bool {
		return ref.Subject == subject.Name && subject.Index(ref) == version.Index
	}
	for _, s := range p.file.Schemas {
		for _, v := range s.Versions {
			if slices.ContainsFunc(v.References, refers) {
				return true
			}
		}
	}

	encodes := func(r clusterfile.Record) bool { return r.KeySchema == version || r.ValueSchema == version }
	return slices.ContainsFunc(p.file.Topics, func(t clusterfile.Topic) bool {
		have, exists := p.state.Topics[t.Name]
		return (!exists || have.MissingRecords > 0) && slices.ContainsFunc(t.Records, encodes)
	})
}
