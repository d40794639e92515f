package consumer

import (
	"encoding/binary"
	"hash/fnv"
	"iter"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/group/assignor"
	"blumfeld/controller/group/membership"
	"blumfeld/internal/grouphistory"
)

// Topics are the topics of the cluster at one moment.
type Topics interface {
	// Revision is different after each change of the topics.
	Revision() int64
	// Topic returns the id of a topic and its number of partitions.
	Topic(name string) (id TopicID, partitions int32, ok bool)
	// Racks returns the racks of each partition's replicas.
	Racks(name string) [][]string
	Names() iter.Seq[string]
	Count() int
}

// pattern is a regular expression to which members subscribe. To resolve it means to find the topics whose name it matches.
type pattern struct {
	members    int
	expression *regexp.Regexp // nil: not compiled yet
	topics     []string       // the topics whose whole name matches, sorted; nil: not resolved yet
	// As in Kafka, the rights of one member count for all with this expression: `sees` is from the newest heartbeat. It is not stored, so `heard`
	// is false in a restored group.
	heard bool
	sees  func(topic string) bool
}

// Limits for regular expressions. The time to match a name grows with the number of instructions in the compiled expression. The goroutine that
// matches the names serves all groups, so the matching must be quick.
const (
	maxPattern      = 10_000 // bytes
	maxInstructions = 10_000
	maxWildcards    = 200 // instructions that match several characters; the time for each character of a name grows with their number
)

// expression compiles a regular expression. If `text` is empty, or if a member already subscribes to this expression, the result is nil without
// an error. As in Kafka, the syntax is that of RE2.
func (g *Group) expression(text string) (*regexp.Regexp, error) {
	if text == "" || g.patterns[text] != nil {
		return nil, nil
	}
	e, reason := compile(text)
	if reason != "" {
		return nil, membership.Refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", text, reason)
	}
	return e, nil
}

// compile returns an expression that matches whole names, or the reason why it refuses the text.
func compile(text string) (e *regexp.Regexp, reason string) {
	if len(text) > maxPattern {
		return nil, "expression is too long"
	}
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		if e, ok := err.(*syntax.Error); ok {
			return nil, e.Code.String()
		}
		return nil, err.Error()
	}
	if program, err := syntax.Compile(parsed.Simplify()); err != nil || len(program.Inst) > maxInstructions || wildcards(program) > maxWildcards {
		return nil, "expression is too large"
	}
	if e, err = regexp.Compile(`\A(?:` + text + `)\z`); err != nil {
		return nil, err.Error()
	}
	return e, ""
}

func wildcards(p *syntax.Prog) (n int) {
	for _, i := range p.Inst {
		if i.Op == syntax.InstRuneAny || i.Op == syntax.InstRuneAnyNotNL || i.Op == syntax.InstRune && len(i.Rune) > 1 {
			n++
		}
	}
	return n
}

func (p *pattern) resolve(topics Topics) {
	p.topics = []string{}
	for name := range topics.Names() {
		if p.expression.MatchString(name) && (p.sees == nil || p.sees(name)) {
			p.topics = append(p.topics, name)
		}
	}
	slices.Sort(p.topics)
}

// hear notes the rights of a member with this regular expression.
func (g *Group) hear(text string, sees func(topic string) bool) {
	p := g.patterns[text]
	if p == nil {
		return
	}
	if !p.heard && p.topics != nil { // see resolvePatterns
		p.topics, g.seen, g.lookAt = nil, -1, time.Time{}
	}
	p.heard, p.sees = true, sees
}

// targeted returns a function that reports whether a topic is in the target of a member with this regular expression.
func (g *Group) targeted(text string, topics Topics) func(topic string) bool {
	ids := make(map[TopicID]bool)
	for m := range g.members.All() {
		if m.Pattern == text {
			for id := range m.Target {
				ids[id] = true
			}
		}
	}
	return func(topic string) bool {
		id, _, _ := topics.Topic(topic)
		return ids[id]
	}
}

// forget drops a regular expression if no member subscribes to it any more.
func (g *Group) forget(text string) {
	if p := g.patterns[text]; p != nil && p.members == 0 {
		delete(g.patterns, text)
	}
}

// lookForNewTopics begins a new epoch if a subscribed topic was created, deleted or extended, or if a regular expression no longer matches the
// same topics as before. The more topics and expressions there are, the longer the matching takes, and the less often the group does it.
func (g *Group) lookForNewTopics(topics Topics, now time.Time) {
	if topics.Revision() == g.seen || now.Before(g.lookAt) || g.head.Epoch > g.head.AssignmentEpoch {
		return
	}
	g.seen = topics.Revision()
	changed := false // other rights can change what an expression matches, while the group as a whole keeps its topics
	if len(g.patterns) > 0 {
		changed = g.resolvePatterns(topics, true)
		count := len(g.patterns) * topics.Count()
		g.lookAt = now.Add(time.Second + time.Duration(count)*100*time.Microsecond)
	}
	if changed || g.hash(topics) != g.head.Metadata {
		g.members.Note(nil, grouphistory.Rebalance, grouphistory.TopicsChanged, "")
		g.nextEpoch()
	}
}

// resolvePatterns resolves the regular expressions that were not resolved before. If `all` is true, it resolves all of them again. It reports
// whether one of them matches other topics than before.
func (g *Group) resolvePatterns(topics Topics, all bool) (changed bool) {
	for text, p := range g.patterns {
		if p.expression == nil { // the group was restored
			p.expression, _ = compile(text)
		}
		if !p.heard { // without the rights of its members, the expression keeps the topics that it had
			p.sees = g.targeted(text, topics)
		}
		if p.expression != nil && (all || p.topics == nil) {
			before := p.topics
			p.resolve(topics)
			changed = changed || before != nil && !slices.Equal(before, p.topics)
		}
	}
	return changed
}

// subscribed returns the names of all subscribed topics, sorted. Some may not exist.
func (g *Group) subscribed() []string {
	list := slices.Collect(maps.Keys(g.names))
	for _, p := range g.patterns {
		list = append(list, p.topics...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Subscribes reports whether a member subscribes to a topic. A regular expression that is not resolved yet may match any topic.
func (g *Group) Subscribes(topic string) bool {
	if g.names[topic] > 0 {
		return true
	}
	for _, p := range g.patterns {
		if _, ok := slices.BinarySearch(p.topics, topic); ok || p.topics == nil {
			return true
		}
	}
	return false
}

// hash returns a hash of the subscribed topics. The store keeps this hash, so later versions must compute it in the same way.
func (g *Group) hash(topics Topics) uint64 {
	h := fnv.New64a()
	for _, name := range g.subscribed() {
		if id, partitions, ok := topics.Topic(name); ok {
			h.Write(binary.BigEndian.AppendUint32(id[:], uint32(partitions)))
		}
	}
	return h.Sum64()
}

// ids returns the topics to which a member subscribes.
func (g *Group) ids(m *Member, topics Topics) (list []TopicID) {
	add := func(names []string) {
		for _, name := range names {
			if id, _, ok := topics.Topic(name); ok {
				list = append(list, id)
			}
		}
	}
	add(m.Topics)
	if p := g.patterns[m.Pattern]; p != nil {
		add(p.topics)
	}
	return list
}

func (g *Group) assignorTopics(topics Topics, racks bool) (list []assignor.Topic) {
	for _, name := range g.subscribed() {
		if id, partitions, ok := topics.Topic(name); ok {
			t := assignor.Topic{ID: id, Partitions: partitions}
			if racks {
				t.Racks = topics.Racks(name)
			}
			list = append(list, t)
		}
	}
	return list
}
