package cluster

import (
	"fmt"
	"slices"
	"time"

	"blumfeld/admin"
	"blumfeld/cli/terminal"
)

const (
	// minFree is the space that a full broker of Blumfeld needs before it leads again.
	minFree = 128 << 20
	// abortTime is how long a coordinator may take to abort a transaction after its timeout. It also covers a small difference of the clocks.
	abortTime = time.Minute
)

// finding is one kind of trouble, with all that has it.
type finding struct {
	Kind     string   `json:"kind"` // for programs; docs/monitoring.md lists the kinds
	Text     string   `json:"text"`
	Subjects []string `json:"subjects"`
	Remedy   string   `json:"remedy"`
}

type findings []finding

func (f *findings) add(kind, text string, subjects []string, remedy string) {
	if len(subjects) > 0 {
		*f = append(*f, finding{kind, text, subjects, remedy})
	}
}

// judge returns the problems of a cluster, causes before their effects. Notes are worth knowing, but do no harm.
func judge(h *admin.Health, now time.Time) (problems, notes findings) {
	judgeNodes(h, &problems)
	judgeDirs(h, &problems)
	judgePartitions(h, &problems, &notes)
	judgeCopies(h, &notes)
	judgeTransactions(h, now, &problems, &notes)
	var gaps []string
	for _, gap := range h.Gaps {
		gaps = append(gaps, gap.Error())
	}
	problems.add("unchecked", "could not be checked", gaps, "Try again.")
	return problems, notes
}

func judgeNodes(h *admin.Health, problems *findings) {
	brokers := make(map[admin.BrokerState][]string)
	var awaited []string
	for _, n := range h.Nodes {
		if n.Port < 0 { // it has not registered since restore or recover
			awaited = append(awaited, fmt.Sprint("broker ", n.ID))
			continue
		}
		brokers[n.State] = append(brokers[n.State], fmt.Sprint("broker ", n.ID))
	}
	problems.add("broker_awaited", "the rebuilt metadata waits for the logs of", awaited,
		"Start it, or let it join again. To give up its records: blumfeld cluster unregister ID.")
	problems.add("broker_down", "down", brokers[admin.Down],
		"Start it. If it is gone for good: blumfeld cluster drain ID.")
	problems.add("broker_silent", "registered, but no answer", brokers[admin.Silent],
		"It has just died, it hangs, or this machine cannot reach its advertised.listeners.")
	if h.Quorum == nil {
		return
	}
	var all, missing []string
	for _, v := range h.Quorum.Voters {
		all = append(all, fmt.Sprint("controller ", v.ID))
		if v.Missing {
			missing = append(missing, all[len(all)-1])
		}
	}
	if h.Quorum.Leader < 0 || 2*len(missing) >= len(all) {
		problems.add("no_quorum", "no active controller", all, "Start a majority of the controllers. Until then no leader or topic can change.")
	}
	problems.add("controller_missing", "missing", missing, "Start it. If it is gone for good: blumfeld cluster controllers remove ID; a joined cluster replaces it by itself.")
}

func judgeDirs(h *admin.Health, problems *findings) {
	var offline, full []string
	for _, d := range h.Dirs {
		switch name := fmt.Sprintf("%s of broker %d", d.Path, d.Broker); {
		case d.Err != nil:
			offline = append(offline, name)
		case d.Free >= 0 && d.Free < minFree:
			full = append(full, name)
		}
	}
	problems.add("dir_offline", "offline directory", offline, "See the broker's log, repair the disk, and restart the broker.")
	problems.add("dir_full", "full directory", full, "Free some space, for example with a shorter retention.")
}

func judgePartitions(h *admin.Health, problems, notes *findings) {
	var moving, leaderless, belowMin, lagging, displaced []string
	before := make(map[admin.Place][]int32) // a replica that a move adds is not expected to be in sync
	for _, m := range h.Moves {
		moving = append(moving, place(m.Place).String())
		if m.ToDir == "" {
			before[m.Place] = m.From
		}
	}
	for _, t := range h.Topics {
		for _, p := range t.Partitions {
			replicas, moves := before[p.Place()]
			if !moves {
				replicas = p.Replicas
			}
			expected := len(p.Replicas)
			if h.Automatic { // the replicas that the cluster adds do not count yet
				expected = len(replicas)
			}
			switch name := place(p.Place()).String(); {
			case p.Leader < 0:
				leaderless = append(leaderless, name)
			case len(p.ISR) < min(h.MinISR[t.Name], expected): // as in Kafka, a partition never needs more replicas than it has
				belowMin = append(belowMin, name)
			case len(p.ISR) < len(replicas):
				lagging = append(lagging, name)
			case !moves && slices.Index(p.Replicas, p.Leader) > 0:
				displaced = append(displaced, name)
			}
		}
	}
	problems.add("no_leader", "no leader", leaderless, "Start their brokers. If their records are lost: blumfeld cluster elect --unclean.")
	problems.add("below_min_isr", "below min.insync.replicas", belowMin, "Writes with acks=all fail until more replicas are in sync.")
	problems.add("under_replicated", "a replica is out of sync", lagging, "Replicas catch up by themselves while their brokers run.")
	notes.add("moving", "moving", moving, "See blumfeld cluster move --list.")
	notes.add("leader_not_preferred", "not led by the first replica", displaced, "blumfeld cluster elect hands them back.")
	if len(moving) == 0 {
		var throttled []string
		for _, id := range h.Throttled {
			throttled = append(throttled, fmt.Sprint("broker ", id))
		}
		notes.add("throttled", "throttled, although nothing moves", throttled, "blumfeld cluster move --follow removes the throttle of a finished move.")
	}
}

// judgeCopies names the topics that the loss of one disk would damage, although there are brokers for more copies.
func judgeCopies(h *admin.Health, notes *findings) {
	var single, draining []string
	for _, t := range h.Topics {
		if len(h.Nodes) > 1 && slices.ContainsFunc(t.Partitions, func(p *admin.Partition) bool { return len(p.Replicas) == 1 }) {
			single = append(single, t.Name)
		}
	}
	notes.add("single_copy", "only one copy", single, fmt.Sprintf("blumfeld cluster move TOPIC --replicas %d adds more.", min(len(h.Nodes), 3)))
	for _, id := range h.Draining {
		draining = append(draining, fmt.Sprint("broker ", id))
	}
	notes.add("draining", "draining", draining, "blumfeld cluster drain ID shows the progress.")
}

func judgeTransactions(h *admin.Health, now time.Time, problems, notes *findings) {
	var hanging, overdue, long []string
	for _, t := range h.Hanging {
		hanging = append(hanging, fmt.Sprintf("producer %d in %v at offset %d", t.ProducerID, place(t.Place), t.Offset))
	}
	for _, t := range h.Open {
		switch age := now.Sub(t.Began); {
		case t.Began.IsZero():
		case age > t.Timeout+abortTime:
			overdue = append(overdue, t.ID)
		case age > time.Minute:
			long = append(long, t.ID)
		}
	}
	const effect = "read_committed consumers wait for it"
	problems.add("hanging_transaction", "hanging transaction", hanging, effect+": blumfeld cluster transactions abort --hanging.")
	problems.add("overdue_transaction", "transaction open after its timeout", overdue, "It ends when all its partitions can be written. See blumfeld cluster transactions.")
	notes.add("long_transaction", "transaction open for more than a minute", long, effect+". See blumfeld cluster transactions.")
}

func (f findings) print(t *terminal.Terminal, title string) {
	for _, one := range f {
		t.Printf("%-8s %s: %s\n%-8s %s\n", title, one.Text, some(one.Subjects), "", one.Remedy)
	}
}
