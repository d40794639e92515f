package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
)

// blumfeld runs a command and returns its output.
func (s *scenario) blumfeld(command string) []byte {
	cmd := exec.CommandContext(s.ctx, s.binary, append(strings.Fields(command), "-b", s.addrs[0])...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.must(fmt.Errorf("blumfeld %s: %w: %s", command, err, &stderr))
	}
	return out
}

type rule struct {
	s  *scenario
	id string
}

// add adds a rule, in which @ stands for the name of the case.
func (s *scenario) add(text string) rule {
	var status struct{ ID int }
	s.must(json.Unmarshal(s.blumfeld("fault add "+strings.ReplaceAll(text, "@", s.name)+" --json"), &status))
	s.note("> fault add " + text)
	return rule{s, strconv.Itoa(status.ID)}
}

func (r rule) wait() { r.s.blumfeld("fault wait " + r.id + " --timeout 1m") }

func (r rule) clear() {
	r.s.blumfeld("fault clear " + r.id)
	r.s.note("> fault clear")
}

// count returns how often the rule has applied on all brokers together.
func (r rule) count() (sum int) {
	for _, addr := range r.s.addrs {
		req, err := http.NewRequestWithContext(r.s.ctx, http.MethodGet, "http://"+addr+"/faults/"+r.id, nil)
		r.s.must(err)
		resp, err := http.DefaultClient.Do(req)
		r.s.must(err)
		var status struct{ Applied int }
		err = json.NewDecoder(resp.Body).Decode(&status)
		resp.Body.Close()
		r.s.expect("GET "+req.URL.String(), resp.Status, "200 OK")
		r.s.must(err)
		sum += status.Applied
	}
	return sum
}

// applied also clears the rule, which would stay active on the other brokers of a cluster.
func (r rule) applied(times int) {
	r.s.expect("applications of the rule", strconv.Itoa(r.count()), strconv.Itoa(times))
	r.clear()
}

// settled waits until the history of the group has an event that names the rule, and the group was stable after it.
func (r rule) settled(event string) {
	r.s.until("the events "+event+" and stable in the group's history", func() bool {
		var group struct {
			History struct {
				Events []struct{ Event, Reason string }
			}
		}
		r.s.must(json.Unmarshal(r.s.blumfeld("group describe "+r.s.name+" --json"), &group))
		found := false
		for _, e := range group.History.Events {
			found = found || e.Event == event && strings.HasPrefix(e.Reason+" ", "fault rule "+r.id+" ")
			if found && e.Event == "stable" {
				return true
			}
		}
		return false
	})
}
