package operator

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Script is a history. Its text has the setup in the first line, and one step in each further line. # begins a comment.
type Script struct {
	Setup  Setup
	Second Setup // of the cluster to which the first one moves; zero if there is none
	Steps  []Step
}

// Setup is the cluster with which a history begins.
type Setup struct {
	Nodes    int
	Static   bool // from properties, with the nodes 1 to 3 as controllers; otherwise node 1 begins alone
	Secure   bool
	Released bool // the nodes begin with a released version
	Format   int  // unless 0, it is the last version of this earlier format. Format 4 has no faults and no tier
	Tiered   bool // the nodes share a bucket, and some topics use it
}

const staticVoters = 3

// Step is an action with its operands.
type Step struct {
	Action string
	Topic  string
	Nodes  []int
	Second bool // it happens to the second cluster
}

func (s Setup) String() string {
	text := fmt.Sprint("joined ", s.Nodes)
	if s.Static {
		text = fmt.Sprint("properties ", s.Nodes)
	} else if s.Nodes == 1 {
		text = "single 1"
	}
	if s.Secure {
		text += " secure"
	}
	if s.Format != 0 {
		text += fmt.Sprint(" format-", s.Format)
	} else if s.Released {
		text += " released"
	}
	if s.Tiered {
		text += " tiered"
	}
	return text
}

func (s Step) String() string {
	if s.Second {
		s.Action = "second " + s.Action
	}
	return strings.Join(strings.Fields(s.Action+" "+s.Topic+" "+list(s.Nodes, " ")), " ")
}

func (s Script) paired() bool { return s.Second.Nodes > 0 }

func (s Script) setups() string {
	if s.paired() {
		return fmt.Sprint(s.Setup, " and ", s.Second)
	}
	return s.Setup.String()
}

// side returns the part of the script that is about one of the clusters.
func (s Script) side(second bool) Script {
	if second {
		s.Setup = s.Second
	}
	return Script{Setup: s.Setup, Steps: filter(s.Steps, func(step Step) bool { return step.Second == second })}
}

func (s Script) String() string {
	text := fmt.Sprintln("setup", s.setups())
	for _, step := range s.Steps {
		text += fmt.Sprintln(step)
	}
	return text
}

// Without returns the script without some actions.
func (s Script) Without(names ...string) Script {
	s.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(step Step) bool { return slices.Contains(names, step.Action) })
	return s
}

// Parse reads the text of a script.
func Parse(text string) (s Script, err error) {
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case s.Setup.Nodes == 0:
			first, second, paired := strings.Cut(strings.Join(words, " "), " and ")
			if s.Setup, err = parseSetup(strings.Fields(first)); err == nil && paired {
				s.Second, err = parseSetup(strings.Fields("setup " + second))
			}
		default:
			var step Step
			step, err = parseStep(words)
			if a, _ := actionOf(step.Action); (step.Second || a.both != nil) && !s.paired() {
				err = errors.New("the setup has no second cluster")
			} else if a.tiered && !s.side(step.Second).Setup.Tiered {
				err = errors.New("the setup is not tiered")
			}
			s.Steps = append(s.Steps, step)
		}
		if err != nil {
			return Script{}, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if s.Setup.Nodes == 0 {
		return Script{}, errors.New("the script has no setup")
	}
	return s, nil
}

func parseSetup(words []string) (Setup, error) {
	const form = `setup ((single 1|joined [2-5])( secure)?|properties [3-5])( released| format-[45])?( tiered)?`
	if !regexp.MustCompile("^" + form + "$").MatchString(strings.Join(words, " ")) {
		return Setup{}, errors.New("want " + form)
	}
	nodes, err := strconv.Atoi(words[2])
	has := func(word string) bool { return slices.Contains(words, word) }
	s := Setup{Nodes: nodes, Static: has("properties"), Secure: has("secure"), Tiered: has("tiered")}
	switch {
	case has("format-4"):
		s.Format = 4
	case has("format-5"):
		s.Format = 5
	}
	s.Released = has("released") || s.Format != 0
	return s, err
}

func parseStep(words []string) (Step, error) {
	second := words[0] == "second" && len(words) > 1
	if second {
		words = words[1:]
	}
	step, operands := Step{Action: words[0], Second: second}, words[1:]
	a, ok := actionOf(step.Action)
	if !ok {
		return step, fmt.Errorf("unknown action %q", step.Action)
	}
	form := strings.NewReplacer(" [NODE...]", "( [1-9])*", " NODE...", "( [1-9])+", "NODE", "[1-9]", "TOPIC", "[a-z_]+").Replace(a.usage)
	if !regexp.MustCompile("^" + form + "$").MatchString(strings.Join(words, " ")) {
		return step, errors.New("want " + a.usage)
	}
	for _, word := range operands {
		if id, err := strconv.Atoi(word); err == nil {
			step.Nodes = append(step.Nodes, id)
		} else {
			step.Topic = word
		}
	}
	return step, nil
}

func list(ids []int, separator string) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", separator)
}
