package manager

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
	"blumfeld/security/acl"
)

const (
	kindGrew   = mirror.KindGrew
	grewRemedy = "Migrate the clients that still use the source. Records written there after promotion are not copied."
	// grace is how long an error is taken for an election.
	grace = 3 * time.Second
)

// recent returns the newest image, unless the store takes too long to confirm it.
func (m *Manager) recent(ctx context.Context) *metadata.Image {
	ctx, cancel := context.WithTimeout(ctx, glance)
	defer cancel()
	_, _ = m.o.Controller.Sync(ctx)
	return m.o.Controller.Image()
}

// Status does not ask the source, and waits only briefly for brokers.
func (m *Manager) Status(ctx context.Context, name string) (mirror.Status, error) {
	return m.statusIn(ctx, m.recent(ctx), name)
}

func (m *Manager) statusIn(ctx context.Context, image *metadata.Image, name string) (mirror.Status, error) {
	j, err := load(image, name)
	if err != nil {
		return mirror.Status{}, err
	}
	return j.status(m.gather(ctx, j, glance, true)), nil
}

func (m *Manager) serveStatus(ctx context.Context, n mirror.Named, _ []byte, rights rpc.Rights) (mirror.Status, error) {
	s, err := m.Status(ctx, n.Name)
	return visible(s, rights), err
}

func (m *Manager) serveList(ctx context.Context, _ struct{}, _ []byte, rights rpc.Rights) (mirror.List, error) {
	image := m.recent(ctx)
	var names []string
	for name := range image.Mirrors().All() {
		names = append(names, name)
	}
	slices.Sort(names)
	all := make([]mirror.Status, len(names))
	each(len(names), func(i int) {
		s, _ := m.statusIn(ctx, image, names[i]) // the image has it
		for n := range s.Topics {
			s.Topics[n].Partitions = nil
		}
		for n := range s.Groups {
			s.Groups[n].Offsets = nil
		}
		s.LeftOut = nil
		all[i] = visible(s, rights)
	})
	return mirror.List{Mirrors: all}, nil
}

// visible leaves out the topics and groups that the caller may not describe. Whoever may change mirrors sees all.
func visible(s mirror.Status, rights rpc.Rights) mirror.Status {
	if rights.May(acl.Alter, acl.Cluster()) {
		return s
	}
	hidden := func(topic string) bool { return topic != "" && !rights.May(acl.Describe, acl.Topic(topic)) }
	hiddenGroup := func(name string) bool { return !rights.May(acl.Describe, acl.Group(name)) }
	mayDescribeConfigs := func(group string) bool {
		return !hiddenGroup(group) && rights.May(acl.DescribeConfigs, acl.Group(group))
	}
	s.Topics = slices.DeleteFunc(s.Topics, func(t mirror.TopicStatus) bool { return hidden(t.Name) })
	for _, list := range []*[]mirror.Note{&s.Problems, &s.Warnings, &s.Unknowns} {
		*list = slices.DeleteFunc(*list, func(n mirror.Note) bool {
			return hidden(n.Topic) || (n.Group != "" && !mayDescribeConfigs(n.Group))
		})
	}
	for _, list := range []*mirror.Patterns{&s.Spec.Topics, &s.Spec.Exclude, &s.Spec.FollowStart} {
		*list = slices.DeleteFunc(*list, func(p string) bool { return p != "*" && hidden(p) })
	}
	s.Spec.Groups, s.Spec.ExcludeGroups = slices.DeleteFunc(s.Spec.Groups, hiddenGroup), slices.DeleteFunc(s.Spec.ExcludeGroups, hiddenGroup)
	s.Groups = slices.DeleteFunc(s.Groups, func(g mirror.Group) bool { return hiddenGroup(g.Name) })
	s.LeftOut = slices.Clone(s.LeftOut)
	for i, l := range s.LeftOut {
		s.LeftOut[i].Topics, s.LeftOut[i].Groups = slices.DeleteFunc(slices.Clone(l.Topics), hidden), slices.DeleteFunc(slices.Clone(l.Groups), hiddenGroup)
		s.LeftOut[i].More += len(l.Topics) + len(l.Groups) - len(s.LeftOut[i].Topics) - len(s.LeftOut[i].Groups)
	}
	for i, g := range s.Groups {
		if !mayDescribeConfigs(g.Name) {
			s.Groups[i].Queue = mirror.Queue{}
		}
		s.Groups[i].Offsets = slices.DeleteFunc(slices.Clone(g.Offsets), func(o mirror.GroupOffset) bool { return hidden(o.Topic) })
	}
	return s
}

func (j *Job) status(progress map[Place]mirror.Progress, last *polled) mirror.Status {
	s := mirror.Status{Spec: j.Spec, SecondsLeft: -1, Contact: last.Heard.Contact, Topics: []mirror.TopicStatus{}, Extras: merge([]mirror.Extras{last.Account, last.Extras})}
	problems := j.problems(last)
	sourceFails := slices.ContainsFunc(problems, func(n mirror.Note) bool { return n.Kind == "source" })
	switch {
	case j.done():
		s.State = mirror.Promoted
	case j.damage != nil:
		s.State = mirror.Stopped
	case j.Spec.Paused:
		s.State = mirror.Paused
	case len(problems) > 0:
		s.State = mirror.Troubled
	default:
		s.State = mirror.CaughtUp
	}
	for _, name := range j.topics(anyPhase) {
		t := mirror.TopicStatus{Name: name, Sum: mirror.Sum{State: mirror.Promoted}}
		var told string // partitions often have the same trouble
		for at, state := range j.partitions([]string{name}, anyPhase) {
			p := j.partitionStatus(at, state, progress, last.Heard)
			if p.State == mirror.Stopped {
				problems = append(problems, j.stopNote(at, p))
			} else if p.State == mirror.Troubled && p.Trouble != told && (!sourceFails || p.End < 0) {
				problems.addAt("trouble", at, "", "%s", p.Trouble)
				told = p.Trouble
			}
			if p.Contact.After(s.Contact) {
				s.Contact = p.Contact
			}
			t.Partitions = append(t.Partitions, p)
			count(&t.Sum, p)
			count(&s.Sum, p)
		}
		s.Topics = append(s.Topics, t)
	}
	if !j.Spec.Paused {
		s.BytesPerSecond = last.BytesPerSecond
	}
	if s.State == mirror.CaughtUp || s.State == mirror.Promoted {
		s.SecondsLeft, s.Percent = 0, 100
	} else if s.State == mirror.Copying && s.Unknown == 0 && last.Gain > 0 {
		s.SecondsLeft = int64(min(math.Ceil(float64(s.Lag)/last.Gain), math.MaxInt32))
	}
	if (last.Pending || last.At.IsZero()) && !j.Spec.Paused && !j.done() {
		s.Unknowns = append(s.Unknowns, mirror.Note{Kind: mirror.KindPending, Text: "the source's topics and groups have not been compared with this cluster's yet"})
	}
	queues := j.queueWarnings(s.Groups, anyTopic)
	s.Problems, s.Warnings = problems.short(), slices.Concat(j.warnings(last), s.Warnings, queues).short()
	return s
}

// problems returns those of a poll that still matter.
func (j *Job) problems(last *polled) (all notes) {
	if j.damage != nil {
		all.add("damaged", "", j.forceRemedy(), "%v", j.damage)
	}
	if j.Spec.Restored && !j.done() {
		all = append(all, j.restoredNote())
	}
	if j.Spec.Paused || j.done() {
		return all
	}
	return slices.DeleteFunc(slices.Concat(last.Problems, last.Failures), func(n mirror.Note) bool { return n.Kind == kindExists && j.owns(j.here(n.Topic)) })
}

func (j *Job) restoredNote() mirror.Note {
	return mirror.Note{Kind: "restored", Text: "the mirror is paused because this cluster's metadata was rolled back", Remedy: mirror.RestoredRemedy(j.Spec.Name)}
}

// warnings returns those of a poll, unless a resync has answered them.
func (j *Job) warnings(last *polled) notes {
	return slices.DeleteFunc(slices.Concat(j.growth(last.Heard.Ends), j.expired(j.topics(anyPhase)), last.Warnings), func(n mirror.Note) bool {
		return (n.Kind == "deleted" || n.Kind == kindGrew) && j.count(j.here(n.Topic), (*metadata.Copy).Foreign) > 0
	})
}

func (j *Job) stopNote(at Place, p mirror.PartitionStatus) mirror.Note {
	text := fmt.Sprintf("partition %d stopped: %s", at.Partition, p.Stop.Explain())
	if p.Trouble != "" {
		text += " (" + p.Trouble + ")"
	}
	return mirror.Note{Kind: "stopped", Topic: at.Topic, Text: text, Remedy: mirror.StopRemedy(j.Spec.Name, at.Topic)}
}

func (j *Job) partitionStatus(at Place, state *metadata.PartitionState, progress map[Place]mirror.Progress, h heard) mirror.PartitionStatus {
	c, p := state.Copy, mirror.PartitionStatus{Leader: state.Leader, Lag: -1}
	var answered bool
	if p.Progress, answered = progress[at]; !answered {
		p.Progress = unknownProgress(at, state)
	}
	if end := h.Ends.at(at); end >= 0 && h.Contact.After(p.Contact) {
		p.SourceEnd, p.Contact = end, h.Contact
	}
	if !c.Foreign() {
		p.End, p.SourceEnd = c.Cut, max(p.SourceEnd, c.SourceEnd)
	}
	if p.End == 0 && c.Foreign() { // a new copy takes its start with its first records
		p.Lag = max(p.SourceEnd-max(p.SourceStart, p.Reached, 0), -1)
	} else if p.End >= 0 && p.SourceEnd >= 0 {
		p.Lag = max(p.SourceEnd-max(p.End, p.Reached), 0)
	}
	age := time.Since(time.UnixMilli(c.FreshAt)).Abs() // a time from a clock that was ahead must not hide trouble for hours
	switch {
	case !c.ReadOnly():
		p.State = mirror.Promoted
	case !c.Foreign():
		p.State = mirror.Promoting
	case replaced(c) && len(c.Uncleared) > 0:
		p.State, p.Trouble = mirror.Troubled, fmt.Sprintf("waiting for brokers %v to move the old log aside", c.Uncleared)
	case c.Stop != "":
		p.State, p.Stop = mirror.Stopped, mirror.Stop(c.Stop)
	case j.Spec.Paused:
		p.State = mirror.Paused
	case state.Leader == metadata.NoLeader:
		p.State, p.Trouble = mirror.Troubled, "no leader on this cluster"
	case c.Awaits(state.Leader) && age < rarely: // many logs take a while to open, or to set aside
		p.State = mirror.Copying
	case !answered && age > grace:
		p.State, p.Trouble = mirror.Troubled, fmt.Sprintf("the leader, broker %d, has not reported progress", state.Leader)
	case p.Trouble != "" && time.Since(p.TroubleSince) > grace:
		p.State = mirror.Troubled
	case p.Reached < 0 || p.Lag != 0:
		p.State = mirror.Copying
	case time.Since(p.Contact) > pollEvery+sourceTimeout:
		p.State, p.Trouble = mirror.Troubled, "the source is not responding"
	default:
		p.State = mirror.CaughtUp
	}
	if p.Lag == 0 && (p.State == mirror.Troubled || p.State == mirror.Paused) { // the source can have grown unseen
		p.Lag = -1
	}
	return p
}

// count adds a partition to a sum.
func count(s *mirror.Sum, p mirror.PartitionStatus) {
	order := []mirror.State{mirror.Stopped, mirror.Paused, mirror.Troubled, mirror.Promoting, mirror.Copying, mirror.CaughtUp, mirror.Promoted}
	s.State = order[min(slices.Index(order, s.State), slices.Index(order, p.State))]
	switch {
	case p.State == mirror.Promoted || p.State == mirror.Promoting:
		s.Copied = plus(s.Copied, p.End-max(p.Start, 0))
	case p.Lag < 0:
		s.Copied, s.Unknown = plus(s.Copied, p.End-p.Start), s.Unknown+1
	default:
		s.Copied, s.Lag = plus(s.Copied, p.End-p.Start), plus(s.Lag, p.Lag)
	}
	if s.Percent = 100; s.KnownLag() < 0 {
		s.Percent = 0
	} else if s.Lag > 0 {
		s.Percent = math.Floor(1000*float64(s.Copied)/max(float64(s.Copied)+float64(s.Lag), 1)) / 10
	}
}

// plus adds a source's number to a sum, which does not overflow.
func plus(sum, n int64) int64 { return sum + min(max(n, 0), math.MaxInt64-sum) }

func promoted(c *metadata.Copy) bool { return !c.ReadOnly() }

// growth returns the promoted topics of which the source has more than the promotion knew.
func (j *Job) growth(ends offsets) (all notes) {
	for _, name := range j.topics(promoted) {
		var beyond int64
		var partitions []string
		for at, p := range j.partitions([]string{name}, promoted) {
			if end := ends.at(at); end > max(p.Copy.Cut, p.Copy.SourceEnd) {
				beyond, partitions = plus(beyond, end-p.Copy.Cut), append(partitions, fmt.Sprint(at.Partition))
			}
		}
		if beyond > 0 {
			all.add(kindGrew, name, grewRemedy, "the source is %d offsets past the cutover offset in partition %s", beyond, some(partitions))
		}
		if had := j.count(j.here(name), anyPhase); len(ends[name]) > had {
			all.add(kindGrew, name, grewRemedy, "the source now has %d partitions, but only %d were promoted", len(ends[name]), had)
		}
	}
	return all
}
