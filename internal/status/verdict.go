// Package status implements the cluster health check, and owns the remedy for each problem. Callers collect the [Facts]
// and present the [Verdict], so the package does not depend on connections, clocks, terminals or broker internals.
//
// A remedy is a single step that is valid in the state that the facts describe. If more steps are needed, the next
// health check reports them.
package status

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Verdict has the problems of a cluster, causes before their effects. Notes are worth knowing, but do no harm.
type Verdict struct {
	Problems Findings `json:"problems"`
	Notes    Findings `json:"notes"`
}

// Well reports whether every partition takes a write and serves all its records.
func (v Verdict) Well() bool { return len(v.Problems) == 0 }

// Finding is one kind of trouble, with all that has it.
type Finding struct {
	Kind     string    `json:"kind"` // for programs; docs/operations/monitoring.md lists the kinds
	Text     string    `json:"text"`
	Subjects []string  `json:"subjects"`
	Remedy   string    `json:"remedy"`
	Commands []Command `json:"commands"` // the best first
}

// String returns the finding without its remedy, short enough for one line.
func (f Finding) String() string { return f.Text + ": " + Some(f.Subjects) }

// Findings is a list of findings.
type Findings []Finding

// Add adds a finding if it has subjects. The remedy gets the command lines after the advice, so the text cannot differ
// from the commands.
func (f *Findings) Add(kind, text string, subjects []string, advice string, commands ...Command) {
	if len(subjects) > 0 {
		*f = append(*f, Finding{kind, text, subjects, strings.TrimSpace(advice + " " + spell(commands)), append([]Command{}, commands...)})
	}
}

// Has reports whether there is a finding of this kind.
func (f Findings) Has(kind string) bool {
	return slices.ContainsFunc(f, func(one Finding) bool { return one.Kind == kind })
}

// merge adds the findings of a report. What several brokers say alike appears once.
func (f *Findings) merge(more Findings) {
	for _, one := range more {
		if !slices.ContainsFunc(*f, func(known Finding) bool { return known.Kind == one.Kind && slices.Equal(known.Subjects, one.Subjects) }) {
			*f = append(*f, one)
		}
	}
}

// judge is one call of Evaluate.
type judge struct {
	Facts
	Verdict
}

// Evaluate returns the verdict on a cluster.
func Evaluate(f Facts, now time.Time) Verdict {
	j := &judge{f, Verdict{Findings{}, Findings{}}}
	j.oldCopies()
	j.majority()
	j.brokers()
	j.controllers()
	j.dirs()
	j.strays()
	j.durability()
	for _, n := range j.Nodes {
		j.Problems.merge(j.Reports[n.ID].Problems)
		j.Notes.merge(j.Reports[n.ID].Notes)
	}
	var gaps []string
	if j.Stale() {
		gaps = append(gaps, "the leaders and replicas of all partitions")
	} else {
		j.partitions()
		j.drains()
		j.room()
		j.copies()
		j.transactions(now)
	}
	for _, gap := range j.Gaps {
		gaps = append(gaps, gap.Error())
	}
	j.Problems.Add("unchecked", "could not be checked", gaps, "Try again after resolving any other problems.", Wait())
	return j.Verdict
}

// Some returns the first names of a list that can be too long for a screen.
func Some(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}

// named returns "broker 1" and so on for the prefix "broker ".
func named(prefix string, ids []int32) (names []string) {
	for _, id := range ids {
		names = append(names, fmt.Sprint(prefix, id))
	}
	return names
}

// commas returns numbers as a flag takes them.
func commas(ids []int32) string { return strings.Join(named("", ids), ",") }

func only(ids []int32, keep func(int32) bool) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !keep(id) })
}
