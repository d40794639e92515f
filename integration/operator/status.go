package operator

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// status is the output of cluster status --json.
type status struct {
	Well                 bool
	Brokers, Controllers []struct{ ID int }
	Problems, Notes      []finding
	Strays               []stray

	mirrors []finding // taken from Problems, because they need a look at both clusters
	text    string
	silent  error // why there is no output
}

type finding struct {
	Kind     string
	Remedy   string
	Subjects []string
	Commands []command
}

type command struct {
	Action       string
	Node         int
	Args         []string
	LosesRecords bool  `json:"loses_records"`
	StopAll      bool  `json:"stop_all"`
	IfGone       []int `json:"if_gone"`
}

func (w *world) status() (s status) {
	out, err := w.query("cluster", "status", "--json")
	if s.text = out; json.Unmarshal([]byte(out), &s) != nil {
		s.silent = fmt.Errorf("no status: %v", err)
	}
	w.logf("status: %v", s)
	aboutMirror := func(f finding) bool { return strings.HasPrefix(f.Kind, "mirror_") }
	if s.mirrors = filter(s.Problems, aboutMirror); len(s.mirrors) > 0 {
		s.Problems = slices.DeleteFunc(s.Problems, aboutMirror)
		s.Well = len(s.Problems) == 0
	}
	return s
}

func (s status) String() string {
	if s.silent != nil {
		return s.silent.Error()
	}
	var parts []string
	if s.Well {
		parts = append(parts, "well")
	}
	for _, f := range append(s.unfinished(), s.Problems...) {
		parts = append(parts, fmt.Sprintf("%s (%s) %v", f.Kind, strings.Join(f.Subjects, ", "), f.Commands))
	}
	return strings.Join(parts, "; ")
}

func (c command) String() string {
	text := c.Action
	if c.Node > 0 {
		text += fmt.Sprint(" ", c.Node)
	}
	if text = strings.Join(append([]string{text}, c.Args...), " "); len(c.IfGone) > 0 {
		text += " if gone " + list(c.IfGone, ",")
	}
	return "<" + text + ">"
}

// verb returns the command without its operands.
func (c command) verb() string {
	if len(c.Args) == 0 {
		return c.Action
	}
	return except(c.Args, "cluster")[0]
}

// names reports whether the command is for a partition or its topic.
func (c command) names(partition string) bool {
	return slices.Contains(c.Args, partition) || slices.Contains(c.Args, partition[:max(strings.LastIndex(partition, "-"), 0)])
}

// unfinished returns what the cluster has begun, and must finish by itself.
func (s status) unfinished() []finding {
	return filter(s.Notes, func(f finding) bool { return f.Kind == "moving" || f.Kind == "draining" || f.Kind == "tier_failing" })
}

// keeps reports whether the status names a folder of the bucket as unknown.
func (s status) keeps(l remoteLog) bool {
	return slices.ContainsFunc(s.Notes, func(f finding) bool {
		return f.Kind == "tier_unknown_objects" && strings.Contains(fmt.Sprint(f.Subjects), l.topicID())
	})
}

func (s status) lists(id int) bool {
	return slices.Contains(slices.Concat(s.Brokers, s.Controllers), struct{ ID int }{id})
}
