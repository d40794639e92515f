package share

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"blumfeld/integration/script"
)

// TestScripts runs the scripts in testdata. The commands are:
//
//	new start=5                     a share partition that the group has never read; deliveries, locks, renew=no and letters=yes set its configuration
//	log 0-9 10-19 aborted:20-29     the log has these batches. Later commands replace them
//	get m1 max=5 exact size=100     member m1 asks for records
//	ack m1 0-4 accept               member m1 acknowledges records
//	ack m1 0-2 accept,gap,renew     each record has its own type
//	leave m1                        the session of member m1 ends
//	wait 30s                        the clock advances by 30 s; this can end locks
//	trim 7                          the log begins at offset 7 now
//	save                            stores the changes
//	bury                            the leader writes the dead letters
//	restart                         another leader continues with the stored state
//
// After each command, the script has the state of the records: "0-4 available x1, 5 m1 x2" means that records 0 to 4 were delivered once,
// and member m1 has record 5. A star marks changes that are not stored yet.
func TestScripts(t *testing.T) {
	script.Run(t, "testdata/*.txt", func(t *testing.T, out io.Writer) func(*script.Command) {
		return (&player{t: t, out: out, now: time.Unix(1000, 0)}).run
	})
}

type player struct {
	t      *testing.T
	out    io.Writer
	w      *Window
	c      Config
	now    time.Time
	log    []logBatch
	stored storedState
}

// logBatch is a batch of a log.
type logBatch struct {
	first, last int64
	aborted     bool
}

func (p *player) run(c *script.Command) {
	switch c.Name {
	case "new":
		p.c = Config{MaxDeliveries: int16(c.Number("deliveries", 5)), MaxRecords: int(c.Number("locks", 2000)), Lock: 30 * time.Second,
			Renew: c.Text("renew", "yes") == "yes", DeadLetters: c.Text("letters", "no") == "yes"}
		p.stored = storedState{start: c.Number("start", 0)}
		p.restart()
	case "log":
		p.log = nil
		for _, b := range c.Words() {
			name, aborted := strings.CutPrefix(b, "aborted:")
			first, last := offsets(c, name)
			p.log = append(p.log, logBatch{first, last, aborted})
		}
	case "get":
		a := &Acquisition{Member: c.Word(0), Now: p.now, Config: &p.c, MaxRecords: int(c.Number("max", 500)), BatchSize: int(c.Number("size", 500)), Exact: c.Has("exact")}
		if !read(p.w, a, p.log) {
			fmt.Fprintln(p.out, "full")
		}
		for _, r := range a.Acquired {
			fmt.Fprintf(p.out, "got %s x%d\n", spanText(r.First, r.Last), r.Count)
		}
	case "ack":
		first, last := offsets(c, c.Word(1))
		a := Acknowledgement{First: first, Last: last}
		for _, name := range strings.Split(c.Word(2), ",") {
			a.Types = append(a.Types, map[string]int8{"gap": Gap, "accept": Accept, "release": Release, "reject": Reject, "renew": Renew}[name])
		}
		if err := p.w.Acknowledge(c.Word(0), []Acknowledgement{a}, &p.c, p.now); err != nil {
			fmt.Fprintln(p.out, script.ErrorText(err))
		}
	case "leave":
		p.w.Leave(c.Word(0), &p.c)
	case "wait":
		p.now = p.now.Add(c.ParseDuration(c.Word(0)))
		if at := p.w.WakeAt(); !at.IsZero() && !at.After(p.now) {
			p.w.Expire(&p.c, p.now)
		}
	case "trim":
		offset, _ := offsets(c, c.Word(0))
		p.w.MoveStart(offset)
	case "save":
		if changes, ok := p.w.Changes(0, nil); ok {
			fmt.Fprintf(p.out, "start %d, %d complete", changes.Start, changes.Complete)
			for _, b := range changes.Batches {
				fmt.Fprintf(p.out, ", %s %s x%d", spanText(b.First, b.Last), stateNames[b.Delivery], b.Count)
			}
			fmt.Fprintln(p.out)
			p.stored.apply(changes)
		}
	case "bury":
		letters := p.w.Letters(&p.c)
		for _, l := range letters {
			reason := "delivered too often"
			if l.Rejected {
				reason = "rejected"
			}
			fmt.Fprintf(p.out, "letters for %s x%d, %s\n", spanText(l.First, l.Last), l.Count, reason)
		}
		p.w.Bury(letters)
	case "restart":
		p.restart()
	default:
		c.Fatalf("unknown command")
	}
	fmt.Fprintf(p.out, "from %d:", p.w.start)
	for i, r := range p.w.runs {
		name := stateNames[r.state]
		if r.state == acquired {
			name = r.member
		}
		fmt.Fprintf(p.out, " %s %s", spanText(p.w.first(i), r.end-1), name)
		if r.count > 0 {
			fmt.Fprintf(p.out, " x%d", r.count)
		}
		if r.unsaved {
			fmt.Fprint(p.out, "*")
		}
		if i < len(p.w.runs)-1 {
			fmt.Fprint(p.out, ",")
		}
	}
}

var stateNames = map[Delivery]string{Available: "available", Acknowledged: "acknowledged", Archiving: "archiving", Archived: "archived"}

func (p *player) restart() {
	w, err := Load(p.stored.state())
	if err != nil {
		p.t.Fatal(err)
	}
	p.w = w
}

// offsets returns the offsets in a text like 5-9 or 5.
func offsets(c *script.Command, text string) (first, last int64) {
	from, to, ok := strings.Cut(text, "-")
	if !ok {
		to = from
	}
	return c.ParseNumber(from), c.ParseNumber(to)
}

func spanText(first, last int64) string {
	if first == last {
		return strconv.FormatInt(first, 10)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

// read acquires records from a log, like a leader. The result is false if the Window is full.
func read(w *Window, a *Acquisition, log []logBatch) bool {
	from, ok := w.Begin(a)
	if !ok {
		return false
	}
	for _, b := range log {
		switch {
		case b.last < from:
		case b.aborted:
			w.Skip(a, b.first, b.last)
		case !w.Acquire(a, b.first, b.last):
			return true
		}
	}
	return true
}

// storedState is a simple store for one share partition: it has the state of each record.
type storedState struct {
	start   int64
	records []Batch // one record each, in the order of the offsets, from `start` on
}

func (s *storedState) apply(c Changes) {
	record := func(offset int64) *Batch {
		for next := s.start + int64(len(s.records)); next <= offset; next++ {
			s.records = append(s.records, Batch{First: next, Last: next})
		}
		return &s.records[offset-s.start]
	}
	for _, b := range c.Batches {
		for at := b.First; at <= b.Last; at++ {
			r := record(at)
			r.Delivery, r.Count = b.Delivery, b.Count
		}
	}
	if c.Start > s.start {
		record(c.Start)
		s.records, s.start = s.records[c.Start-s.start:], c.Start
	}
}

func (s *storedState) state() State { return State{Start: s.start, Batches: s.records} }
