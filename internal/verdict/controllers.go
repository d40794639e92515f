package verdict

import (
	"fmt"
	"slices"

	"blumfeld/admin"
)

// majority judges whether there is an active controller, and whether all brokers know it.
func (j *judge) majority() {
	knows := func(want bool) []int32 {
		return j.nodes(func(n *admin.Node) bool {
			r, ok := j.Reports[n.ID]
			return ok && (r.Controller >= 0) == want
		})
	}
	// A broker can remember a controller that has died, so only a controller's own word counts.
	leads := slices.ContainsFunc(knows(true), func(id int32) bool { return j.Reports[id].Controller == id })
	if cutOff := knows(false); len(cutOff) > 0 && (leads || j.changes()) {
		j.Problems.Add("broker_cut_off", "no contact with the active controller", named("broker ", cutOff),
			"Repair the network between the nodes.", each(cutOff, Repair)...)
		return
	}
	if !j.Stale() {
		return
	}
	var all, running, stopped []int32
	for _, v := range j.Quorum.Voters {
		if all = append(all, v.ID); !v.Missing || j.runs(v.ID) {
			running = append(running, v.ID)
		} else {
			stopped = append(stopped, v.ID)
		}
	}
	advice, commands := "Start a majority of the controllers. Until then no leader or topic can change.", each(stopped, Start)
	switch {
	case 2*len(running) > len(all):
		advice = "A majority of them runs. If they elect none within seconds, repair their disks or the network between them."
		commands = append(commands, each(running, Repair)...)
	case j.Kafka:
	case len(running) == 0:
		advice += " If that is impossible, see blumfeld recover-quorum; if no controller has its disk, blumfeld restore or recover."
	default:
		if len(running) > 1 {
			advice += " Before a recovery, blumfeld recover-quorum without an id shows on each of them whose metadata is the newest."
		}
		c := RunStopped(running[0], "recover-quorum", fmt.Sprint(running[0])).ifGone(stopped...).losing()
		c.StopAll = true
		commands = append(commands, c)
	}
	j.Problems.Add("no_quorum", "no active controller", named("controller ", all), advice, commands...)
}

// controllers judges the voters that the active controller does not hear from.
func (j *judge) controllers() {
	if j.Quorum == nil {
		return
	}
	missing := j.missingVoters()
	stopped := only(missing, func(id int32) bool { return !j.runs(id) })
	advice, commands := "Start it.", append(each(stopped, Start), each(only(missing, j.runs), Repair)...)
	switch {
	case j.Stale():
		missing, commands = stopped, each(stopped, Start)
	case len(stopped) == 0:
		advice = "It runs. If it has no vote within seconds, repair its disk or its network."
	case j.joined():
		advice += " Its vote ends when its broker is drained."
	default:
		for _, id := range stopped {
			commands = append(commands, Run("cluster", "controllers", "remove", fmt.Sprint(id), "--yes").ifGone(id))
		}
	}
	j.Problems.Add("controller_missing", "missing", named("controller ", missing), advice, commands...)
}
