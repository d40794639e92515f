package txn

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/integration/script"
)

// TestScripts runs testdata/scripts. A script is a text file with commands for one machine. Below each command it has the
// expected output: first the effects, then the new state.
//
//	new                               starts with a new machine
//	init, add, verify, commit, abort  a request; v is its version, and pid and epoch are the producer's id and epoch
//	stored                            the store has applied the last change
//	marked t-0=ERROR                  the leaders answer the markers; only the leader of t-0 returns an error
//	advance 1s                        the clock advances
//	set epoch=32766                   changes the epoch: a shortcut to a high epoch
//	crash                             a new coordinator continues with the stored record
//	ids none                          the broker has no producer ids; "ids some" ends this
//	mirror                            the producer ids so far become ambiguous
//	requests                          sends many requests, each to a copy of the machine
//
// "Empty (1,5) last=4" means: state Empty, producer id 1, epoch 5, and epoch 4 before the last bump. "to be Ongoing"
// means that the store has not applied this next state yet. "previous=1" and "next=2" are the previous and the next producer id,
// if they differ from the current one. "store lazily" means that no request waits for the change. "after confirmation"
// means that the reply waits until the store has confirmed the ownership of the transactional ids.
func TestScripts(t *testing.T) {
	script.Run(t, "testdata/scripts/*.txt", func(t *testing.T, out io.Writer) func(*script.Command) {
		p := &scriptRun{out: out}
		p.run(script.Parse(t, "new"))
		return p.run
	})
}

// scriptRun runs the commands of one script on one machine, with a fake clock. Producer ids are 1, 2, 3 and so on.
type scriptRun struct {
	out      io.Writer
	cfg      Config
	level    int16 // level of the feature transaction.version
	lastID   int64 // the last producer id that was given out
	mirrored int64 // lastID at the command "mirror"
	noIDs    bool  // producerID fails
	m        *machine
	now      int64
	stored   *metadata // the record in the store; nil: none
	writing  *persist  // the change that is being stored
}

func (p *scriptRun) config() *Config           { return &p.cfg }
func (p *scriptRun) ambiguous(id int64) bool   { return id <= p.mirrored }
func (p *scriptRun) transactionVersion() int16 { return p.level }
func (p *scriptRun) producerID() (int64, bool) {
	if p.noIDs {
		return 0, false
	}
	p.lastID++
	return p.lastID, true
}

func partitions(c *script.Command) (list []TopicPartition) {
	for name := range strings.SplitSeq(c.Text("parts", "t-0"), ",") {
		topic, number := c.ParsePartition(name)
		list = append(list, TopicPartition{topic, number})
	}
	return list
}

// producer returns the producer id and epoch of a command. The defaults are the machine's current id and epoch.
func (p *scriptRun) producer(c *script.Command) (int64, int16) {
	return c.Number("pid", p.m.meta.producerID), int16(c.Number("epoch", int64(p.m.meta.epoch)))
}

func (p *scriptRun) run(c *script.Command) {
	switch c.Name {
	case "mirror":
		p.mirrored = p.lastID
		return
	case "new":
		p.mirrored = 0
		p.cfg, p.level, p.lastID, p.noIDs, p.now = DefaultConfig(), int16(c.Number("version", 2)), 0, false, 1_000_000
		id, _ := p.producerID()
		p.m, p.stored, p.writing = newMachine("id", p, id), nil, nil
		return
	case "set": // shortcut to a high epoch
		p.m.meta.epoch = int16(c.Number("epoch", int64(p.m.meta.epoch)))
	case "ids":
		p.noIDs = c.Word(0) == "none"
		return
	case "init":
		p.step(initEvent{"init", &InitProducerIDRequest{Version: int16(c.Number("v", 5)), TransactionalID: "id",
			TimeoutMs: int32(c.Number("timeout", 60_000)), ProducerID: c.Number("pid", -1), Epoch: int16(c.Number("epoch", -1))}})
	case "add":
		pid, epoch := p.producer(c)
		p.step(addEvent{"add", &AddPartitionsRequest{int16(c.Number("v", 5)), "id", pid, epoch, partitions(c)}})
	case "verify":
		pid, epoch := p.producer(c)
		p.step(verifyEvent{"verify", &AddPartitionsRequest{5, "id", pid, epoch, partitions(c)}})
	case "commit", "abort":
		pid, epoch := p.producer(c)
		p.step(endEvent{c.Name, &EndTxnRequest{int16(c.Number("v", 5)), "id", pid, epoch, c.Name == "commit"}})
	case "stored":
		if p.writing == nil {
			c.Fatalf("there is no change that is being stored")
		}
		p.stored, p.writing = p.writing.meta, nil
		p.step(storedEvent{})
	case "marked": // t-0=ERROR is the response of one leader; the other leaders accept
		errs := make([]error, len(p.m.unmarked))
		for i, tp := range p.m.unmarked {
			switch name := c.Text(fmt.Sprintf("%s-%d", tp.Topic, tp.Partition), ""); name {
			case "":
			case "deleted":
				errs[i] = ErrDeleted
			default:
				errs[i] = &kerr.Error{Message: name}
				for code := range int16(140) {
					if e, ok := kerr.ErrorForCode(code).(*kerr.Error); ok && e.Message == name {
						errs[i] = e
					}
				}
			}
		}
		p.step(markersEvent{int(c.Number("attempt", int64(p.m.attempt))), errs, nil})
	case "advance":
		p.now += c.ParseDuration(c.Word(0)).Milliseconds()
		p.step(tickEvent{})
	case "crash": // changes and markers that were under way are lost
		p.writing = nil
		if p.stored == nil {
			fmt.Fprintln(p.out, "the store is empty")
			return
		}
		meta, err := decodeMetadata(p.stored.encode())
		if err != nil {
			c.Fatalf("%v", err)
		}
		p.m = restore("id", p, meta)
		p.print(p.m.resume(p.now))
	case "requests":
		p.requests()
		return
	default:
		c.Fatalf("unknown command")
	}
	fmt.Fprintln(p.out, describeMachine(p.m))
}

func (p *scriptRun) step(ev event) { p.print(p.m.step(ev, p.now)) }

func (p *scriptRun) print(effects []effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case persist:
			if !e.lazy {
				p.writing = &e
			}
			how := "store"
			if e.lazy {
				how = "store lazily"
			}
			if e.meta == nil {
				fmt.Fprintln(p.out, "remove the record")
			} else {
				fmt.Fprintln(p.out, how, describeMetadata(e.meta))
			}
		case reply:
			if e.to != nil {
				fmt.Fprintf(p.out, "%v: %s\n", e.to, describeReply(e.body))
			}
		case confirm:
			fmt.Fprintf(p.out, "%v, after confirmation: %s\n", e.to, describeReply(e.body))
		case sendMarkers:
			fmt.Fprintf(p.out, "markers (%d,%d) commit=%v version=%d %s\n", e.markers.ProducerID, e.markers.Epoch, e.markers.Commit,
				e.markers.TransactionVersion, describePartitions(e.markers.Partitions))
		case raiseEpoch:
			fmt.Fprintln(p.out, "raise the coordinator epoch")
		case needProducerID:
			fmt.Fprintln(p.out, "needs a producer id")
		case removed:
			fmt.Fprintln(p.out, "removed")
		}
	}
}

// requests tries each request on a copy of the machine, and prints the response and the new state.
func (p *scriptRun) requests() {
	pid, epoch := p.m.meta.producerID, p.m.meta.epoch
	try := func(name string, ev event) {
		copied := *p.m
		last := p.lastID
		var results, changes []string
		for _, e := range copied.step(ev, p.now) {
			switch e := e.(type) {
			case reply:
				results = append(results, describeReply(e.body))
			case confirm:
				results = append(results, describeReply(e.body))
			case persist:
				changes = append(changes, "=> "+describeMetadata(e.meta))
			case needProducerID:
				changes = append(changes, "needs a producer id")
			}
		}
		if copied.pending != nil && p.m.pending == nil {
			results = append(results, describeReply(copied.pendingReply.body))
		}
		p.lastID = last
		fmt.Fprintf(p.out, "%-24s %s\n", name, strings.Join(append(results, changes...), " "))
	}
	for _, c := range []struct {
		name  string
		pid   int64
		epoch int16
	}{{"", -1, -1}, {" current", pid, epoch}, {" previous", pid, epoch - 1}, {" next", pid, epoch + 1}, {" other", pid + 1000, epoch}, {" old id", p.m.meta.prevProducerID, maxEpoch - 1}} {
		if c.name != "" && c.pid == -1 || c.name == " previous" && epoch == 0 {
			continue
		}
		try("init"+c.name, initEvent{"", &InitProducerIDRequest{5, "id", 60_000, c.pid, c.epoch}})
	}
	try("init v3 other", initEvent{"", &InitProducerIDRequest{3, "id", 60_000, pid + 1000, epoch}})
	one, more := []TopicPartition{{"t", 0}}, []TopicPartition{{"t", 0}, {"t", 9}}
	for _, c := range []struct {
		name    string
		version int16
		pid     int64
		epoch   int16
		parts   []TopicPartition
	}{{"add v3 t-0", 3, pid, epoch, one}, {"add v3 t-0 t-9", 3, pid, epoch, more}, {"add v5 t-0 t-9", 5, pid, epoch, more},
		{"add v5 previous", 5, pid, epoch - 1, one}, {"add v1 next", 1, pid, epoch + 1, one}, {"add v5 other", 5, pid + 1000, epoch, one}} {
		r := &AddPartitionsRequest{c.version, "id", c.pid, c.epoch, c.parts}
		try(c.name, addEvent{"", r})
	}
	try("verify t-0 t-9", verifyEvent{"", &AddPartitionsRequest{5, "id", pid, epoch, more}})
	try("verify previous", verifyEvent{"", &AddPartitionsRequest{5, "id", pid, epoch - 1, more}})
	try("verify other", verifyEvent{"", &AddPartitionsRequest{5, "id", pid + 1000, epoch, more}})
	for _, version := range []int16{1, 4, 5} {
		for _, commit := range []bool{true, false} {
			for _, c := range []struct {
				name  string
				pid   int64
				epoch int16
			}{{"current", pid, epoch}, {"previous", pid, epoch - 1}, {"next", pid, epoch + 1}, {"other", pid + 1000, epoch}, {"old id", p.m.meta.prevProducerID, maxEpoch - 1}} {
				if version == 1 && c.name != "previous" || c.name == "old id" && c.pid == pid {
					continue
				}
				verb := "abort"
				if commit {
					verb = "commit"
				}
				try(fmt.Sprintf("%s v%d %s", verb, version, c.name), endEvent{"", &EndTxnRequest{version, "id", c.pid, c.epoch, commit}})
			}
		}
	}
}

func describeReply(body any) string {
	switch b := body.(type) {
	case InitProducerIDResponse:
		return fmt.Sprintf("%s (%d,%d)", script.ErrorCode(b.Err), b.ProducerID, b.Epoch)
	case EndTxnResponse:
		return fmt.Sprintf("%s (%d,%d)", script.ErrorCode(b.Err), b.ProducerID, b.Epoch)
	case VerifyResponse:
		if b.Err != nil {
			return script.ErrorCode(b.Err)
		}
		var list []string
		for _, err := range b.Errs {
			list = append(list, script.ErrorCode(err))
		}
		return strings.Join(list, " ")
	default:
		return script.ErrorCode(asError(body))
	}
}

func describePartitions(list []TopicPartition) string {
	var names []string
	for _, tp := range list {
		names = append(names, fmt.Sprintf("%s-%d", tp.Topic, tp.Partition))
	}
	return "[" + strings.Join(names, " ") + "]"
}

func describeMetadata(d *metadata) string {
	if d == nil {
		return "nothing"
	}
	s := fmt.Sprintf("%v (%d,%d)", d.state, d.producerID, d.epoch)
	if d.lastEpoch != noEpoch {
		s += fmt.Sprintf(" last=%d", d.lastEpoch)
	}
	if d.prevProducerID != noProducerID && d.prevProducerID != d.producerID {
		s += fmt.Sprintf(" previous=%d", d.prevProducerID)
	}
	if d.nextProducerID != noProducerID {
		s += fmt.Sprintf(" next=%d", d.nextProducerID)
	}
	if len(d.partitions) > 0 {
		s += " " + describePartitions(d.partitions)
	}
	return s
}

func describeMachine(m *machine) string {
	s := describeMetadata(&m.meta)
	switch {
	case m.pending != nil:
		s += ", to be " + m.pending.state.String()
	case m.removing:
		s += ", to be Dead"
	}
	return s
}
