package consumer

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"blumfeld/controller/group/classic"
	"blumfeld/controller/group/grouptest"
	"blumfeld/integration/script"
)

// TestScripts runs testdata/scripts. A script is a text file with commands for one group. Below each command it has the expected output: first
// the answer, then the stored changes, then the state of the group.
//
//	new                      starts with a new group; max-size=1 sets its maximum number of members, interval=15s its pause
//	topic a 4                creates topic a with 4 partitions, or changes their number; 0 deletes the topic
//	beat m1 0                a heartbeat of member m1 with epoch 0
//	import 3 m1=a-0 m2=      a classic group of generation 3 becomes a consumer group
//	join m1 new              JoinGroup of m1; "new" means that the request has no member id, and the member gets the id m1
//	sync m1 3                SyncGroup of m1 with generation 3
//	ping m1 3                Heartbeat of m1 with generation 3
//	commit 3 a-0 member=m1   prints whether m1 may commit an offset for partition 0 of topic a in epoch 3
//	fetch 3 member=m1        prints whether m1 may fetch offsets in epoch 3
//	remove member=m1         an administrator removes a member
//	advance 1s               the clock advances
//	restart                  another coordinator continues with the stored state
//
// "topics=a,b" and the other key=value pairs are fields of the request. "own=a-0,a-1" lists the partitions that the member still owns; "own="
// is the empty list. In the state of the group, "m1 Revoking 3 a[0 1] -a[2]" is a member with epoch 3 that may read partitions 0 and 1, and has
// to release partition 2.
func TestScripts(t *testing.T) {
	script.Run(t, "testdata/scripts/*.txt", func(t *testing.T, out io.Writer) func(*script.Command) {
		p := &player{out: out, start: time.Unix(1_000_000, 0)}
		p.now = p.start
		p.reset()
		return p.run
	})
}

// TestLongMemberID checks that a static member cannot come back with an id that is too long for the store.
func TestLongMemberID(t *testing.T) {
	var out strings.Builder
	p := &player{out: &out, now: time.Unix(1_000_000, 0)}
	p.reset()
	for _, command := range []string{"topic a 1", "beat m1 0 topics=a instance=i", "beat m1 -2 instance=i"} {
		p.run(script.Parse(t, command))
	}
	out.Reset()
	p.run(script.Parse(t, "beat "+strings.Repeat("x", maxSubscription)+" 0 topics=a instance=i"))
	if got := out.String(); !strings.HasPrefix(got, "INVALID_REQUEST") {
		t.Errorf("got %.200s", got)
	}
}

type player struct {
	out        io.Writer
	g          *Group
	topics     grouptest.Topics
	cfg        *Config
	start, now time.Time
	head       Head
	stored     grouptest.Members[Member]
}

func (p *player) reset() {
	p.g, p.topics, p.cfg, p.stored = New("g"), grouptest.Topics{}, testConfig(), make(grouptest.Members[Member])
}

func testConfig() *Config {
	return &Config{Session: 45 * time.Second, Heartbeat: 5 * time.Second, Assignment: time.Second, MaxSize: 1 << 30, Assignors: []string{"uniform", "range"}}
}

func (p *player) run(c *script.Command) {
	switch c.Name {
	case "new":
		p.reset()
		p.cfg.Assignment = c.Duration("interval", p.cfg.Assignment)
		p.cfg.MaxSize = int(c.Number("max-size", int64(p.cfg.MaxSize)))
	case "topic":
		p.topics.Set(c.Word(0), int32(c.ParseNumber(c.Word(1))))
	case "beat":
		r := &Heartbeat{MemberID: c.Word(0), Epoch: int32(c.ParseNumber(c.Word(1))), InstanceID: c.Optional("instance"), Pattern: c.Optional("regex"), Assignor: c.Optional("assignor"), RebalanceMs: -1}
		if v := c.Optional("topics"); v != nil {
			r.Topics, r.RebalanceMs = list(*v), 30_000
		}
		if r.Epoch == 0 {
			r.Owned, r.RebalanceMs = []Partition{}, 30_000
		}
		if v := c.Optional("own"); v != nil {
			r.Owned = p.owned(c, *v)
		}
		a, err := p.g.Heartbeat(r, &p.topics, p.cfg, p.now)
		if err != nil {
			fmt.Fprintln(p.out, script.ErrorText(err))
		} else {
			fmt.Fprintf(p.out, "epoch %d, next in %v", a.Epoch, a.Interval)
			if a.Assigned != nil {
				fmt.Fprintf(p.out, ", assigned%s", p.topics.Describe(a.Assigned, " "))
			}
			fmt.Fprintln(p.out)
		}
	case "import":
		p.importClassic(c)
	case "join":
		p.join(c)
	case "sync":
		r := &classic.Sender{MemberID: c.Word(0), Generation: int32(c.ParseNumber(c.Word(1))), InstanceID: c.Optional("instance")}
		_, partitions, err := p.g.Sync(r, c.Optional("protocol"), &p.topics, p.cfg, p.now)
		if err != nil {
			fmt.Fprintln(p.out, script.ErrorText(err))
		} else {
			fmt.Fprintln(p.out, partitions)
		}
	case "ping":
		r := &classic.Sender{MemberID: c.Word(0), Generation: int32(c.ParseNumber(c.Word(1))), InstanceID: c.Optional("instance")}
		fmt.Fprintln(p.out, script.ErrorText(p.g.ClassicHeartbeat(r, &p.topics, p.cfg, p.now)))
	case "commit":
		fmt.Fprintln(p.out, script.ErrorText(p.g.CheckCommit(grouptest.Commit(c), &p.topics)))
		return
	case "fetch":
		fmt.Fprintln(p.out, script.ErrorText(p.g.CheckFetch(c.Text("member", ""), int32(c.ParseNumber(c.Word(0))))))
		return
	case "remove":
		fmt.Fprintln(p.out, script.ErrorText(p.g.Leave(c.Text("member", ""), c.Optional("instance"))))
	case "advance":
		grouptest.Advance(c, &p.now, p.g.WakeAt, func() { p.g.Tick(p.cfg, p.now) })
	case "restart":
		p.g = Restore("g", p.head, p.stored.All())
	default:
		c.Fatalf("unknown command")
	}
	p.changes()
	p.state()
}

// importClassic creates the group from classic members that subscribe to topic a. Each field has the partitions of one member.
func (p *player) importClassic(c *script.Command) {
	generation := int32(c.ParseNumber(c.Word(0)))
	var members []*Member
	for id, owned := range c.Unread() {
		m := &Member{ID: id, Topics: []string{"a"}, Assigned: make(Owned), Classic: &Classic{SessionMs: 10_000, Protocols: []Protocol{{Name: "range"}}}}
		m.RebalanceMs = 30_000
		for _, partition := range p.owned(c, owned) {
			m.Assigned[partition] = generation
		}
		members = append(members, m)
	}
	p.g = FromClassic("g", generation, members, &p.topics)
}

func (p *player) join(c *script.Command) {
	r := &Heartbeat{MemberID: c.Word(0), InstanceID: c.Optional("instance"), RebalanceMs: 30_000, Topics: list(c.Text("topics", "")), Pattern: new(""),
		Owned: p.owned(c, c.Text("own", "")), Classic: &Classic{SessionMs: 10_000}}
	for _, name := range list(c.Text("protocols", "")) {
		r.Classic.Protocols = append(r.Classic.Protocols, Protocol{Name: name})
	}
	isNew, err := c.Has("new"), p.g.CheckJoin(r, p.cfg)
	var a Answer
	if err == nil {
		a, err = p.g.Join(r, isNew, &p.topics, p.cfg, p.now)
	}
	if err != nil {
		fmt.Fprintln(p.out, script.ErrorText(err))
		return
	}
	fmt.Fprintln(p.out, "generation", a.Epoch)
}

func list(s string) []string {
	if s == "" {
		return []string{}
	}
	return strings.Split(s, ",")
}

// owned returns the partitions in a list like "a-0,a-1".
func (p *player) owned(c *script.Command, names string) []Partition {
	partitions := []Partition{}
	for _, name := range list(names) {
		topic, number := c.ParsePartition(name)
		id, _, _ := p.topics.Topic(topic)
		partitions = append(partitions, Partition{id, number})
	}
	return partitions
}

func (p *player) changes() {
	if c := p.g.TakeChanges(); c != nil {
		p.head = c.Head
		fmt.Fprintf(p.out, "store head%s\n", p.stored.Apply(c.Members))
	}
}

func (p *player) state() {
	d := p.g.Describe(p.cfg)
	fmt.Fprintf(p.out, "%s epoch=%d/%d", d.State, d.AssignmentEpoch, d.Epoch)
	for _, m := range d.Members {
		fmt.Fprintf(p.out, "; %s %s %d%s%s", m.ID, [...]string{"Settled", "Revoking", "Waiting"}[m.State], m.Epoch,
			p.topics.Describe(m.Assigned.Topics(), " "), p.topics.Describe(m.Revoked.Topics(), " -"))
	}
	fmt.Fprintln(p.out)
}
