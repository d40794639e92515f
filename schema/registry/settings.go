package registry

import (
	"cmp"
	"slices"
	"strings"
)

// Level is a level of compatibility.
type Level string

// The levels. Backward is the default.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// The values of compatibilityPolicy. Strict is the default.
const (
	Strict  = "STRICT"
	Lenient = "LENIENT"
)

// Mode says which changes a subject accepts.
type Mode string

// The modes. ReadWrite is the default. ReadOnlyOverride also holds for the subjects in its scope that have their own mode.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE"
	Import           Mode = "IMPORT"
)

// Config has the settings of a subject, a context or the registry. An empty field is inherited.
type Config struct {
	Alias            *string   `json:"alias,omitempty"` // the subject that requests for this one go to; never inherited
	Normalize        *bool     `json:"normalize,omitempty"`
	Level            Level     `json:"compatibilityLevel,omitempty"`
	Policy           string    `json:"compatibilityPolicy,omitempty"`
	Group            string    `json:"compatibilityGroup,omitempty"` // only versions that agree in this property of their metadata are compared
	DefaultMetadata  *Metadata `json:"defaultMetadata,omitempty"`
	OverrideMetadata *Metadata `json:"overrideMetadata,omitempty"`
	DefaultRuleSet   *RuleSet  `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  *RuleSet  `json:"overrideRuleSet,omitempty"`
}

// or fills the empty fields from another Config.
func (c Config) or(o Config) Config {
	return Config{
		cmp.Or(c.Alias, o.Alias), cmp.Or(c.Normalize, o.Normalize), cmp.Or(c.Level, o.Level), cmp.Or(c.Policy, o.Policy), cmp.Or(c.Group, o.Group),
		cmp.Or(c.DefaultMetadata, o.DefaultMetadata), cmp.Or(c.OverrideMetadata, o.OverrideMetadata),
		cmp.Or(c.DefaultRuleSet, o.DefaultRuleSet), cmp.Or(c.OverrideRuleSet, o.OverrideRuleSet),
	}
}

// Config returns what was set for a subject or a scope. Its Level is the one in effect. The registry ("") always has a Config.
func (s *State) Config(subject string) (Config, error) {
	c, ok := s.ownConfig(subject)
	if !ok && subject != "" {
		return c, Errorf(ConfigNotFound, "Subject %.300q does not have subject-level compatibility configured", subject)
	}
	c.Level = s.EffectiveConfig(subject).Level
	return c, nil
}

func (s *State) ownConfig(subject string) (Config, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	c, ok := s.configs[subject]
	return c, ok
}

// EffectiveConfig takes each field from the subject, or else from its context, or else from the registry.
func (s *State) EffectiveConfig(subject string) Config {
	s.mu.RLock()
	defer s.mu.RUnlock()
	own := s.configs[subject]
	c := own.or(s.configs[Qualify(ContextOf(subject), "")]).or(s.configs[""]).or(Config{Level: Backward})
	c.Alias = own.Alias
	return c
}

// Unalias returns the subject that a subject is an alias of, or else the subject itself. The alias of an alias does not count.
func (s *State) Unalias(subject string) string {
	if c, _ := s.ownConfig(subject); c.Alias != nil && *c.Alias != "" && !IsScope(subject) {
		return Qualify(ContextOf(subject), *c.Alias)
	}
	return subject
}

// Aliases returns the sorted aliases with a prefix, by the subject that they stand for.
func (s *State) Aliases(prefix string) map[string][]string {
	aliases := make(map[string][]string)
	for _, alias := range withPrefix(s, s.configs, prefix) {
		if subject := s.Unalias(alias); subject != alias {
			aliases[subject] = append(aliases[subject], alias)
		}
	}
	return aliases
}

// WithMode returns the sorted subjects and scopes with a prefix that have their own mode.
func (s *State) WithMode(prefix string) []string { return withPrefix(s, s.modes, prefix) }

func withPrefix[T any](s *State, settings map[string]T, prefix string) (subjects []string) {
	s.mu.RLock()
	for subject := range settings {
		if hasPrefix(subject, prefix) {
			subjects = append(subjects, subject)
		}
	}
	s.mu.RUnlock()
	slices.Sort(subjects)
	return subjects
}

// SetConfig decides on new values for the fields that `update` has. The subject need not exist.
func (s *State) SetConfig(subject string, update Config) (Change, error) {
	update.Level, update.Policy = Level(strings.ToUpper(string(update.Level))), strings.ToUpper(update.Policy)
	levels := []Level{None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive}
	if update.Level != "" && !slices.Contains(levels, update.Level) {
		return Change{}, Errorf(InvalidConfig, "Invalid compatibility level %.40q: use one of %v", update.Level, levels)
	}
	if update.Policy != "" && update.Policy != Strict && update.Policy != Lenient {
		return Change{}, Errorf(InvalidConfig, "Invalid compatibilityPolicy %.40q: use STRICT or LENIENT", update.Policy)
	}
	err := cmp.Or(checkName(subject), update.DefaultRuleSet.check(), update.OverrideRuleSet.check())
	if err == nil {
		err = s.writable(subject)
	}
	if err == nil && update.Alias != nil {
		err = checkName(Qualify(ContextOf(subject), *update.Alias))
	}
	if err != nil {
		return Change{}, err
	}
	old, _ := s.ownConfig(subject)
	c := update.or(old)
	if err := checkContract(InvalidConfig, c); err != nil {
		return Change{}, err
	}
	return Change{Records: []Record{key{kind: configKey, subject: subject}.record(configValue{subject, c})}}, nil
}

// DeleteConfig decides on the removal of a Config, and returns it.
func (s *State) DeleteConfig(subject string) (Config, Change, error) {
	old, err := s.Config(subject)
	if err != nil {
		return old, Change{}, noSubject(subject)
	}
	if err := s.writable(subject); err != nil {
		return old, Change{}, err
	}
	return old, Change{Records: s.tombstones(key{kind: configKey, subject: subject})}, nil
}

// Mode returns the mode that was set for a subject or a scope. The registry ("") always has one.
func (s *State) Mode(subject string) (Mode, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if m, ok := s.modes[subject]; ok || subject == "" {
		return cmp.Or(m, ReadWrite), nil
	}
	return "", Errorf(ModeNotFound, "Subject %.300q does not have subject-level mode configured", subject)
}

// EffectiveMode returns the mode of the subject, or else of its context, or else of the registry.
func (s *State) EffectiveMode(subject string) Mode {
	s.mu.RLock()
	defer s.mu.RUnlock()
	modes := []Mode{s.modes[subject], s.modes[Qualify(ContextOf(subject), "")], s.modes[""], ReadWrite}
	if slices.Contains(modes, ReadOnlyOverride) {
		return ReadOnlyOverride
	}
	return cmp.Or(modes...)
}

func (s *State) writable(subject string) error {
	if m := s.EffectiveMode(subject); m != ReadWrite && m != Import {
		return Errorf(NotPermitted, "Subject %.300q is in read-only mode (%.40s): set the mode of the subject, its context or the registry to READWRITE", subject, m)
	}
	return nil
}

// SetMode decides on a mode. Without `force`, only a subject or scope that has no live versions can enter the mode IMPORT.
//
// Deviation: Confluent's registry then also removes the soft-deleted versions. Stored records can still need them, so they stay.
func (s *State) SetMode(subject string, mode Mode, force bool) (Change, error) {
	mode = Mode(strings.ToUpper(string(mode)))
	if modes := []Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import}; !slices.Contains(modes, mode) {
		return Change{}, Errorf(InvalidMode, "Invalid mode %.40q: use one of %v", mode, modes)
	}
	if err := checkName(subject); err != nil {
		return Change{}, err
	}
	if mode == Import && !force && s.EffectiveMode(subject) != Import &&
		(len(s.versions(subject, Live)) > 0 || IsScope(subject) && len(s.Subjects(subject, Live)) > 0) {
		return Change{}, Errorf(NotPermitted, "Cannot import since found existing subjects: delete them, import into an empty context, or set force=true")
	}
	return Change{Records: []Record{key{kind: modeKey, subject: subject}.record(modeValue{subject, mode})}}, nil
}

// DeleteMode decides on the removal of a mode, and returns it.
func (s *State) DeleteMode(subject string) (Mode, Change, error) {
	old, err := s.Mode(subject)
	if err != nil {
		return "", Change{}, noSubject(subject)
	}
	return old, Change{Records: s.tombstones(key{kind: modeKey, subject: subject})}, nil
}
