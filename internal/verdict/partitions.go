package verdict

import (
	"fmt"
	"slices"
	"time"

	"blumfeld/admin"
)

// abortTime is how long a coordinator may take to abort a transaction after its timeout. It also covers a small difference of the clocks.
const abortTime = time.Minute

func name(p admin.Place) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func (j *judge) partitions() {
	var moving, belowMin, lagging, displaced []string
	var leaderless []*admin.Partition
	before := make(map[admin.Place][]int32) // a replica that a move adds is not expected to be in sync
	for _, m := range j.Moves {
		moving = append(moving, name(m.Place))
		if m.ToDir == "" {
			before[m.Place] = m.From
		}
	}
	for _, t := range j.Topics {
		for _, p := range t.Partitions {
			replicas, moves := before[p.Place()]
			if !moves {
				replicas = p.Replicas
			}
			expected := len(p.Replicas)
			if j.Automatic { // the replicas that the cluster adds do not count yet
				expected = len(replicas)
			}
			switch {
			case p.Leader < 0:
				leaderless = append(leaderless, p)
			case len(p.ISR) < min(j.MinISR[t.Name], expected): // as in Kafka, a partition never needs more replicas than it has
				belowMin = append(belowMin, name(p.Place()))
			case len(p.ISR) < len(replicas):
				lagging = append(lagging, name(p.Place()))
			case !moves && slices.Index(p.Replicas, p.Leader) > 0:
				displaced = append(displaced, name(p.Place()))
			}
		}
	}
	j.leaderless(leaderless)
	j.Problems.Add("below_min_isr", "below min.insync.replicas", belowMin, "Writes with acks=all fail until more replicas are in sync.", Wait())
	j.Problems.Add("under_replicated", "a replica is out of sync", lagging, "Replicas catch up by themselves while their brokers run.", Wait())
	j.Notes.Add("moving", "moving", moving, "See blumfeld cluster move --list.", Wait())
	j.Notes.Add("leader_not_preferred", "not led by the first replica", displaced, "An election hands them back.", Run("cluster", "elect"))
	if len(moving) == 0 {
		j.Notes.Add("throttled", "throttled, although nothing moves", named("broker ", j.Throttled),
			"A finished move can have left its throttle.", Run("cluster", "move", "--follow"))
	}
}

// copies names the topics that the loss of one disk would damage, although there are brokers for more copies.
func (j *judge) copies() {
	var single []string
	for _, t := range j.Topics {
		if len(j.Nodes) > 1 && slices.ContainsFunc(t.Partitions, func(p *admin.Partition) bool { return len(p.Replicas) == 1 }) {
			single = append(single, t.Name)
		}
	}
	more := Wait()
	if n := min(len(j.Nodes)-len(j.Draining), 3); n > 1 && j.Well() {
		more = Run(withOperands([]string{"cluster", "move", "--replicas", fmt.Sprint(n), "--yes"}, single...)...)
	}
	j.Notes.Add("single_copy", "only one copy", single, "A move adds more while the cluster is well.", more)
	j.Notes.Add("draining", "draining", named("broker ", j.Draining), "The same command shows the progress.",
		each(j.Draining, func(id int32) Command { return Run("cluster", "drain", fmt.Sprint(id)) })...)
}

func (j *judge) transactions(now time.Time) {
	var hanging, overdue, long []string
	for _, t := range j.Hanging {
		hanging = append(hanging, fmt.Sprintf("producer %d in %s at offset %d", t.ProducerID, name(t.Place), t.Offset))
	}
	for _, t := range j.Open {
		switch age := now.Sub(t.Began); {
		case t.Began.IsZero():
		case age > t.Timeout+abortTime:
			overdue = append(overdue, t.ID)
		case age > time.Minute:
			long = append(long, t.ID)
		}
	}
	const effect, see = "read_committed consumers wait for it.", " See blumfeld cluster transactions."
	j.Problems.Add("hanging_transaction", "hanging transaction", hanging, effect, Run("cluster", "transactions", "abort", "--hanging", "--yes"))
	j.Problems.Add("overdue_transaction", "transaction open after its timeout", overdue, "It ends when all its partitions can be written."+see, Wait())
	j.Notes.Add("long_transaction", "transaction open for more than a minute", long, effect+see, Wait())
}
