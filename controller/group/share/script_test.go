package share

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"blumfeld/controller/group/grouptest"
	"blumfeld/integration/script"
)

// TestScripts runs testdata/scripts. A script is a text file with commands for one group. Below each command it has the expected output: first
// the answer, then the stored changes, then the state of the group.
//
//	new                 starts with a new group; max-size and interval set its configuration
//	topic a 4           creates topic a with 4 partitions, or changes their number; 0 deletes the topic
//	beat m1 0           a heartbeat of member m1 with epoch 0
//	initialize          the share coordinator initializes the missing partitions; with "a-1" only partition 1 of topic a
//	advance 1s          the clock advances
//	restart             another coordinator continues with the stored state
//
// "topics=a,b" and "rack=r" are fields of the request. In the state of the group, "m1 3 a[0 1]" is a member with epoch 3 that may read partitions
// 0 and 1. "missing a[0 1]" are partitions that must be initialized. With "from offset 0" they begin at
// offset 0.
func TestScripts(t *testing.T) {
	script.Run(t, "testdata/scripts/*.txt", func(t *testing.T, out io.Writer) func(*script.Command) {
		p := &player{t: t, out: out, now: time.Unix(1_000_000, 0)}
		p.reset()
		return p.run
	})
}

type player struct {
	t      *testing.T
	out    io.Writer
	g      *Group
	topics grouptest.Topics
	cfg    Config
	now    time.Time
	head   Head
	stored grouptest.Members[Member]
}

func (p *player) reset() {
	p.g, p.topics, p.stored = New("g", 1), grouptest.Topics{}, make(grouptest.Members[Member])
	p.cfg = Config{Session: 45 * time.Second, Heartbeat: 5 * time.Second, Assignment: time.Second, MaxSize: 200}
}

func (p *player) run(c *script.Command) {
	switch c.Name {
	case "new":
		p.reset()
		p.cfg.MaxSize = int(c.Number("max-size", int64(p.cfg.MaxSize)))
		p.cfg.Assignment = c.Duration("interval", p.cfg.Assignment)
	case "topic":
		p.topics.Set(c.Word(0), int32(c.ParseNumber(c.Word(1))))
	case "beat":
		r := &Heartbeat{MemberID: c.Word(0), Epoch: int32(c.ParseNumber(c.Word(1))), Rack: c.Optional("rack")}
		if v := c.Optional("topics"); v != nil {
			r.Topics = strings.Split(*v, ",")
		}
		a, err := p.g.Heartbeat(r, &p.topics, &p.cfg, p.now)
		if err != nil {
			fmt.Fprintln(p.out, script.ErrorText(err))
			break
		}
		fmt.Fprintf(p.out, "epoch %d, next in %v", a.Epoch, a.Interval)
		if a.Assigned != nil {
			fmt.Fprintf(p.out, ", assigned%s", p.topics.Describe(a.Assigned, " "))
		}
		fmt.Fprintln(p.out)
	case "initialize":
		list := p.g.Missing()
		if len(c.Words()) > 0 {
			name, number := c.ParsePartition(c.Word(0))
			id, _, _ := p.topics.Topic(name)
			list = []Start{{Topic: id, Partition: number}}
		}
		p.g.Initialize(list)
		p.g.Initialized(list)
	case "advance":
		grouptest.Advance(c, &p.now, p.g.WakeAt, func() { p.g.Tick(&p.cfg, p.now) })
	case "restart":
		p.g = Restore("g", p.head, p.stored.All())
	default:
		c.Fatalf("unknown command")
	}
	p.changes()
	p.state()
}

func (p *player) changes() {
	if c := p.g.TakeChanges(); c != nil {
		p.head = c.Head
		fmt.Fprintf(p.out, "store head%s\n", p.stored.Apply(c.Members))
	}
}

func (p *player) state() {
	d := p.g.Describe()
	fmt.Fprintf(p.out, "%s epoch=%d/%d", d.State, d.AssignmentEpoch, d.Epoch)
	for _, m := range d.Members {
		fmt.Fprintf(p.out, "; %s %d%s", m.ID, m.Epoch, p.topics.Describe(m.Assigned, " "))
	}
	missing := make(map[int64]Partitions)
	for _, s := range p.g.Missing() {
		if missing[s.Offset] == nil {
			missing[s.Offset] = make(Partitions)
		}
		missing[s.Offset][s.Topic] = append(missing[s.Offset][s.Topic], s.Partition)
	}
	if len(missing[-1]) > 0 {
		fmt.Fprintf(p.out, "; missing%s", p.topics.Describe(missing[-1], " "))
	}
	if len(missing[0]) > 0 {
		fmt.Fprintf(p.out, "; missing%s from offset 0", p.topics.Describe(missing[0], " "))
	}
	fmt.Fprintln(p.out)
}
