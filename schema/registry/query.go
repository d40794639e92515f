package registry

import (
	"cmp"
	"slices"
	"strings"
)

// Latest stands for the highest version of a subject.
const Latest = -1

// Filter chooses versions by whether they are soft-deleted.
type Filter int

// The filters.
const (
	Live Filter = iota
	WithDeleted
	OnlyDeleted
)

// Accepts says whether the filter chooses a version.
func (f Filter) Accepts(e *Entry) bool { return f == WithDeleted || e.Deleted == (f == OnlyDeleted) }

func (f Filter) copy(entries []*Entry) []Entry {
	var chosen []Entry
	for _, e := range entries {
		if f.Accepts(e) {
			chosen = append(chosen, *e)
		}
	}
	return chosen
}

func sorted(entries []Entry) []Entry {
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Or(strings.Compare(a.Subject, b.Subject), a.Version-b.Version) })
	return entries
}

// Subjects returns the sorted subjects with a prefix, which can begin with a context or AllContexts. A subject is deleted if all its versions are.
func (s *State) Subjects(prefix string, f Filter) []string {
	var names []string
	s.mu.RLock()
	for name, versions := range s.subjects {
		if hasPrefix(name, prefix) && (f == WithDeleted || slices.ContainsFunc(versions, Live.Accepts) == (f == Live)) {
			names = append(names, name)
		}
	}
	s.mu.RUnlock()
	slices.Sort(names)
	return names
}

// Versions returns the versions of a subject in their order. The error says that there are none.
func (s *State) Versions(subject string, f Filter) ([]Entry, error) {
	if versions := s.versions(subject, f); len(versions) > 0 {
		return versions, nil
	}
	return nil, noSubject(subject)
}

func (s *State) versions(subject string, f Filter) []Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return f.copy(s.subjects[subject])
}

// Version returns one version of a subject, or the Latest.
func (s *State) Version(subject string, version int, f Filter) (Entry, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	versions := s.subjects[subject]
	if version == Latest {
		for _, e := range slices.Backward(versions) {
			if f.Accepts(e) {
				return *e, nil
			}
		}
	} else if i, ok := search(versions, version); ok && f.Accepts(versions[i]) {
		return *versions[i], nil
	}
	if !slices.ContainsFunc(versions, f.Accepts) {
		return Entry{}, noSubject(subject)
	}
	return Entry{}, Errorf(VersionNotFound, "Version %d not found.", version)
}

// WithMetadata returns the latest version of a subject whose metadata has all the properties.
func (s *State) WithMetadata(subject string, properties map[string]string, f Filter) (Entry, error) {
	versions, err := s.Versions(subject, f)
	if err != nil {
		return Entry{}, err
	}
next:
	for _, e := range slices.Backward(versions) {
		if e.Metadata == nil {
			continue
		}
		for name, wanted := range properties {
			if value, ok := e.Metadata.Properties[name]; !ok || value != wanted {
				continue next
			}
		}
		return e, nil
	}
	return Entry{}, Errorf(SchemaNotFound, "Schema not found: no version of %.300q has this metadata.", subject)
}

// ByID returns a version, perhaps a soft-deleted one, with the schema of an id in a context.
func (s *State) ByID(context string, id int) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if users := s.byID[ContextID{context, id}]; len(users) > 0 {
		return *users[0], true
	}
	return Entry{}, false
}

// InSubject returns the latest version of a subject, perhaps a soft-deleted one, that has the schema of an id.
func (s *State) InSubject(subject string, id int) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, e := range slices.Backward(s.subjects[subject]) {
		if e.ID == id && s.owns(e) {
			return *e, true
		}
	}
	return Entry{}, false
}

// owns says whether the id of a version means its schema. It does not if another registry has given one id to two schemas.
func (s *State) owns(e *Entry) bool {
	users := s.byID[e.contextID()]
	return len(users) > 0 && users[0].equal(&e.Content)
}

// Find finds an id for a client, which names its subject, a scope or nothing. Without a context, other contexts are searched too. `sure` means
// that more records would not lead to another context.
func (s *State) Find(id int, subject string) (e Entry, sure, ok bool) {
	if e, ok = s.InSubject(subject, id); ok {
		return e, true, true
	}
	context, name := SplitSubject(subject)
	e, ok = s.ByID(context, id)
	if context != DefaultContext || ok && name == "" {
		return e, ok, ok
	}
	for _, other := range s.Contexts() {
		found, has := s.InSubject(Qualify(other, name), id)
		if name == "" {
			found, has = s.ByID(other, id)
		}
		if has {
			return found, false, true
		}
	}
	return e, false, ok
}

// ByGUID returns a version, perhaps a soft-deleted one, with the schema of a GUID.
func (s *State) ByGUID(guid GUID) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if users := s.byGUID[guid]; len(users) > 0 {
		return *users[0], true
	}
	return Entry{}, false
}

// ByGUIDIn is like ByGUID, in one context. The same GUID can refer to other schemas in another context.
func (s *State) ByGUIDIn(context string, guid GUID) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	users := s.byGUID[guid]
	for _, e := range users {
		if ContextOf(e.Subject) == context && e.equal(&users[0].Content) {
			return *e, true
		}
	}
	return Entry{}, false
}

// HasGUID reports whether a version of a subject that is not deleted has the schema of a GUID.
func (s *State) HasGUID(subject string, guid GUID) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.ContainsFunc(s.subjects[subject], func(e *Entry) bool {
		return e.GUID == guid && !e.Deleted && e.equal(&s.byGUID[guid][0].Content)
	})
}

// UsersOfID returns all versions with the schema of an id, also the soft-deleted ones, sorted by subject and version.
func (s *State) UsersOfID(context string, id int) []Entry {
	return sorted(likeFirst(list(s, s.byID, ContextID{context, id}, WithDeleted)))
}

// UsersOfGUID is like UsersOfID, in all contexts.
func (s *State) UsersOfGUID(guid GUID) []Entry {
	return sorted(likeFirst(list(s, s.byGUID, guid, WithDeleted)))
}

// ReferencedBy returns the versions that refer to a version, sorted by subject and version.
func (s *State) ReferencedBy(subject string, version int, f Filter) []Entry {
	return slices.Compact(sorted(list(s, s.referrers, key{schemaKey, subject, version}, f)))
}

func list[K comparable](s *State, index map[K][]*Entry, k K, f Filter) []Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return f.copy(index[k])
}

func likeFirst(entries []Entry) []Entry {
	if len(entries) == 0 {
		return nil
	}
	first := entries[0]
	return slices.DeleteFunc(entries, func(e Entry) bool { return !e.equal(&first.Content) })
}

// Contexts returns the sorted contexts, beginning with DefaultContext.
func (s *State) Contexts() []string {
	names := []string{DefaultContext}
	s.mu.RLock()
	for name, c := range s.contexts {
		if c.declared || c.versions > 0 {
			names = append(names, name)
		}
	}
	s.mu.RUnlock()
	return sortedSet(names)
}
