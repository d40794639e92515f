package seats

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// parse reads one word for each node: V votes, L is only listed, - is neither; then x is down, X is lost, d drains, and @ begins the rack.
func parse(cluster string) (nodes []Node) {
	for i, word := range strings.Fields(cluster) {
		flags, rack, _ := strings.Cut(word, "@")
		has := func(chars string) bool { return strings.ContainsAny(flags, chars) }
		nodes = append(nodes, Node{ID: int32(i + 1), Rack: rack, Listed: has("VL"), Voting: has("V"), Up: !has("xX"), Lost: has("X"), Draining: has("d")})
	}
	return nodes
}

func TestNext(t *testing.T) {
	for cluster, want := range map[string]string{
		"V -":                  "",
		"V - -":                "[] [1 2 3]",
		"V - -x":               "",
		"V - -d":               "",
		"V@a -@a -@b -@c":      "[] [1 3 4]",
		"V L Lx":               "",
		"V L Lx -":             "[3] [1 2 4]",
		"V V V - -":            "",
		"Vx V V - -":           "",
		"VX V V":               "",
		"VX V V -x -":          "[1] [2 3 5]",
		"VX V L -":             "",
		"VX Vx V -":            "",
		"Vd V V -":             "[1] [2 3 4]",
		"Vd V Vx -":            "",
		"Vd V V":               "[1] [2 3]",
		"V V":                  "[2] [1]",
		"-d V V":               "[3] [2]",
		"L V":                  "[1] [2]",
		"V Lx":                 "[2] [1]",
		"V Vx":                 "",
		"V V -x":               "",
		"Vd -":                 "[] [1 2]",
		"Vd L":                 "",
		"Vd V":                 "[1] [2]",
		"V V -":                "[] [1 2 3]",
		"VX@a V@b V@c -@b -@a": "[1] [2 3 5]",
	} {
		got := ""
		if step, ok := Next(parse(cluster)); ok {
			got = fmt.Sprint(step.Remove, step.Voters)
		}
		if got != want {
			t.Errorf("%s: the step is %q, want %q", cluster, got, want)
		}
	}
}

// From any state with a majority, the steps end, and none of them costs the majority.
func TestStepsEnd(t *testing.T) {
	hasMajority := func(nodes []Node) bool {
		voting := filter(nodes, func(n Node) bool { return n.Voting })
		return 2*len(filter(voting, func(n Node) bool { return n.Up })) > len(voting)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var words []string
		for i := range 1 + random.IntN(6) {
			seat := "-"
			if i < wanted {
				seat = []string{"V", "V", "L", "-"}[random.IntN(4)]
			}
			words = append(words, seat+[]string{"", "", "", "x", "X"}[random.IntN(5)]+[]string{"", "", "d"}[random.IntN(3)])
		}
		nodes := parse(strings.Join(words, " "))
		for steps := 0; hasMajority(nodes); steps++ {
			step, ok := Next(nodes)
			if !ok {
				break
			}
			for i, n := range nodes {
				nodes[i].Listed = slices.Contains(step.Voters, n.ID)
				nodes[i].Voting = nodes[i].Listed && (n.Voting || n.Up)
			}
			if steps > 2*len(nodes) || !hasMajority(nodes) || len(step.Voters) > wanted {
				t.Fatalf("%v: step %d leads to %+v", words, steps, nodes)
			}
		}
	}
}
