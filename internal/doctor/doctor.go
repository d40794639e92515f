package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"blumfeld/admin"
	"blumfeld/internal/clientmetrics"
	"blumfeld/internal/status"
)

// Diagnosis is the result.
type Diagnosis struct {
	Well      bool            `json:"well"`
	Problems  []Finding       `json:"problems"`
	Advice    []Finding       `json:"advice"`
	Cluster   status.Findings `json:"cluster"`
	Unchecked []string        `json:"unchecked"`
}

// Finding is one thing that an application does. Its texts contain those of clients.
type Finding struct {
	Kind            string `json:"kind"` // docs/guides/doctor.md lists the kinds
	Probably        bool   `json:"probably"`
	Text            string `json:"text"`
	Evidence        string `json:"evidence"`
	Remedy          string `json:"remedy"`
	Group           string `json:"group"`
	Topic           string `json:"topic"`
	TransactionalID string `json:"transactional_id"`
	Client          string `json:"client"`
	Library         string `json:"library"`
}

const (
	patience  = 10 * time.Second // for what is normal while programs start
	standing  = 20 * time.Second // until an offset or a transaction stands still
	stillDoes = 15 * time.Second // longer than the pause between two fetches, or two retries
)

// judge is one call of Diagnose.
type judge struct {
	Facts
	Diagnosis
	signs   map[Act][]Sign // merged
	named   map[subject][]Sign
	topics  map[string]*admin.Topic
	logs    map[admin.Place]Log
	groups  []group
	similar map[string]string
	told    map[Finding]bool

	measured []clientmetrics.Client
}

type subject struct {
	act  Act
	name string
}

func newJudge(f Facts) *judge {
	j := &judge{
		Facts: f, Diagnosis: Diagnosis{Problems: []Finding{}, Advice: []Finding{}, Cluster: status.Findings{}, Unchecked: append([]string{}, f.Unchecked...)},
		signs: map[Act][]Sign{}, named: map[subject][]Sign{}, topics: map[string]*admin.Topic{}, logs: map[admin.Place]Log{},
		similar: map[string]string{}, told: map[Finding]bool{},
	}
	for _, t := range j.Topics {
		j.topics[t.Name] = t
	}
	for _, r := range j.Reports {
		for topic, logs := range r.Logs {
			for _, l := range logs {
				j.logs[admin.Place{Topic: topic, Partition: l.Partition}] = l
			}
		}
	}
	return j
}

// Diagnose returns the diagnosis. `cluster` has the problems of the verdict on health.
func Diagnose(f Facts, cluster status.Findings) Diagnosis {
	j := newJudge(f)
	for _, p := range cluster {
		if p.Kind == "unchecked" { // the user of an application often lacks the rights
			j.lacks("some aspects of cluster health: see blumfeld cluster status")
		} else {
			j.Cluster = append(j.Cluster, p)
		}
	}
	j.merge()
	j.mergeMeasured()
	j.addresses()
	j.disconnects()
	j.refusals()
	j.fencingProducers()
	j.transactions()
	for _, g := range j.groups {
		j.departures(g)
		j.members(g)
		j.nearlySlow(g)
		j.overtakenGroup(g)
	}
	j.queues()
	j.overtakenReaders()
	j.missingTopics()
	j.emptyHanded()
	j.habits()
	j.legacyClients()
	j.complaints()
	j.hotPartitions()
	j.missingCleanupPolicies()
	j.Well = len(j.Problems)+len(j.Cluster) == 0
	return j.Diagnosis
}

// merge joins what the brokers have seen of each program.
func (j *judge) merge() {
	var all []Sign
	for _, r := range j.Reports {
		all = append(all, r.Signs...)
		for _, g := range r.Groups {
			j.groups = append(j.groups, group{g, r.Now})
			all = append(all, group{g, r.Now}.shareReaders()...)
		}
		for _, at := range r.Dropped {
			if j.recent(at) {
				j.lacks("some clients of broker %d: its tracking limit was exceeded", r.Node)
			}
		}
		if r.Skipped > 0 {
			j.lacks("%s on broker %d: too many to report", count(r.Skipped, "group"), r.Node)
		}
		if r.OnlyOwn {
			j.lacks("other users' clients: requires Describe permission on the cluster")
		}
	}
	slices.SortFunc(j.groups, func(a, b group) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(all, func(a, b Sign) int { return cmp.Or(cmp.Compare(b.Last, a.Last), cmp.Compare(a.Client.ID, b.Client.ID)) })
	index := make(map[Sign]int)
	for _, s := range all {
		key := Sign{Act: s.Act, Client: s.Client.Program(), Name: s.Name, Code: s.Code}
		if i, ok := index[key]; ok {
			m := &j.signs[s.Act][i]
			m.Count, m.First, m.Newest, m.Open = m.Count+s.Count, min(m.First, s.First), max(m.Newest, s.Newest), m.Open || s.Open
		} else {
			index[key], j.signs[s.Act] = len(j.signs[s.Act]), append(j.signs[s.Act], s)
		}
	}
	for act, signs := range j.signs {
		for _, s := range signs {
			j.named[subject{act, s.Name}] = append(j.named[subject{act, s.Name}], s)
		}
		slices.SortStableFunc(signs, func(a, b Sign) int { // findings keep their places from one look to the next
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Client.ID, b.Client.ID))
		})
	}
}

func (j *judge) lacks(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(j.Diagnosis.Unchecked, text) {
		j.Diagnosis.Unchecked = append(j.Diagnosis.Unchecked, text)
	}
}

// add adds a finding, once for all instances of a program.
func (j *judge) add(problem bool, c Client, f Finding) {
	f.Client, f.Library = c.ID, libraryOf(c).name
	key := Finding{Kind: f.Kind, Group: f.Group, Topic: f.Topic, TransactionalID: f.TransactionalID, Client: stem(c.ID), Library: f.Library, Remedy: f.Remedy, Probably: problem}
	if j.told[key] {
		return
	}
	j.told[key] = true
	if f.Probably {
		f.Text = "suspected: " + f.Text
	}
	if problem {
		j.Problems = append(j.Problems, f)
	} else {
		j.Advice = append(j.Advice, f)
	}
}

// blame is add for what a fault rule can cause as well. The trouble has begun at `from`.
func (j *judge) blame(problem bool, c Client, from Moment, f Finding) {
	if slices.ContainsFunc(j.signs[Faulted], func(s Sign) bool {
		return alike(s.Client, c) && s.Last >= from-stillDoes
	}) {
		j.lacks("problems that fault rules may have caused")
		return
	}
	j.add(problem, c, f)
}

func (j *judge) recent(at Moment) bool { return -at <= j.Since }

// about returns the signs of all clients, the latest first.
func (j *judge) about(act Act, name string) []Sign { return j.named[subject{act, name}] }

// also reports whether the program of s has done something else with the same name.
func (j *judge) also(s Sign, act Act, match func(Sign) bool) bool {
	return slices.ContainsFunc(j.about(act, s.Name), func(o Sign) bool { return match(o) && alike(o.Client, s.Client) })
}

// knowsAll reports whether the lack of such signs proves something.
func (j *judge) knowsAll(acts ...Act) bool {
	for _, r := range j.Reports {
		for _, act := range acts {
			if at, ok := r.Dropped[act]; ok && -at < time.Hour {
				return false
			}
		}
	}
	return !j.Partial
}

func (j *judge) seesAllReaders() bool {
	return j.knowsAll(Reads) && !slices.ContainsFunc(j.Reports, func(r Report) bool { return r.OnlyOwn })
}

func (s Sign) goesOn() bool { return s.Open && -s.Last <= stillDoes }

// alike ignores the host, because a container that starts again gets another one.
func alike(a, b Client) bool { return a.Software == b.Software && stem(a.ID) == stem(b.ID) }

func (c Client) String() string {
	if l := libraryOf(c); l.name != "" {
		return fmt.Sprintf("%q (%s, at %s)", c.ID, l.name, c.Host)
	}
	return fmt.Sprintf("%q (at %s)", c.ID, c.Host)
}

func span(d time.Duration) string {
	if d < 2*time.Minute {
		return fmt.Sprintf("%.0f s", max(d, 0).Seconds())
	}
	return fmt.Sprintf("%.0f min", d.Minutes())
}

func count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// operand returns a name for a command line that the user may copy, or a placeholder if a shell could take it for more than a name. No full
// stop may follow: it would be a part of the name.
func operand(name, placeholder string) string {
	if name == "" || name[0] == '-' || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") != "" {
		return placeholder
	}
	return name
}
