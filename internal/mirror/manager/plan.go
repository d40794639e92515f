package manager

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/listoffsets"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
)

const (
	usualRate = 20 << 20         // bytes per second, for an estimate without a limit
	usualGap  = 10 * time.Minute // a mirror should survive an interruption of this length
	leaveOut  = "Skip it with --exclude."
)

// planner checks a new mirror.
type planner struct {
	m *Manager
	*Job
	s                  *survey
	plan               *mirror.Plan
	problems, warnings notes
}

// fillPlan also completes j.Spec and j.Topics.
func (m *Manager) fillPlan(ctx context.Context, j *Job, s *survey, plan *mirror.Plan) {
	j.Spec.ClusterID, j.Topics = s.clusterID, s.names
	plan.Spec = j.Spec
	p := &planner{m: m, Job: j, s: s, plan: plan}
	if p.checkAddresses(ctx); len(p.problems) == 0 { // each further question would wait for its timeout
		p.checkChoice()
		p.problems = slices.Concat(p.problems, j.checkNames(ctx, s), j.checkReading(ctx, s))
		p.checkRequests(ctx)
		p.measure(ctx)
		p.checkTopics(ctx)
		plan.Extras = s.account(ctx, j)
		plan.Problems, p.problems = p.problems, nil // for the steps to see
		for _, step := range m.steps(j) {
			if step.Plan != nil {
				if err := step.Plan(ctx, j, plan); err != nil {
					p.problems.add(step.Name, "", "", "%s: %v", step.Name, err)
				}
			}
		}
		p.warnings = append(p.warnings, j.queueWarnings(plan.Groups, anyTopic)...)
		p.checkCoordinators(ctx)
	}
	if plan.Exists {
		plan.Spec = j.Spec
	}
	plan.Problems, plan.Warnings = append(notes(plan.Problems), p.problems...).short(), append(p.warnings, plan.Warnings...).short()
}

// probing is the argument of rpc.ProbeMirror.
type probing struct {
	Spec    mirror.Spec
	Brokers []mirror.SourceBroker
}

type probed struct {
	Errors []string // for each broker of the source
	Free   int64    // -1: unknown
}

func (m *Manager) probe(ctx context.Context, q probing, login []byte) (probed, error) {
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	r := probed{Errors: make([]string, min(len(q.Brokers), maxBrokers)), Free: -1}
	client, err := m.o.Open(q.Spec, login)
	if err != nil {
		return r, err
	}
	defer client.Close()
	if _, err := client.Metadata(ctx, []string{}); err != nil {
		return r, err
	}
	each(len(r.Errors), func(i int) {
		if _, err := client.Ask(ctx, q.Brokers[i].ID, kmsg.NewPtrApiVersionsRequest()); err != nil {
			r.Errors[i] = err.Error()
		}
	})
	for _, dir := range m.o.Set.Dirs() {
		if space, err := dir.Space(); err == nil && space.Known() && dir.Offline() == nil {
			r.Free = plus(max(r.Free, 0), space.Available)
		}
	}
	return r, nil
}

// checkAddresses lets each of our brokers dial each of the source's, because any of them can lead.
func (p *planner) checkAddresses(ctx context.Context) {
	const remedy = "Every broker in this cluster must be able to reach the source's bootstrap address and all its advertised addresses."
	q := probing{p.Spec, p.s.brokers}
	p.plan.Brokers, p.plan.Free = slices.Clone(p.s.brokers), 0
	local := func(ctx context.Context) (probed, error) { return p.m.probe(ctx, q, p.Login) }
	for _, r := range askBrokers(ctx, p.m, sourceTimeout+patience, rpc.New(rpc.ProbeMirror, 0, q, p.Login), local) {
		if r.err != nil || min(p.plan.Free, r.result.Free) < 0 {
			p.plan.Free = -1
		} else {
			p.plan.Free = plus(p.plan.Free, r.result.Free)
		}
		if _, refused := errors.AsType[rpc.RejectedError](r.err); refused && errors.Is(r.err, kerr.ClusterAuthorizationFailed) {
			p.warnings.add("address", "", "Set blumfeld.mirror.allowed.hosts.", "broker %d cannot distinguish brokers from clients, so its connectivity to the source was not checked", r.broker)
			continue
		} else if r.err != nil {
			p.problems.add("address", "", remedy, "broker %d cannot reach the source: %v", r.broker, r.err)
			continue
		}
		for i, text := range r.result.Errors {
			if b := &p.plan.Brokers[i]; text != "" {
				b.UnreachableFrom = append(b.UnreachableFrom, r.broker)
				p.problems.add("address", "", remedy, "broker %d cannot reach source broker %d at %s: %s", r.broker, b.ID, b.Address, text)
			}
		}
	}
	for _, b := range p.Image.Brokers() {
		if b.Fenced {
			p.plan.Free = -1
			p.warnings.add("address", "", "", "broker %d is down, so its disk space and connectivity to the source were not checked", b.ID)
		}
	}
}

func (p *planner) checkChoice() {
	for _, n := range p.s.unusable {
		p.problems.add(n.Kind, n.Topic, leaveOut, "%s", n.Text)
	}
	const remedy = "Check the topic name, and that the mirror's user has Describe on the topic."
	for _, pattern := range p.Spec.Topics {
		switch {
		case slices.ContainsFunc(p.Topics, mirror.Patterns{pattern}.Match) || p.Spec.Exclude.Match(pattern):
		case metadata.IsInternalTopic(pattern):
			p.problems.add("not_copied", pattern, "", "this internal topic is specific to each cluster; group offsets are copied separately")
		case strings.ContainsAny(pattern, "*?["):
			p.warnings.add("missing", "", remedy, "no source topic matches %q yet", pattern)
		default:
			p.problems.add("missing", "", remedy, "topic %q not found on the source", pattern)
		}
	}
}

// checkNames returns why topics of this cluster cannot make way for j.Topics.
func (j *Job) checkNames(ctx context.Context, s *survey) (problems notes) {
	cycles := s.cycles(ctx, j, j.Topics)
	for _, name := range j.Topics {
		here := j.here(name)
		switch twin, _ := j.Image.TopicByID(s.topics[name].id); {
		case cycles[name].Kind != "":
			problems = append(problems, cycles[name])
		case twin != nil && twin != here:
			problems.add(kindExists, name, "", "the source topic has the same ID as topic %s on this cluster", twin.Name)
		case here != nil && here.Mirrored() && j.count(here, anyPhase) == 0:
			problems.add(kindExists, name, "Promote the topic first, or exclude it.", "another mirror is already copying a topic with this name")
		}
	}
	return problems
}

// checkReading fetches from each of j.Topics, because not every source tells a client its rights.
func (j *Job) checkReading(ctx context.Context, s *survey) (problems notes) {
	names, denied, answered := make(map[[16]byte]string), make(map[string]bool), make(map[string]bool)
	for _, name := range j.Topics {
		names[s.topics[name].id] = name
	}
	err := s.askLeaders(ctx, j.Topics, func(places []Place) kmsg.Request {
		r := kmsg.NewPtrFetchRequest()
		r.ReplicaID, r.MaxBytes, r.SessionEpoch = -1, 1, -1
		for _, at := range slices.CompactFunc(slices.Clone(places), func(a, b Place) bool { return a.Topic == b.Topic }) {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = at.Partition, 1
			r.Topics = append(r.Topics, kmsg.FetchRequestTopic{Topic: at.Topic, TopicID: s.topics[at.Topic].id, Partitions: []kmsg.FetchRequestTopicPartition{p}})
		}
		return r
	}, func(out kmsg.Response) {
		for _, t := range out.(*kmsg.FetchResponse).Topics {
			if name := cmp.Or(t.Topic, names[t.TopicID]); len(t.Partitions) > 0 && s.topics[name] != nil {
				answered[name], denied[name] = true, denied[name] || t.Partitions[0].ErrorCode == kerr.TopicAuthorizationFailed.Code
			}
		}
	})
	for _, name := range j.Topics {
		switch {
		case denied[name]:
			problems.add("rights", name, "Grant the mirror's user Read on the topic.", "the mirror's user is not authorized to read the topic")
		case !answered[name] && err != nil:
			problems.add("source", name, "", "cannot fetch from the source: %v", err)
		case j.here(name) != nil && slices.Min(s.topics[name].leaders) < 0:
			problems.add("source", name, "", "a partition has no leader on the source, so this cluster may hold its only remaining copy")
		}
	}
	return problems
}

// checkRequests tries the other requests without which no record is copied.
func (p *planner) checkRequests(ctx context.Context) {
	if _, err := p.s.ends(ctx, p.Topics); mirror.Refused(err) {
		p.problems.add("source", "", "", "mirroring requires ListOffsets: %v", err)
	}
	var answered error
	err := p.s.askLeaders(ctx, p.Topics, func(places []Place) kmsg.Request {
		at, r := places[0], kmsg.NewPtrOffsetForLeaderEpochRequest()
		epoch := p.s.topics[at.Topic].epochs[at.Partition]
		r.ReplicaID, r.Topics = -1, []kmsg.OffsetForLeaderEpochRequestTopic{{
			Topic: at.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: at.Partition, CurrentLeaderEpoch: epoch, LeaderEpoch: epoch}},
		}}
		return r
	}, func(out kmsg.Response) {
		for _, t := range out.(*kmsg.OffsetForLeaderEpochResponse).Topics {
			for _, p := range t.Partitions {
				answered = cmp.Or(answered, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	})
	if err = cmp.Or(err, answered); mirror.Refused(err) {
		p.problems.add("source", "", "Before Kafka 2.3, this API requires the ClusterAction permission.", "mirroring requires OffsetForLeaderEpoch to detect lost records: %v", err)
	}
	const stableOffsets = 7 // KIP-447
	if p.Spec.Since == 0 && p.s.client.Lacks(kmsg.OffsetFetch, stableOffsets) {
		p.warnings.add("old_source", "", "Wait for all transactions to complete before promoting.", "the source is older than Kafka 2.5, so it does not report offset commits that are pending in open transactions")
	}
}

// measure estimates the sizes of the topics. What the source does not tell stays unknown.
func (p *planner) measure(ctx context.Context) {
	starts, _, _ := p.s.list(ctx, p.Topics, listoffsets.Earliest, uncommitted)
	ends, _ := p.s.ends(ctx, p.Topics)
	from, sizes := starts, p.s.sizes(ctx, p.Topics)
	if p.Spec.Since > 0 {
		from, _, _ = p.s.list(ctx, p.Topics, p.Spec.Since, uncommitted)
	}
	p.plan.Bytes = 0
	for _, name := range p.Topics {
		t := mirror.PlannedTopic{Name: name, Partitions: len(ends[name])}
		for n, end := range ends[name] {
			if first := from[name][n]; 0 <= first && first < end {
				share := float64(end-first) / float64(max(end-starts[name][n], end-first))
				t.Records, t.Bytes = plus(t.Records, end-first), plus(t.Bytes, int64(share*float64(sizes[name][n])))
			}
		}
		if slices.Min(sizes[name]) < 0 {
			t.Bytes, p.plan.Bytes = -1, -1
		} else if p.plan.Bytes >= 0 {
			p.plan.Bytes = plus(p.plan.Bytes, t.Bytes)
		}
		p.plan.Topics = append(p.plan.Topics, t)
	}
	if p.plan.Bytes < 0 {
		p.warnings.add("room", "", "Grant the mirror's user Describe on the source cluster.", "the source did not report all partition sizes, so disk space was not checked")
	}
}

func (s *survey) sizes(ctx context.Context, topics []string) offsets {
	sizes := s.unknown(topics)
	_ = s.askLeaders(ctx, topics, func(places []Place) kmsg.Request {
		r := kmsg.NewPtrDescribeLogDirsRequest()
		for i, at := range places {
			if i == 0 || places[i-1].Topic != at.Topic {
				r.Topics = append(r.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: at.Topic})
			}
			t := &r.Topics[len(r.Topics)-1]
			t.Partitions = append(t.Partitions, at.Partition)
		}
		return r
	}, func(out kmsg.Response) {
		for _, dir := range out.(*kmsg.DescribeLogDirsResponse).Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					if !p.IsFuture {
						sizes.set(t.Topic, p.Partition, min(p.Size, 1<<60))
					}
				}
			}
		}
	})
	return sizes
}

// checkTopics tries the creation of each topic, and adds up its replicas.
func (p *planner) checkTopics(ctx context.Context) {
	theirs, err := p.s.configs(ctx, p.Topics)
	if err != nil {
		p.problems.add("source", "", "", "cannot read the topic configurations: %v", err)
		return
	}
	c := newConfigurer(p.Spec, p.m.o.Values(), p.m.o.Controller.Image().Format())
	var needed int64
	for _, t := range p.plan.Topics {
		here := p.here(t.Name)
		if p.owns(here) {
			continue
		}
		configs, now := c.follow(t.Name, theirs[t.Name], nil, taken{Anew: true})
		if list, told := theirs[t.Name]; told && len(list) == 0 && p.Spec.Since == 0 && p.Spec.Configs[config.TopicCleanupPolicy.Name()] == "" {
			p.problems.add("rights", t.Name, "Grant the mirror's user DescribeConfigs on the topic, or set --config cleanup.policy=POLICY.",
				"cannot read the source topic's configuration, so its retention and compaction settings are unknown")
		} else {
			p.warnings = append(p.warnings, now.Warnings...)
		}
		p.checkCleaning(t.Name, theirs[t.Name])
		if here != nil {
			p.plan.Replace = append(p.plan.Replace, t.Name)
		} else {
			tried, _ := p.m.o.Controller.CreateTopics(ctx, []controller.NewTopic{
				{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: cmp.Or(p.Spec.ReplicationFactor, -1), Configs: configs},
			}, true)
			if here = tried[0].Topic; tried[0].Err != nil {
				p.problems.add("not_copied", t.Name, "", "cannot create the topic on this cluster: %v", tried[0].Err)
				continue
			}
		}
		if !config.TopicRemoteStorageEnable.Of(c.values, configs) && !p.Image.Tiered(here) {
			for range here.ReplicationFactor() {
				needed = plus(needed, t.Bytes)
			}
		}
	}
	if p.plan.Bytes >= 0 {
		p.plan.Needed = needed
	}
	if p.plan.Free >= 0 && needed > p.plan.Free {
		p.problems.add("room", "", "Add disks, choose fewer topics or replicas, or use tiered storage.", "the replicas need %d MiB, but the disks have only %d MiB free", needed>>20, p.plan.Free>>20)
	}
}

// checkCoordinators tries the topics that the first group and the first transaction create. Those may come only after the promotion.
func (p *planner) checkCoordinators(ctx context.Context) {
	names := []string{metadata.ConsumerOffsetsTopic, metadata.TransactionStateTopic}
	if slices.ContainsFunc(p.plan.Groups, func(g mirror.Group) bool { return g.Share }) {
		names = append(names, metadata.ShareGroupStateTopic)
	}
	for _, name := range names {
		t, _ := p.m.o.Internal(p.m.o.Values(), name)
		if tried, _ := p.m.o.Controller.CreateTopics(ctx, []controller.NewTopic{t}, true); p.here(name) == nil && errors.Is(tried[0].Err, kerr.InvalidReplicationFactor) {
			p.warnings.add("coordinator", "", "Before migrating clients, add brokers or lower the topic's replication factor in the broker properties.",
				"this cluster cannot create %s: %v", name, tried[0].Err)
		}
	}
}

// checkCleaning warns if the source can remove records faster than they are copied.
func (p *planner) checkCleaning(topic string, theirs []sourceConfig) {
	if strings.HasSuffix(topic, "-repartition") && !p.Spec.FollowStart.Match(topic) {
		p.warnings.add("repartition", topic, "Pass --follow-start '*-repartition' to `mirror create` or `mirror alter`.",
			"Kafka Streams deletes these records after reading them: the mirrored topic would grow indefinitely, and mirroring would stop if it fell behind")
	}
	configs, _ := configurer{}.wish(topic, theirs)
	seconds := max(p.plan.Bytes, 0) / cmp.Or(p.Spec.Rate, usualRate)
	if kept := limit(configs[config.TopicDeleteRetentionMs.Name()]); strings.Contains(configs[config.TopicCleanupPolicy.Name()], "compact") && kept/1000-int64(usualGap.Seconds()) < seconds {
		p.warnings.add("tombstones", topic, "Increase delete.retention.ms on the source until the mirror is promoted.",
			"mirroring may stop if it lags for longer than delete.retention.ms (%d); the initial copy will take about %d s", kept, seconds+1)
	}
}
