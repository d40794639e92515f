package config

import (
	"iter"
	"slices"
	"strings"

	"blumfeld/internal/lib/spelling"
)

// Type is the type of a value. DescribeConfigs uses the same numbers from version 3 on.
type Type int8

const (
	Unknown Type = iota
	Bool
	String
	Int
	Short
	Long
	Double
	List
	Class
	Password
)

func (t Type) String() string {
	return [...]string{"UNKNOWN", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}[t]
}

// Importance is the importance of a key for users, as Kafka rates it.
type Importance int8

const (
	Low Importance = iota
	Medium
	High
)

func (i Importance) String() string { return [...]string{"low", "medium", "high"}[i] }

// Update tells how a broker key can change while the broker runs. It has no
// meaning for keys of other resources. They can always change.
type Update int8

const (
	ReadOnly    Update = iota // only with a restart
	PerBroker                 // on one broker, by its id
	ClusterWide               // on one broker or on all brokers
)

func (u Update) String() string { return [...]string{"read-only", "per-broker", "cluster-wide"}[u] }

// Def defines one key.
type Def struct {
	Name string
	Type Type
	// Default is Kafka's default, as DescribeConfigs prints it. If Null is true,
	// the key has no default value, and Default is empty.
	Default    string
	Null       bool
	Valid      Rule
	Importance Importance
	Update     Update
	// Doc is the documentation for users: a few short sentences, with units.
	Doc  string
	rank int // position of the key in its table, before the table is sorted by name
	// Internal is true for keys for tests and tuning. DescribeConfigs shows such a key only if it is set.
	Internal bool
	// Applied is true if the key has an effect on this broker. The broker also accepts and reports keys
	// without an effect.
	Applied bool
	// ofRegistry is true for the topic keys of the schema registry. Kafka lacks them, so DescribeConfigs shows them only if they are set.
	ofRegistry bool
	// ofQueue is true for the group keys of work queues. DescribeConfigs also shows these only if they are set.
	ofQueue bool
	kafka3  kafka3Def
	// synonyms are the broker keys that give a topic key or group key its default, the highest priority first.
	synonyms []synonym
}

// Sensitive reports whether the value is secret. DescribeConfigs does not show
// it.
func (d *Def) Sensitive() bool { return d.Type == Password }

// Defs is the table of the keys of one type of resource, in alphabetical order.
type Defs struct {
	defs   []*Def
	byName map[string]*Def
	// unknown is the text before the key in Kafka's error message for an unknown
	// key.
	unknown string
}

// Len returns the number of keys, including internal keys.
func (t *Defs) Len() int { return len(t.defs) }

// All returns an iterator over the definitions. They are shared, so do not change
// them.
func (t *Defs) All() iter.Seq[*Def] { return slices.Values(t.defs) }

// Lookup returns the definition of a key. It is shared, so do not change it.
func (t *Defs) Lookup(name string) (*Def, bool) {
	d, ok := t.byName[name]
	return d, ok
}

// Nearest returns the key that is most similar to an unknown key, or false if no key is
// similar.
func (t *Defs) Nearest(name string) (string, bool) {
	name = strings.ToLower(strings.TrimSpace(name))
	// If more than a third of the letters differ from a key, `name` is not a misspelling of this key.
	best, limit := "", max(2, len(name)/3)
	for i := range t.defs {
		if t.defs[i].Internal {
			continue
		}
		if n := spelling.Distance(name, t.defs[i].Name, limit); n <= limit && (best == "" || n < limit) {
			best, limit = t.defs[i].Name, n
		}
	}
	return best, best != ""
}
