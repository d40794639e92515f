package evidence

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"blumfeld/broker/replica"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/doctor"
	"blumfeld/internal/grouphistory"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/security/acl"
)

// These bound a report.
const (
	maxGroups   = 1000
	maxMeasured = 1000
)

// Reporter answers the doctor.
type Reporter struct {
	Ledger *Ledger
	Set    *replica.Set
	Groups *group.Coordinator
	Caller func(rpc.Rights) acl.Client
	Now    func() time.Time
	// Pushed returns the metrics of the clients that the caller may see. It can be nil.
	Pushed func(q clientmetrics.Question, user string, rights rpc.Rights, now time.Time) clientmetrics.Report
	Queues *Queues // can be nil
}

// Serve is the handler of rpc.ReportEvidence.
func (p Reporter) Serve(_ context.Context, c rpc.Call, rights rpc.Rights) (any, []byte, error) {
	var q doctor.Query
	if err := json.Unmarshal(c.Args, &q); err != nil {
		return nil, nil, fmt.Errorf("malformed query: %.200v", err)
	}
	r := &doctor.Report{Node: p.Ledger.NodeID, Now: p.Now()}
	if !q.OnlyNode {
		p.Ledger.addSigns(r)
		caller := p.Caller(rights)
		hideSigns(r, rights, caller.Principal)
		for i, s := range r.Signs {
			r.Signs[i].Near = s.Client.Host == caller.Host || isLoopback(caller.Host) && isLoopback(s.Client.Host)
		}
		p.addLogs(r, rights) // before the offsets, which could otherwise seem overtaken
		p.addGroups(r, rights)
		p.addQueues(r, rights)
		if p.Pushed != nil {
			r.Measured = weightiest(p.Pushed(clientmetrics.Question{}, caller.Principal, rights, r.Now).Clients)
		}
	}
	return r, nil, nil
}

func weightiest(clients []clientmetrics.Client) []clientmetrics.Client {
	var byWeight [3][]clientmetrics.Client
	for _, c := range clients {
		weight := doctor.Weight(c)
		byWeight[weight] = append(byWeight[weight], c)
	}
	all := append(byWeight[2], byWeight[1]...)
	return all[:min(len(all), maxMeasured)]
}

func (l *Ledger) addSigns(r *doctor.Report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Dropped = make(map[doctor.Act]doctor.Moment)
	for act, at := range l.dropped {
		r.Dropped[act] = at.Sub(r.Now)
	}
	for _, stats := range l.stats {
		for k, s := range stats {
			k.program.ID = s.id
			r.Signs = append(r.Signs, doctor.Sign{
				Act: k.act, Client: k.program, Name: k.name, Code: k.code, Detail: s.detail, Count: s.count,
				First: s.first.Sub(r.Now), Last: s.last.Sub(r.Now), Newest: s.newest.Sub(r.Now), Open: s.open > 0,
				Altered: s.settings != l.settings(k.event),
			})
		}
	}
}

// hideSigns applies the ACLs. The right to describe a topic does not show who else uses it.
func hideSigns(r *doctor.Report, rights rpc.Rights, user string) {
	r.OnlyOwn = !rights.May(acl.Describe, acl.Cluster())
	r.Signs = slices.DeleteFunc(r.Signs, func(s doctor.Sign) bool {
		if s.Act == owns || r.OnlyOwn && s.Client.User != user {
			return true
		}
		switch s.Act {
		case doctor.Directed, doctor.Greeted, doctor.Lists, doctor.Arrives, doctor.Faulted, doctor.UsesLegacy, doctor.Disconnected:
			return false
		case doctor.SeeksGroup:
			return !rights.May(acl.Describe, acl.Group(s.Name))
		case doctor.Transacts, doctor.TakesOver, doctor.Fenced:
			return !rights.May(acl.Describe, acl.TransactionalID(s.Name))
		}
		return !rights.May(acl.Describe, acl.Topic(s.Name))
	})
	for i, s := range r.Signs {
		if s.Act == doctor.Refused && s.Client.User != user && !rights.May(acl.Read, acl.Topic(s.Name)) {
			r.Signs[i].Detail = "" // it can quote a record
		}
	}
}

// addLogs loads no idle log.
func (p Reporter) addLogs(r *doctor.Report, rights rpc.Rights) {
	r.Logs = make(map[string][]doctor.Log)
	for t := range p.Set.Image().Topics() {
		if t.Internal || !rights.May(acl.Describe, acl.Topic(t.Name)) {
			continue
		}
		policy, overridden := t.Configs["cleanup.policy"]
		emptyPolicy := overridden && policy == ""
		for i := range t.Partitions {
			if t.Partitions[i].Leader != r.Node {
				continue
			}
			partition, err := p.Set.Get(t.Name, int32(i))
			if err != nil {
				continue
			}
			at := partition.Offsets()
			times, written := partition.Trail().Marks()
			l := doctor.Log{Partition: int32(i), Start: at.LogStart, Stable: at.LastStable, End: at.HighWatermark, Written: min(written, at.HighWatermark)}
			l.NoCleanup = emptyPolicy && wasPromoted(&t.Partitions[i])
			for _, m := range times {
				l.Marks = append(l.Marks, doctor.WriteTime{At: time.UnixMilli(m.UnixMilli).Sub(r.Now), Offset: m.Offset})
			}
			r.Logs[t.Name] = append(r.Logs[t.Name], l)
		}
	}
}

// wasPromoted relies on History, which unlike Copy outlives the deletion of the mirror.
func wasPromoted(p *metadata.PartitionState) bool { return p.History != 0 && !p.Copy.ReadOnly() }

func (p Reporter) addGroups(r *doctor.Report, rights rpc.Rights) {
	hidden := func(topic string) bool { return !rights.May(acl.Describe, acl.Topic(topic)) }
	list := slices.DeleteFunc(p.Groups.Survey(), func(g group.Summary) bool { return !rights.May(acl.Describe, acl.Group(g.Group)) })
	slices.SortFunc(list, func(a, b group.Summary) int { return cmp.Or(b.Members-a.Members, cmp.Compare(a.Group, b.Group)) })
	r.Skipped = max(len(list)-maxGroups, 0)
	list = list[:len(list)-r.Skipped]
	p.Groups.AddOffsets(list)
	for _, listed := range list {
		observed, err := p.Groups.Observe(listed.Group)
		if err != nil { // it has just gone
			continue
		}
		g := doctor.Group{Group: observed, Offsets: make(map[string]map[int32]doctor.Commit)}
		g.Queue = p.queueSettings(listed, rights)
		g.Events = slices.DeleteFunc(g.Events, func(e grouphistory.Event) bool { return e.MemberID == "" || e.Kind == grouphistory.Rebalance })
		for i, e := range g.Events {
			if e.Reason != "" && !e.SaysSlow() {
				g.Events[i].Reason = "another" // it can name topics
			}
		}
		for i := range g.Members {
			m := &g.Members[i]
			had := len(m.Partitions)
			m.Topics, m.Partitions, m.Pattern = slices.DeleteFunc(slices.Clone(m.Topics), hidden), maps.Clone(m.Partitions), ""
			maps.DeleteFunc(m.Partitions, func(topic string, _ []int32) bool { return hidden(topic) })
			m.Opaque = m.Opaque || had > 0 && len(m.Partitions) == 0
		}
		for _, o := range listed.Offsets {
			if hidden(o.Topic) {
				continue
			}
			if g.Offsets[o.Topic] == nil {
				g.Offsets[o.Topic] = make(map[int32]doctor.Commit)
			}
			g.Offsets[o.Topic][o.Partition] = doctor.Commit{Offset: o.Offset, Changed: time.UnixMilli(o.ChangedMs).Sub(r.Now)}
		}
		r.Groups = append(r.Groups, g)
	}
}
