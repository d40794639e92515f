package fault

import (
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Kind is what happens.
type Kind string

// The kinds; see docs/guides/faults.md.
const (
	LoseAck   Kind = "lose-ack"
	InDoubt   Kind = "in-doubt"
	Delay     Kind = "delay"
	Error     Kind = "error"
	Redeliver Kind = "redeliver"
	Evict     Kind = "evict"
	Rebalance Kind = "rebalance"
	Fence     Kind = "fence"
	Abort     Kind = "abort"
	Outage    Kind = "outage"
)

// Kinds returns all kinds, as a user writes them.
func Kinds() []string {
	return []string{"lose-ack", "in-doubt", "delay=2s", "error=NAME", "redeliver", "evict", "rebalance", "fence", "abort", "outage"}
}

// On is the request at which one of the first four kinds happens. It is empty for the others.
type On string

// The values of --on.
const (
	Produce On = "produce"
	Fetch   On = "fetch"
	Commit  On = "commit"
	EndTxn  On = "end-txn"
)

// Sender is who makes a request. In a rule, an empty field selects everybody.
type Sender struct{ Client, User, Group, TransactionalID string }

// Rule says what happens to whom, and how often.
type Rule struct {
	Kind  Kind
	On    On
	Delay time.Duration
	Error *kerr.Error

	Sender
	Topic     string
	Partition int32 // -1: each

	Count, Skip, Every int // 0: not given
	For                time.Duration
}

// Life returns the time after which the rule expires.
func (r *Rule) Life() time.Duration {
	if r.For > 0 {
		return r.For
	}
	return 10 * time.Minute
}

// Limit returns how often the rule applies at most, or 0 if only its life ends it.
func (r *Rule) Limit() int {
	if r.Count == 0 && r.For == 0 && r.Every == 0 {
		return 1
	}
	return r.Count
}

// Due reports whether the rule applies to the nth request that it selects. The first is 1.
func (r *Rule) Due(n int) bool { return n > r.Skip && (n-r.Skip)%max(r.Every, 1) == 0 }

// Selects reports whether the rule is for a sender and a partition. A request without partitions has the topic "".
func (r *Rule) Selects(s Sender, topic string, partition int32) bool {
	is := func(want, got string) bool { return want == "" || want == got }
	return is(r.Topic, topic) && (r.Partition < 0 || r.Partition == partition) && is(r.Client, s.Client) &&
		(is(r.User, s.User) || r.User == strings.TrimPrefix(s.User, "User:")) && is(r.Group, s.Group) && is(r.TransactionalID, s.TransactionalID)
}

func (r *Rule) selectsAll() bool { return r.Sender == Sender{} && r.Topic == "" }

func (r *Rule) usualRequest() On {
	if r.Group != "" && r.Kind != InDoubt {
		return Commit
	}
	return Produce
}

// String returns the words of the rule, which both Parse and a shell read back.
func (r Rule) String() string {
	text := string(r.Kind)
	switch r.Kind {
	case Delay:
		text += "=" + duration(r.Delay)
	case Error:
		text += "=" + r.Error.Message
	}
	add := func(flag, value, usual string) {
		if value != usual && value != "" {
			text += " --" + flag + " " + quote(value)
		}
	}
	add("on", string(r.On), string(r.usualRequest()))
	if r.selectsAll() {
		text += " --all"
	}
	add("topic", r.Topic, "")
	add("partition", strconv.Itoa(int(r.Partition)), "-1")
	add("group", r.Group, "")
	add("transactional-id", r.TransactionalID, "")
	add("client", r.Client, "")
	add("user", r.User, "")
	add("skip", strconv.Itoa(r.Skip), "0")
	add("every", strconv.Itoa(r.Every), "0")
	add("count", strconv.Itoa(r.Count), "0")
	add("for", duration(r.For), "0s")
	return text
}

func duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}
