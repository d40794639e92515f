package rest

import (
	"cmp"
	"slices"

	"blumfeld/schema/registry"
)

// prefix returns the prefix of subjects in the request, or else the given one.
func (c *call) prefix(prefix string) string {
	if c.query.Has("subjectPrefix") || c.context != registry.DefaultContext {
		prefix = c.query.Get("subjectPrefix")
	}
	if c.context != registry.DefaultContext && prefix == registry.AllContexts {
		prefix = ""
	}
	return registry.Qualify(c.context, prefix)
}

// visible keeps the subjects that the caller may read.
func (c *call) visible(subjects []string) []string {
	return slices.DeleteFunc(subjects, func(subject string) bool { return !c.may(Read, subject) })
}

func (c *call) listSubjects() (any, error) {
	s, err := c.current()
	if err != nil {
		return nil, err
	}
	return page(c, c.visible(s.Subjects(c.prefix(registry.AllContexts), c.filter()))), nil
}

func (c *call) listVersions() (any, error) {
	s, subject, err := c.open(Read)
	if err != nil {
		return nil, err
	}
	versions, err := s.Versions(subject, min(c.filter(), registry.WithDeleted))
	negative := c.flag("deletedAsNegative")
	if negative && err == nil {
		versions, err = s.Versions(subject, registry.WithDeleted)
	}
	var numbers []int
	for _, e := range versions {
		if negative && e.Deleted {
			numbers = append(numbers, -e.Version)
		} else if negative || c.filter().Accepts(&e) {
			numbers = append(numbers, e.Version)
		}
	}
	return page(c, numbers), err
}

func (c *call) entry(f registry.Filter) (*registry.State, registry.Entry, error) {
	version, invalid := c.version()
	s, subject, err := c.open(Read)
	if err = cmp.Or(err, invalid); err != nil {
		return nil, registry.Entry{}, err
	}
	e, err := s.Version(subject, version, f)
	return s, e, err
}

func (c *call) getVersion() (any, error) {
	s, e, err := c.entry(c.filter())
	if err != nil {
		return nil, err
	}
	return c.formatted(s, e)
}

func (c *call) getText() (any, error) {
	s, e, err := c.entry(c.filter())
	if err != nil {
		return nil, err
	}
	e, err = c.formatted(s, e)
	return plain(e.Text), err
}

func (c *call) referencedBy() (any, error) {
	s, e, err := c.entry(registry.WithDeleted)
	if err != nil {
		return nil, err
	}
	var ids []int
	for _, user := range s.ReferencedBy(e.Subject, e.Version, c.filter()) {
		if c.may(Read, user.Subject) {
			ids = append(ids, user.ID)
		}
	}
	slices.Sort(ids)
	return page(c, slices.Compact(ids)), nil
}

func (c *call) withMetadata() (any, error) {
	s, subject, err := c.open(Read)
	if err != nil {
		return nil, err
	}
	keys, values := c.query["key"], c.query["value"]
	properties := make(map[string]string)
	for i := range min(len(keys), len(values)) {
		properties[keys[i]] = values[i]
	}
	e, err := s.WithMetadata(subject, properties, c.filter())
	if err != nil {
		return nil, err
	}
	return c.formatted(s, e)
}

// withSchema serves a request that has a schema. Answers can quote the schemas that it refers to, so the caller needs the right to read them.
func (c *call) withSchema(action Action, serve func(s *registry.State, subject string, r registry.Request) (any, error)) (any, error) {
	s, subject, err := c.open(action)
	if err != nil {
		return nil, err
	}
	return c.slowly(func() (any, error) {
		r := registry.Request{Normalize: c.flag("normalize"), Stop: c.stopAfter(maxComparing)}
		if err := c.decode(&r); err != nil {
			return nil, err
		}
		for _, ref := range r.References[:min(len(r.References), registry.MaxReferences)] { // more are refused
			if used := registry.Qualify(registry.ContextOf(subject), ref.Subject); used != "" {
				if err := c.need(Read, used); err != nil {
					return nil, err
				}
			}
		}
		return serve(s, subject, r)
	})
}

func (c *call) lookup() (any, error) {
	var state *registry.State
	var e registry.Entry
	_, err := c.withSchema(Read, func(s *registry.State, subject string, r registry.Request) (_ any, err error) {
		state = s
		e, err = s.Lookup(subject, r, c.filter())
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	return c.formatted(state, e)
}

func (c *call) test() (any, error) {
	version := registry.AllVersions
	if len(c.args) > 1 {
		var err error
		if version, err = c.version(); err != nil {
			return nil, err
		}
	}
	return c.withSchema(Read, func(s *registry.State, subject string, r registry.Request) (any, error) {
		reasons, err := s.Test(subject, version, r)
		if err != nil && c.flag("verbose") && withCode(err, 0).Code == registry.InvalidSchema {
			reasons, err = []string{err.Error()}, nil
		}
		result := map[string]any{"is_compatible": len(reasons) == 0}
		if c.flag("verbose") {
			result["messages"] = append([]string{}, reasons...)
		}
		return result, err
	})
}

// register needs no leader for a schema that the subject has already, which is what serializers send at each start.
func (c *call) register() (any, error) {
	var state *registry.State
	var e registry.Entry
	var decide Decision
	_, err := c.withSchema(Write, func(s *registry.State, subject string, r registry.Request) (any, error) {
		if r.ID > 0 { // a high id would use up those of all other subjects
			if err := c.need(Configure, ""); err != nil {
				return nil, err
			}
		}
		var ok bool
		if e, ok = s.Registered(subject, r); !ok {
			if r.Force = c.flag("force"); r.Force { // it has the effect of the level NONE
				if err := c.need(Configure, subject); err != nil {
					return nil, err
				}
			}
			decide = func(s *registry.State, floor registry.Floor) (change registry.Change, err error) {
				r.Stop = c.stopAfter(maxComparing) // the wait for other writes does not count
				if e, change, err = s.Register(subject, r, floor); err == nil {
					err = c.mayFormat(s, e) // a refusal must come before the change
				}
				if err != nil {
					return registry.Change{}, err
				}
				return change, nil
			}
		}
		state = s
		return nil, nil
	})
	if err == nil && decide != nil {
		err = c.store(decide)
		c.registered = e
	}
	if err != nil {
		return nil, err
	}
	return c.formatted(state, e)
}

func (c *call) deleteSubject() (any, error) {
	_, subject, err := c.open(Delete)
	if err != nil {
		return nil, err
	}
	return write(c, func(s *registry.State) ([]int, registry.Change, error) {
		return s.DeleteSubject(subject, c.flag("permanent"))
	})
}

func (c *call) deleteVersion() (any, error) {
	version, invalid := c.version()
	_, subject, err := c.open(Delete)
	if err = cmp.Or(err, invalid); err != nil {
		return nil, err
	}
	return write(c, func(s *registry.State) (int, registry.Change, error) {
		return s.DeleteVersion(subject, version, c.flag("permanent"))
	})
}
