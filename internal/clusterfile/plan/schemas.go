package plan

import (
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

		for i := range want.Versions {
			if !have.Exists || have.Versions[i] == 0 {
				step.Register = append(step.Register, i)
			}
		}
		if len(step.Register) > 0 {
			change.Fields = append(change.Fields, newField("new-versions", len(step.Register)))
		}

		if len(change.Fields) > 0 {
			p.add(change)
			p.plan.Steps.Schemas = append(p.plan.Steps.Schemas, step)
		}
	}
}
