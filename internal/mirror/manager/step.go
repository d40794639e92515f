package manager

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"blumfeld/controller/metadata"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/source"
)

// Place is a partition.
type Place struct {
	Topic     string
	Partition int32
}

// Job is one mirror at one moment. A Step does not change it.
type Job struct {
	Spec     mirror.Spec
	Revision int64 // of metadata.MirrorKey; 0 before the mirror exists
	Login    []byte
	Source   *source.Client // nil in a forced promotion and in Delete; it can be nil in AfterSeal
	Image    *metadata.Image
	// Topics is sorted. In Poll it has those that are still copied, and in a promotion also those that an earlier attempt has sealed.
	Topics []string
	// Progress is set in Poll and BeforeSeal. It has the partitions of Topics that are still copied, if their leaders have answered.
	Progress map[Place]mirror.Progress
	Force    bool
	Last     bool // no topic is copied after this promotion

	damage error // of the settings
}

// Step copies something besides topics. Each function can be nil, is repeated after failures, and can run on two brokers at once.
type Step struct {
	Name    string
	Samples bool // it also runs with Spec.Since
	// Takes can overrule the choice of a topic.
	Takes func(spec mirror.Spec, topic string, chosen bool) bool
	// Plan changes only the plan. An error becomes one of its problems.
	Plan func(context.Context, *Job, *mirror.Plan) error
	// Create runs before the mirror is stored, and before a resync.
	Create func(context.Context, *Job) error
	Poll   hook
	// BeforeSeal runs when the ends stand still, and AfterSeal when the partitions are promoted. An error makes the promotion wait, even a
	// forced one.
	BeforeSeal, AfterSeal hook
	Delete                func(context.Context, *Job) error
}

type hook = func(context.Context, *Job, *mirror.Extras) error

func (m *Manager) steps(j *Job) []Step {
	return slices.DeleteFunc(slices.Clone(m.o.Steps), func(s Step) bool { return j.Spec.Since > 0 && !s.Samples })
}

// runSteps runs one hook of all steps side by side. `extras` has an element for each.
func (m *Manager) runSteps(ctx context.Context, j *Job, extras []mirror.Extras, pick func(Step) hook) (failures notes) {
	steps := m.steps(j)
	errs := make([]error, len(steps))
	each(len(steps), func(i int) {
		if f := pick(steps[i]); f != nil {
			errs[i] = f(ctx, j, &extras[i])
		}
	})
	for i, err := range errs {
		if err != nil {
			failures.add(steps[i].Name, "", "", "%s: %v", steps[i].Name, err)
		}
	}
	return failures
}

func (m *Manager) prepareSteps(ctx context.Context, j *Job) error {
	for _, s := range m.steps(j) {
		if s.Create != nil {
			if err := s.Create(ctx, j); err != nil {
				return err
			}
		}
	}
	return nil
}

func merge(extras []mirror.Extras) (all mirror.Extras) {
	for _, e := range extras {
		all.Groups, all.Warnings = append(all.Groups, e.Groups...), append(all.Warnings, e.Warnings...)
		all.LeftOut, all.Unknowns = append(all.LeftOut, e.LeftOut...), append(all.Unknowns, e.Unknowns...)
		all.ACLs, all.Schemas = cmp.Or(all.ACLs, e.ACLs), cmp.Or(all.Schemas, e.Schemas)
	}
	return all
}

// takes reports whether the settings choose a topic. The private topics of other products need a pattern that begins like them.
func (m *Manager) takes(spec mirror.Spec, topic string, internal bool) bool {
	patterns := spec.Topics
	if internal || hasPrefix(topic, "__", "_confluent", "_redpanda") {
		patterns = slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return p != topic && !strings.HasPrefix(p, "_") })
	}
	chosen := patterns.Match(topic) && !spec.Exclude.Match(topic)
	for _, s := range m.o.Steps {
		if s.Takes != nil {
			chosen = s.Takes(spec, topic, chosen)
		}
	}
	return chosen && !metadata.IsInternalTopic(topic)
}

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(s, p) })
}

func anyPhase(*metadata.Copy) bool { return true }

func stopped(c *metadata.Copy) bool { return c.Foreign() && c.Stop != "" }

// count returns how many partitions of a topic belong to the mirror, and are in this state. t can be nil.
func (j *Job) count(t *metadata.Topic, state func(*metadata.Copy) bool) (n int) {
	for i := 0; t != nil && i < len(t.Partitions); i++ {
		if c := t.Partitions[i].Copy; c != nil && c.Mirror == j.Spec.Name && state(c) {
			n++
		}
	}
	return n
}

// owns is false for a topic whose replacement was interrupted. A promoted topic can have further partitions.
func (j *Job) owns(t *metadata.Topic) bool {
	n := j.count(t, anyPhase)
	return n > 0 && (n == len(t.Partitions) || !t.Mirrored())
}

// topics returns the sorted names of the mirror's topics that have a partition in this state.
func (j *Job) topics(state func(*metadata.Copy) bool) (names []string) {
	for t := range j.Image.Topics() {
		if j.count(t, state) > 0 {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// partitions yields those of the topics that belong to the mirror, and are in this state.
func (j *Job) partitions(topics []string, state func(*metadata.Copy) bool) iter.Seq2[Place, *metadata.PartitionState] {
	return func(yield func(Place, *metadata.PartitionState) bool) {
		for _, name := range topics {
			t := j.here(name)
			for i := 0; t != nil && i < len(t.Partitions); i++ {
				if p := &t.Partitions[i]; p.Copy != nil && p.Copy.Mirror == j.Spec.Name && state(p.Copy) && !yield(Place{name, int32(i)}, p) {
					return
				}
			}
		}
	}
}

// here returns this cluster's topic, or nil.
func (j *Job) here(name string) *metadata.Topic {
	t, _ := j.Image.Topic(name)
	return t
}
