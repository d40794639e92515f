package operator

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

func TestGeneratedScripts(t *testing.T) {
	used := map[string]int{}
	for i := range uint64(2000) {
		seed, tiered := i/2, i%2 == 1
		s := Generate(seed, tiered)
		if again, err := Parse(Generate(seed, tiered).String()); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("seed %d:\n%vis replayed as\n%v%v", seed, s, again, err)
		}
		if len(s.Without("check").Steps) < 12 || s.Steps[len(s.Steps)-1].Action != "check" {
			t.Fatalf("seed %d is too short, or does not end with a check:\n%v", seed, s)
		}
		for _, step := range s.Steps {
			used[step.Action]++
		}
	}
	for _, a := range actions() {
		if used[a.name()] < 60 && a.name() != "secede" { // only for saved histories
			t.Errorf("2000 histories have %s only %d times", a.name(), used[a.name()])
		}
	}
}

func TestGeneratedSetups(t *testing.T) {
	const clusters, versions = 13, 4
	setups := map[Setup]bool{}
	for seed := range uint64(20_000) {
		setups[drawSetup(rand.New(rand.NewPCG(seed, 0)), seed, seed%2 == 1)] = true
	}
	if want := clusters * versions * 2; len(setups) != want {
		t.Errorf("%d setups, want %d: %v", len(setups), want, setups)
	}
}

func TestParse(t *testing.T) {
	got, err := Parse("# edited\n\nsetup joined 2 secure\n  move red 2  1 # why\ncheck")
	want := Script{Setup: Setup{Nodes: 2, Secure: true}, Steps: []Step{{"move", "red", []int{2, 1}, false}, {Action: "check"}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for text, want := range map[string]string{
		"":                           "no setup",
		"stop 1":                     "line 1: want setup",
		"setup properties 3 secure":  "line 1: want setup",
		"setup joined 3\n\nfly 1":    `line 3: unknown action "fly"`,
		"setup joined 3\nlose-all 1": "line 2: the setup is not tiered",
		"setup joined 3\nmirror":     "no second cluster",
		"setup joined 3\nstop":       "want stop NODE...",
		"setup joined 3\nhang 0":     "want hang NODE",
		"setup joined 3\ncut-to 1":   "want cut-to NODE NODE...",
		"setup joined 3\ncreate 1 2": "want create TOPIC NODE...",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestGeneratedPairs(t *testing.T) {
	used := map[string]int{}
	for seed := range uint64(200) {
		s := GeneratePair(seed, seed%2 == 1)
		if again, err := Parse(s.String()); err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("seed %d:\n%vis replayed as\n%v%v", seed, s, again, err)
		}
		if len(s.Without("promote", "force").Steps) == len(s.Steps) || s.Steps[len(s.Steps)-1].Action != "check" {
			t.Fatalf("seed %d has no promotion, or does not end with a check:\n%v", seed, s)
		}
		for _, step := range s.Steps {
			used[step.Action]++
		}
	}
	for _, a := range mirrorActions() {
		if used[a.name()] < 20 {
			t.Errorf("200 histories have %s only %d times", a.name(), used[a.name()])
		}
	}
}
