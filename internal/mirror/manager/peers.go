package manager

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
)

type reply[R any] struct {
	broker int32
	result R
	err    error
}

// askBrokers makes a call to all live brokers at once. `local` answers for this one.
func askBrokers[R any](ctx context.Context, m *Manager, limit time.Duration, call rpc.Call, local func(context.Context) (R, error)) (all []reply[R]) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, b := range m.o.Controller.Image().Brokers() {
		if !b.Fenced {
			all = append(all, reply[R]{broker: b.ID})
		}
	}
	each(len(all), func(i int) {
		r := &all[i]
		if r.broker == m.o.NodeID {
			r.result, r.err = local(ctx)
			return
		}
		p := m.o.Connect(r.broker) // on a shared connection, a call that waits would delay the others
		defer p.Close()
		_, r.err = call.Do(func(in kmsg.Request) (kmsg.Response, error) {
			out, err := p.Do(ctx, in, 0)
			return out.Body, err
		}, &r.result)
	})
	return all
}

// question is the argument of rpc.MirrorProgress.
type question struct {
	Name     string
	Revision int64 // the answer waits until the broker's partitions have it
	Polled   bool  // the answer includes the last poll
}

type report struct {
	Partitions []mirror.Progress
	Polled     *polled
	Now        time.Time `json:",omitzero"` // by the clock of the other times; older versions lack it
}

// at returns the report by a clock that showed `now` when it was made. So its times keep their ages, although wall clocks differ or jump.
func (r report) at(now time.Time) report {
	move := func(t time.Time) time.Time {
		if t.IsZero() || r.Now.IsZero() {
			return t
		}
		return now.Add(t.Sub(r.Now))
	}
	moved := report{Partitions: slices.Clone(r.Partitions), Now: now}
	for i, p := range r.Partitions {
		moved.Partitions[i].Contact, moved.Partitions[i].TroubleSince = move(p.Contact), move(p.TroubleSince)
	}
	if p := r.Polled; p != nil {
		moved.Polled = new(*p)
		moved.Polled.At, moved.Polled.Heard.Contact = move(p.At), move(p.Heard.Contact)
	}
	return moved
}

func (m *Manager) report(ctx context.Context, q question) (r report, err error) {
	if q.Revision > 0 {
		return r, m.o.Set.Await(ctx, q.Revision)
	}
	if r.Partitions = m.o.Progress(q.Name); q.Polled {
		r.Polled, r.Partitions = m.lastPoll(q.Name), append(r.Partitions, m.promotedHere(q.Name)...)
	}
	r.Now = time.Now()
	return r.at(r.Now), nil // JSON drops the monotonic readings
}

// promotedHere returns the starts of the promoted partitions that this broker leads.
func (m *Manager) promotedHere(name string) (all []mirror.Progress) {
	j := &Job{Spec: mirror.Spec{Name: name}, Image: m.o.Controller.Image()}
	for at, state := range j.partitions(j.topics(promoted), promoted) {
		if p, err := m.o.Set.GetByID(j.here(at.Topic).ID, at.Topic, at.Partition); err == nil && state.Leader == m.o.NodeID {
			known := unknownProgress(at, state)
			known.Start = p.Offsets().LogStart
			all = append(all, known)
		}
	}
	return all
}

func unknownProgress(at Place, state *metadata.PartitionState) mirror.Progress {
	return mirror.Progress{
		Topic: at.Topic, Partition: at.Partition, LeaderEpoch: state.LeaderEpoch,
		Start: -1, Stable: -1, End: -1, EndEpoch: -1, Reached: -1, SourceStart: -1, SourceEnd: -1,
	}
}

func (m *Manager) reports(ctx context.Context, limit time.Duration, q question) []reply[report] {
	return askBrokers(ctx, m, limit, rpc.New(rpc.MirrorProgress, 0, q, nil), func(ctx context.Context) (report, error) { return m.report(ctx, q) })
}

// gather returns what the leaders of j.Image know. With withPoll it also returns the last poll, or else what that has stored.
func (m *Manager) gather(ctx context.Context, j *Job, limit time.Duration, withPoll bool) (map[Place]mirror.Progress, *polled) {
	progress, last, asked := make(map[Place]mirror.Progress), new(polled), time.Now()
	for _, r := range m.reports(ctx, limit, question{Name: j.Spec.Name, Polled: withPoll}) {
		r.result = r.result.at(asked)
		for _, p := range r.result.Partitions {
			if t := j.here(p.Topic); t != nil && int(p.Partition) < len(t.Partitions) && t.Partitions[p.Partition].LeaderEpoch == p.LeaderEpoch {
				progress[Place{p.Topic, p.Partition}] = p
			}
		}
		if p := r.result.Polled; p != nil && p.At.After(last.At) {
			last = p
		}
	}
	if withPoll && last.At.IsZero() {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		last.Heard, _ = m.readHeard(ctx, j.Spec.Name) // then the ends are unknown
	}
	return progress, last
}

// setProgress fills j.Progress for j.Topics.
func (j *Job) setProgress(all map[Place]mirror.Progress) {
	j.Progress = make(map[Place]mirror.Progress, len(all))
	for at := range j.partitions(j.Topics, (*metadata.Copy).Foreign) {
		if p, ok := all[at]; ok {
			j.Progress[at] = p
		}
	}
}

// spread waits until all live brokers serve j.Topics as j.Image has them. It returns those that have not said so.
func (m *Manager) spread(ctx context.Context, j *Job) (late []reply[report]) {
	revision := max(j.Revision, 1) // that of the image can belong to a key that no broker watches
	for at, p := range j.partitions(j.Topics, anyPhase) {
		revision = max(revision, p.ModRevision, j.here(at.Topic).ModRevision)
	}
	return slices.DeleteFunc(m.reports(ctx, patience, question{Revision: revision}), func(r reply[report]) bool { return r.err == nil })
}

// patience is how long a call waits for the brokers, before it says what it waits for.
const patience = 3 * time.Second

// await renews j.Image until no partition of j.Topics is in this state, or the patience ends.
func (m *Manager) await(ctx context.Context, j *Job, state func(*metadata.Copy) bool) {
	for late := time.After(patience); ; {
		changed := m.o.Controller.Changed()
		if j.Image = m.o.Controller.Image(); !j.has(state) {
			return
		}
		select {
		case <-changed:
		case <-late:
			return
		case <-ctx.Done():
			return
		}
	}
}

// has reports whether a partition of j.Topics is in this state.
func (j *Job) has(state func(*metadata.Copy) bool) bool {
	return slices.ContainsFunc(j.Topics, func(name string) bool { return j.count(j.here(name), state) > 0 })
}
