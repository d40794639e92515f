package manager

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/listoffsets"
	"blumfeld/internal/lib/backoff"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/copier"
)

const (
	stillFor       = time.Second // the source's ends must stand still for so long
	attemptTimeout = 25 * time.Second
)

// promotion is one attempt. The phases of the partitions are all that the next one needs.
type promotion struct {
	m *Manager
	*Job
	named             mirror.Patterns // none: all
	extras            []mirror.Extras
	waiting, warnings notes
	stuck             bool
	acceptQueues      bool
	contact           time.Time
	seen              *survey // before the seal
	account           mirror.Extras
}

func (m *Manager) promote(ctx context.Context, args mirror.Promote) (mirror.Proof, error) {
	began := time.Now()
	proof, err := m.attempt(ctx, args)
	if _, final := errors.AsType[refusal](err); final {
		return proof, err
	} else if err != nil {
		proof.Name, proof.Done, proof.Waiting = args.Name, false, append(proof.Waiting, mirror.Note{Kind: "metadata", Text: err.Error()})
	}
	if !proof.Done && !proof.Stuck { // the caller comes back at once
		backoff.Sleep(ctx, stillFor-time.Since(began))
	}
	return proof, nil
}

func (m *Manager) attempt(ctx context.Context, args mirror.Promote) (mirror.Proof, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if err := checkPatterns(args.Topics); err != nil {
		return mirror.Proof{}, err
	}
	j, err := m.newest(ctx, args.Name)
	if err != nil {
		return mirror.Proof{}, err
	}
	p := &promotion{m: m, Job: j, named: args.Topics, acceptQueues: args.AcceptQueues, extras: make([]mirror.Extras, len(m.o.Steps))}
	var unusable error
	if j.Force = args.Force; !j.Force && !j.Spec.Paused {
		if j.Source, unusable = m.o.Open(j.Spec, j.Login); unusable == nil {
			defer j.Source.Close()
		}
	}
	switch missing := p.choose(); {
	case missing != nil && j.Source == nil:
		err = missing
	case missing == nil && !j.has((*metadata.Copy).Foreign) && (len(j.Topics) > 0 || j.Spec.Closed): // a repetition needs no source
	case j.Force:
		err = p.force(ctx)
	case j.Spec.Restored:
		p.stuck, p.waiting = true, notes{j.restoredNote()}
	case j.Spec.Paused && j.damage == nil:
		p.stuck = true
		p.waiting.add("paused", "", j.command("resume")+" lets it catch up. "+j.forceRemedy(), "the mirror is paused")
	case j.Source == nil:
		p.stuck = true
		p.waiting.add("source", "", j.sourceRemedy(), "%v", cmp.Or(j.damage, unusable))
	default:
		err = p.cutOver(ctx)
	}
	if err == nil && len(p.waiting) == 0 {
		err = p.finish(ctx)
	}
	return p.proof(), err
}

func (p *promotion) includes(topic string) bool { return len(p.named) == 0 || p.named.Match(topic) }

// choose finds the topics in the image. It returns an error if a name matches none.
func (p *promotion) choose() error {
	left := func(name string) bool { return !p.includes(name) }
	p.Topics, p.Last = slices.DeleteFunc(p.topics(anyPhase), left), !slices.ContainsFunc(p.topics((*metadata.Copy).Foreign), left)
	for _, name := range p.named {
		if !slices.ContainsFunc(p.Topics, mirror.Patterns{name}.Match) {
			return invalid("mirror %s has no topic %q", p.Spec.Name, name)
		}
	}
	return nil
}

// force seals the partitions as they are.
func (p *promotion) force(ctx context.Context) error {
	progress, last := p.m.gather(ctx, p.Job, patience, true)
	p.setProgress(progress)
	if p.Last {
		p.account = merge([]mirror.Extras{last.Account, {LeftOut: last.Extras.LeftOut, Unknowns: last.Extras.Unknowns}})
	}
	p.warnings = append(p.warnings, p.queueWarnings(last.Extras.Groups, p.includes)...) // the steps have no source
	for _, n := range last.Problems {
		if n.Topic != "" && p.includes(n.Topic) {
			p.warnings = append(p.warnings, n)
		}
	}
	if p.waiting = p.m.runSteps(ctx, p.Job, p.extras, func(s Step) hook { return s.BeforeSeal }); len(p.waiting) > 0 {
		return nil
	}
	return p.seal(ctx, func(at Place, state *metadata.PartitionState) copier.Cut {
		known := p.partitionStatus(at, state, progress, last.Heard)
		if p.contact.IsZero() || !known.Contact.IsZero() && known.Contact.Before(p.contact) {
			p.contact = known.Contact
		}
		return copier.Cut{End: known.End, SourceEnd: known.SourceEnd, Forced: true}
	})
}

// cutOver seals the partitions if they lack nothing, and the source is at rest.
func (p *promotion) cutOver(ctx context.Context) error {
	s, err := p.m.survey(ctx, p.Job)
	var y *synced
	if err == nil {
		y, err = p.m.syncTopics(ctx, p.Job, s)
	}
	if err != nil {
		p.waiting.add("source", "", p.sourceRemedy(), "%v", err)
		return nil
	}
	if err := p.choose(); err != nil {
		return err
	}
	p.checkTopics(y)
	first, _ := s.ends(ctx, p.Topics) // the second look reports errors
	if p.stuck || !backoff.Sleep(ctx, stillFor) {
		return ctx.Err()
	}
	if p.checkEnds(ctx, s, first); len(p.waiting) > 0 {
		return nil
	}
	if p.checkStarts(ctx, s); len(p.waiting) > 0 {
		return nil
	}
	if p.waiting = p.m.runSteps(ctx, p.Job, p.extras, func(s Step) hook { return s.BeforeSeal }); len(p.waiting) > 0 {
		return nil
	}
	if p.checkQueues(); len(p.waiting) > 0 {
		return nil
	}
	if s = p.checkAgain(ctx, s, first); len(p.waiting) > 0 {
		return nil
	}
	p.seen = s
	return p.seal(ctx, func(at Place, _ *metadata.PartitionState) copier.Cut {
		return copier.Cut{End: p.Progress[at].End, SourceEnd: first.at(at), SourceEpoch: s.topics[at.Topic].epochs[at.Partition]}
	})
}

// checkTopics notes what is stopped, or not copied at all.
func (p *promotion) checkTopics(y *synced) {
	for _, n := range y.problems {
		if slices.Contains(p.Topics, n.Topic) {
			p.waiting = append(p.waiting, n)
		} else if len(p.named) == 0 {
			n.Remedy = p.command("promote", "'*'") + " promotes the other topics. " + n.Remedy
			p.waiting, p.stuck = append(p.waiting, n), p.stuck || n.Kind == kindExists
		} else if p.includes(n.Topic) {
			p.warnings = append(p.warnings, n)
		}
	}
	for _, n := range y.warnings {
		if p.includes(n.Topic) && !slices.Contains(y.taken[n.Topic].Warnings, n) { // `finish` adds these
			p.warnings = append(p.warnings, n)
		}
	}
	for at, state := range p.partitions(p.Topics, stopped) {
		if !replaced(state.Copy) {
			p.waiting, p.stuck = append(p.waiting, p.stopNote(at, mirror.PartitionStatus{Stop: mirror.Stop(state.Copy.Stop)})), true
		}
	}
}

const writesRemedy = "Stop the producers, block their access to the source, or use --fence."

// checkEnds notes each partition whose copy is not at the source's end, or whose end is not the first one.
func (p *promotion) checkEnds(ctx context.Context, s *survey, first offsets) {
	stable, _, stableErr := s.list(ctx, p.Topics, listoffsets.Latest, committed)
	ends, err := s.ends(ctx, p.Topics)
	p.Image = p.m.o.Controller.Image()
	progress, _ := p.m.gather(ctx, p.Job, patience, false)
	p.setProgress(progress)
	open := make(map[Place]openTxn)
	defer func() { p.waiting = append(s.describeOpen(ctx, open), p.waiting...) }()
	for at, state := range p.partitions(p.Topics, (*metadata.Copy).Foreign) {
		own, end := p.partitionStatus(at, state, progress, heard{}), ends.at(at)
		switch {
		case !s.topics[at.Topic].continues(p.here(at.Topic)) && !replaced(state.Copy):
			p.stuck = p.stuck || !own.TroubleSince.IsZero() && time.Since(own.TroubleSince) > sourceTimeout // one broker of the source can be behind
			p.waiting.addAt("missing", at, p.forceRemedy(at.Topic), "the topic is no longer visible on the source")
		case min(end, stable.at(at), first.at(at)) < 0:
			p.waiting.addAt("source", at, "", "cannot get the source's end offset: %v", cmp.Or(err, stableErr, errors.New("the partition had no leader")))
		case end != first.at(at):
			p.waiting.addAt("writes", at, writesRemedy, "the source is still receiving records")
		case stable.at(at) != end:
			open[at] = openTxn{stable.at(at), time.Now()}
		case own.Reached < 0 || own.Reached > end || state.Copy.Stop != "":
			p.waiting.addAt("trouble", at, "", "%s", cmp.Or(own.Trouble, "the leader has not compared its log with the source yet"))
		case own.End < end && own.State == mirror.Troubled:
			p.waiting.addAt("trouble", at, p.forceRemedy(at.Topic), "%s", own.Trouble)
		case own.End < end:
			p.waiting.addAt("lag", at, "", "the mirror is %d offsets behind", end-own.End)
		}
	}
}

// checkAgain notes what the source has got while the steps ran, and returns its newest metadata.
func (p *promotion) checkAgain(ctx context.Context, before *survey, first offsets) *survey {
	p.contact = time.Now()
	s, err := p.m.survey(ctx, p.Job)
	if err != nil {
		p.waiting.add("source", "", p.sourceRemedy(), "%v", err)
		return nil
	}
	for _, name := range s.names {
		if old, t := before.topics[name], s.topics[name]; p.includes(name) && (old == nil || old.id != t.id || len(old.epochs) != len(t.epochs)) {
			p.waiting.add("pending", name, "", "the topic or some of its partitions were just created on the source")
		}
	}
	ends, _ := s.ends(ctx, p.Topics)
	for at := range p.partitions(p.Topics, (*metadata.Copy).Foreign) {
		if end := ends.at(at); end < 0 {
			p.waiting.addAt("source", at, "", "cannot get the source's end offset")
		} else if end != first.at(at) {
			p.waiting.addAt("writes", at, writesRemedy, "the source is still receiving records")
		}
	}
	return s
}

// seal leaves out the partitions whose leaders have not reported: the steps have not fitted the groups' offsets to their ends.
func (p *promotion) seal(ctx context.Context, cutOf func(Place, *metadata.PartitionState) copier.Cut) error {
	var changes []controller.CopyChange
	for at, seen := range p.partitions(p.Topics, (*metadata.Copy).Foreign) {
		if _, reported := p.Progress[at]; !reported {
			continue
		}
		cut := cutOf(at, seen)
		changes = append(changes, controller.CopyChange{Topic: p.here(at.Topic).ID, Partition: at.Partition, Edit: func(s *metadata.PartitionState) {
			// After a resync or an unclean election, the log is not the one that was checked.
			if s.Copy != nil && s.LeaderEpoch == seen.LeaderEpoch && s.Copy.Stop == seen.Copy.Stop {
				copier.Seal(s, cut)
			}
		}})
	}
	p.m.o.Logger.Info("promoting a mirror", "mirror", p.Spec.Name, "partitions", len(changes), "forced", p.Force)
	return p.m.o.Controller.ChangeCopies(ctx, changes)
}

// finish waits for the leaders of the sealed partitions, and then for all brokers.
func (p *promotion) finish(ctx context.Context) error {
	p.Image = p.m.o.Controller.Image()
	if len(p.topics((*metadata.Copy).Foreign)) == 0 && !p.Spec.Closed || p.Revision == 0 { // leaders work only for a stored mirror
		j, err := p.m.edit(ctx, p.Spec.Name, func(j *Job) error { j.Spec.Closed = true; return nil })
		if err != nil {
			return err
		}
		p.Spec, p.Revision = j.Spec, j.Revision
	}
	p.m.await(ctx, p.Job, func(c *metadata.Copy) bool { return c.Phase == metadata.Sealing })
	if err := p.choose(); err != nil { // a poll can have added a topic
		return err
	}
	if p.checkPromoted(ctx); len(p.waiting) > 0 {
		return nil
	}
	short, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	p.waiting = p.m.runSteps(short, p.Job, p.extras, func(s Step) hook { return s.AfterSeal })
	for _, r := range p.m.spread(ctx, p.Job) {
		p.waiting.add("broker", "", "", "broker %d has not confirmed that it accepts writes: %v", r.broker, r.err)
	}
	if len(p.waiting) == 0 && p.Last && p.Source != nil {
		p.accountFor(ctx)
	}
	h, err := p.m.readHeard(ctx, p.Spec.Name)
	if err != nil {
		return err
	}
	if p.contact.IsZero() { // a repetition
		p.contact = h.Contact
		p.warnings = append(p.warnings, slices.DeleteFunc(p.growth(h.Ends), func(n mirror.Note) bool { return !p.includes(n.Topic) })...)
	}
	p.warnings = append(p.warnings, p.expired(p.Topics)...)
	taken, err := p.m.readTaken(ctx, p.Job)
	for _, name := range p.Topics {
		p.warnings = append(p.warnings, taken[name].Warnings...)
	}
	return err
}

// accountFor tells what stays behind at the source.
func (p *promotion) accountFor(ctx context.Context) {
	var err error
	if p.seen == nil {
		short, cancel := context.WithTimeout(ctx, glance) // a repetition needs no source
		defer cancel()
		p.seen, err = p.m.survey(short, p.Job)
	}
	if err != nil {
		_, last := p.m.gather(ctx, p.Job, glance, true)
		p.account = last.Account
		p.warnings.add("source", "", "", "the list of skipped topics is from the last poll because the source is not responding: %v", err)
	} else {
		p.account = p.seen.account(ctx, p.Job)
	}
}

func (p *promotion) checkPromoted(ctx context.Context) {
	var progress map[Place]mirror.Progress
	if p.has((*metadata.Copy).ReadOnly) {
		progress, _ = p.m.gather(ctx, p.Job, glance, false)
	}
	const remedy = "Run `blumfeld cluster status` for details."
	for at, state := range p.partitions(p.Topics, anyPhase) {
		switch {
		case state.Leader == metadata.NoLeader:
			p.waiting.addAt("leader", at, remedy, "no leader on this cluster")
		case state.Copy.Foreign():
			p.waiting.addAt("pending", at, "", "its state changed during promotion, or its leader has not reported progress; checking again")
		case state.Copy.ReadOnly():
			p.waiting.addAt("replicas", at, remedy, "%s", cmp.Or(progress[at].Trouble, "the replicas have not confirmed the cutover offset yet"))
		}
	}
}

func (p *promotion) proof() mirror.Proof {
	proof := mirror.Proof{
		Name: p.Spec.Name, Done: len(p.waiting) == 0, Waiting: p.waiting.short(), Stuck: p.stuck, Contact: p.contact,
		Partitions: []mirror.Cut{}, Extras: merge(append([]mirror.Extras{p.account}, p.extras...)),
	}
	for at, state := range p.partitions(p.Topics, func(c *metadata.Copy) bool { return !c.ReadOnly() }) {
		c := state.Copy
		cut := mirror.Cut{
			Topic: at.Topic, Partition: at.Partition, End: c.Cut, SourceEnd: c.SourceEnd, Missing: max(c.SourceEnd-c.Cut, 0),
			Forced: c.Forced, Stop: mirror.Stop(c.Stop), Aborts: c.Aborts,
		}
		for _, t := range c.Aborted {
			cut.Aborted = append(cut.Aborted, mirror.AbortedTxn(t))
		}
		if !c.Forced && c.Cut > c.SourceEnd {
			p.warnings.addAt(kindGrew, at, grewRemedy, "the source received records during promotion")
		} else if !c.Forced && cut.Missing > 0 {
			p.warnings.addAt(mirror.KindLost, at, p.command("resync", at.Topic)+" recopies the topic.", "this cluster lost %d offsets during the promotion", cut.Missing)
		}
		proof.Partitions = append(proof.Partitions, cut)
	}
	queues := p.queueWarnings(proof.Groups, p.includes)
	proof.Warnings = slices.Concat(p.warnings, proof.Warnings, queues).short()
	return proof
}
