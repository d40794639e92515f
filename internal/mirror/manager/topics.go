package manager

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/internal/mirror"
)

// synced is the outcome of one comparison of a mirror's topics with the source's.
type synced struct {
	problems, warnings notes

	taken     map[string]taken
	ops       []store.Op
	revisions map[string]int64
}

// kindExists marks a topic of the source whose name is in use here.
const kindExists = "exists"

// syncTopics gives the mirror the source's new topics, partitions and configurations, and renews j.Image.
func (m *Manager) syncTopics(ctx context.Context, j *Job, s *survey) (*synced, error) {
	if err := m.dropReplaced(ctx, j, s); err != nil {
		return nil, err
	}
	y := &synced{problems: slices.Clone(s.unusable), revisions: make(map[string]int64)}
	var err error
	if y.taken, err = m.readTaken(ctx, j); err != nil {
		return nil, err
	}
	image, err := m.o.Controller.Sync(ctx) // an older image would make a new topic look deleted
	if err != nil {
		return nil, err
	}
	j.Image = image
	fresh, followed := y.sort(ctx, j, s)
	theirs, err := s.configs(ctx, slices.Concat(fresh, followed))
	if err != nil {
		return nil, err
	}
	c := newConfigurer(j.Spec, m.o.Values(), image.Format())
	m.grow(ctx, j, s, y, c, slices.Concat(followed, fresh), theirs)
	m.configure(ctx, j, y, c, followed, theirs)
	if err := m.write(ctx, j, y.ops, y.revisions); err != nil && !errors.Is(err, errChanged) { // another broker was faster
		return nil, err
	}
	if err := m.allowOwnLimits(ctx, j, followed, y.taken); err != nil {
		return nil, err
	}
	j.Image = m.o.Controller.Image()
	for _, name := range j.topics((*metadata.Copy).ReadOnly) {
		y.warnings = append(y.warnings, y.taken[name].Warnings...)
	}
	return y, nil
}

// sort returns the topics that are new, and those that follow the source.
func (y *synced) sort(ctx context.Context, j *Job, s *survey) (fresh, followed []string) {
	var wanted []string
	for _, name := range s.names {
		here := j.here(name)
		switch last, known := y.taken[name]; {
		case j.owns(here):
			if j.count(here, (*metadata.Copy).Foreign) == len(here.Partitions) && s.topics[name].continues(here) {
				followed = append(followed, name)
			} else if !known {
				y.remember(j, name, taken{})
			}
		case j.siblingHas(here):
		case known && !last.Anew:
			y.warnings.add("deleted", name, j.command("resync", name)+" copies it again.", "the mirrored topic was deleted from this cluster")
		case j.Spec.Closed && !last.Anew:
			if here == nil || here.ID != s.topics[name].id {
				y.warnings.add(kindGrew, name, j.command("resync", name)+" copies it.", "the topic exists on the source but was not included in the promotion")
			}
		default:
			wanted = append(wanted, name)
		}
	}
	cycles := s.cycles(ctx, j, wanted)
	for _, name := range wanted {
		switch here := j.here(name); {
		case cycles[name].Kind != "" && here != nil && here.ID == s.topics[name].id: // the source copies it from here
		case cycles[name].Kind != "":
			y.problems = append(y.problems, cycles[name])
		case here != nil:
			y.problems.add(kindExists, name, j.command("resync", name)+" replaces the local topic and keeps its logs as stray directories. "+j.command("alter", "--exclude", name)+" skips the topic.",
				"the source topic is not copied because this cluster already has a topic with that name")
		default:
			fresh = append(fresh, name)
		}
	}
	return fresh, followed
}

// siblingHas reports whether a topic belongs to another mirror of the same source. t can be nil.
func (j *Job) siblingHas(t *metadata.Topic) bool {
	if t == nil || t.Partitions[0].Copy == nil || j.count(t, anyPhase) > 0 {
		return false
	}
	stored, _ := j.Image.Mirrors().Get(t.Partitions[0].Copy.Mirror)
	other, err := mirror.Decode(stored)
	return err == nil && other.ClusterID == j.Spec.ClusterID
}

func (y *synced) remember(j *Job, topic string, now taken) {
	last, known := y.taken[topic]
	if op := j.putTaken(topic, now); !known || !bytes.Equal(op.Value, encode(last)) {
		y.ops, y.revisions[op.Key], y.taken[topic] = append(y.ops, op), last.revision, now
	}
}

// grow creates topics and partitions.
func (m *Manager) grow(ctx context.Context, j *Job, s *survey, y *synced, c configurer, names []string, theirs map[string][]sourceConfig) {
	room := maxPartitions // the source can show other topics each time, and none is ever deleted here
	for t := range j.Image.Topics() {
		room -= j.count(t, anyPhase)
	}
	var list []controller.MirroredTopic
	born := make(map[string]taken)
	for _, name := range names {
		there, here := s.topics[name], j.here(name)
		more := len(there.epochs) - j.count(here, anyPhase)
		t := controller.MirroredTopic{Name: name, ID: there.id, ReplicationFactor: cmp.Or(j.Spec.ReplicationFactor, -1)}
		switch configs, told := theirs[name]; {
		case more <= 0:
			continue
		case more > room:
			y.problems.add("not_copied", name, "Delete mirrored topics that are no longer needed.", "the mirror would have more than %d partitions", maxPartitions)
			continue
		case here == nil && !told:
			y.problems.add("pending", name, "", "the source has not returned the configuration of this new topic yet")
			continue
		case here == nil:
			t.Configs, born[name] = c.follow(name, configs, nil, taken{Anew: true})
		}
		for _, epoch := range there.epochs {
			t.LeaderEpochs = append(t.LeaderEpochs, mirror.EpochAbove(0, epoch))
		}
		list, room = append(list, t), room-more
	}
	if len(list) == 0 {
		return
	}
	for i, err := range m.o.Controller.MirrorTopics(ctx, j.Spec.Name, j.Revision, list) {
		if now, isNew := born[list[i].Name]; err != nil {
			y.problems.add("pending", list[i].Name, "", "cannot create the topic or its new partitions on this cluster: %v", err)
		} else if isNew {
			y.remember(j, list[i].Name, now)
		}
	}
}

// configure follows the changes of configurations. It remembers a value only after the topic has it.
func (m *Manager) configure(ctx context.Context, j *Job, y *synced, c configurer, names []string, theirs map[string][]sourceConfig) {
	var changes []controller.ConfigChange
	var after []taken
	for _, name := range names {
		here := j.here(name)
		configs, told := theirs[name]
		if j.count(here, stopped) > 0 { // the source can have another topic
			continue
		} else if !told { // after a promotion, an old retention would remove what the source keeps
			y.problems.add("pending", name, j.forceRemedy(name), "cannot read the source topic's configuration")
			continue
		}
		next, now := c.follow(name, configs, here.Configs, y.taken[name])
		if maps.Equal(next, here.Configs) {
			y.remember(j, name, now)
			continue
		}
		change := controller.ConfigChange{Resource: metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}, Replace: true}
		change.Permit = func(before, _ map[string]string) error {
			if t, ok := m.o.Controller.Image().Topic(name); !ok || !t.Mirrored() || !maps.Equal(before, here.Configs) && !maps.Equal(before, next) {
				return errChanged
			}
			return nil
		}
		for key, value := range next {
			change.Ops = append(change.Ops, controller.ConfigOp{Key: key, Value: value})
		}
		changes, after = append(changes, change), append(after, now)
	}
	if len(changes) == 0 {
		return
	}
	errs, _ := m.o.Controller.AlterConfigs(ctx, changes, false)
	for i, err := range errs {
		if name := changes[i].Resource.Name; err == nil {
			y.remember(j, name, after[i])
		} else {
			y.problems.add("config_failed", name, "", "cannot apply the source's configuration: %v", err)
		}
	}
}
