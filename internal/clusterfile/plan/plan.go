// Package plan compares a cluster file with the state of a cluster. It owns every decision about what to create, alter,
// delete, keep or reject, and does not depend on connections or clocks.
package plan

import (
	"fmt"
	"slices"
	"strings"

	"blumfeld/admin"
	"blumfeld/internal/clusterfile"
	"blumfeld/security/acl"
)

// Options selects how far a plan goes.
type Options struct {
	// CreateOnly leaves everything that exists as it is.
	CreateOnly bool
	// Prune deletes what a nonempty section of the file does not declare.
	Prune bool
	// ResetPasswords also sets the passwords that could not be verified.
	ResetPasswords bool
	// StrictReplicas disables the rule that a cluster with one broker creates every topic with one replica.
	StrictReplicas bool
	Caller         Caller
}

// Caller is what the client knows about its own identity. The protocol has no request that returns it.
type Caller struct {
	Principal string // "" if only the broker can derive it, as from a certificate or a token
	Mechanism string // "" without SASL
	ClientID  string
}

// Plan is what a run changes. Changes describes it to people, and Steps to package reconcile.
type Plan struct {
	Changes  []Change
	Warnings []string
	Steps    Steps
}

// Steps lists the operations of a plan in the order in which they must run. Permissions and quotas come last, because
// they can restrict the run itself.
type Steps struct {
	Schemas      []SchemaStep
	CreateTopics []clusterfile.Topic
	GrowTopics   []clusterfile.Topic
	Configs      []ConfigStep
	Seeds        []clusterfile.Topic
	DeleteTopics []*admin.Topic
	Users        []UserStep
	AddACLs      []acl.Binding
	DeleteACLs   []acl.Binding
	Quotas       []QuotaStep
}

// Action is what a change does to a resource.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
	Seed   Action = "seed"
)

// Change describes the change of one resource. It contains no secrets.
type Change struct {
	Action Action  `json:"action"`
	Kind   string  `json:"kind"`
	Name   string  `json:"name"`
	Fields []Field `json:"fields,omitempty"`
	// DeletesRecords is true if the change deletes records, now or sooner than before.
	DeletesRecords bool `json:"deletes_records"`
}

// Field is a value that a change sets or removes. Old is nil if there was none, and New is nil if it is removed.
type Field struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

func newField(key string, value any) Field { return Field{Key: key, New: new(fmt.Sprint(value))} }

func changedField(key string, old, value any) Field {
	return Field{key, new(fmt.Sprint(old)), new(fmt.Sprint(value))}
}

func removedField(key string, old any) Field { return Field{Key: key, Old: new(fmt.Sprint(old))} }

func (f Field) String() string {
	switch {
	case f.Old == nil:
		return f.Key + "=" + *f.New
	case f.New == nil:
		return f.Key + "=" + *f.Old + " -> (removed)"
	}
	return f.Key + "=" + *f.Old + " -> " + *f.New
}

func (c Change) String() string {
	text := fmt.Sprintf("%s %s %s", c.Action, c.Kind, c.Name)
	fields := make([]string, len(c.Fields))
	for i, f := range c.Fields {
		fields[i] = f.String()
	}
	if len(fields) > 0 {
		text += ": " + strings.Join(fields, ", ")
	}
	if c.DeletesRecords {
		text += " (deletes records)"
	}
	return text
}

// NeedsConfirmation reports whether the plan deletes records or resources.
func (p *Plan) NeedsConfirmation() bool {
	return slices.ContainsFunc(p.Changes, func(c Change) bool { return c.DeletesRecords || c.Action == Delete })
}

// Warnf adds a warning.
func (p *Plan) Warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// Make returns the plan that brings a cluster in line with a file. The error is of type clusterfile.Problems, and means
// that no part of the file may be applied.
func Make(file *clusterfile.File, state *State, options Options) (*Plan, error) {
	p := &planner{Options: options, file: file, state: state}
	p.plan.Warnings = slices.Clone(file.Warnings)
	p.planSchemas()
	p.planTopics()
	p.planGroups()
	p.planUsers()
	p.planACLs()
	p.planQuotas()
	if len(p.problems) > 0 {
		return nil, p.problems
	}
	return &p.plan, nil
}

type planner struct {
	Options
	file     *clusterfile.File
	state    *State
	plan     Plan
	problems clusterfile.Problems
}

func (p *planner) add(c Change) { p.plan.Changes = append(p.plan.Changes, c) }

func (p *planner) rejectf(at clusterfile.Position, format string, args ...any) {
	p.problems = append(p.problems, at.Errorf(format, args...))
}

// keep reports a resource that pruning skips.
func (p *planner) keep(kind, name, reason string) {
	p.plan.Warnf("%s %s is not in the file, but is kept: %s", kind, name, reason)
}
