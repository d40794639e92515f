package survey

import (
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"blumfeld/admin"
	"blumfeld/integration/wait"
	"blumfeld/internal/status"
)

func factsOf(nodes ...status.Readiness) *status.Facts {
	f := &status.Facts{Health: &admin.Health{Layout: new(admin.Layout)}, Reports: make(map[int32]status.Report), Unready: make(map[int32]status.Readiness)}
	for _, r := range nodes {
		f.Nodes, f.Reports[r.Node] = append(f.Nodes, &admin.Node{Broker: admin.Broker{ID: r.Node}}), status.Report{Readiness: r}
	}
	return f
}

func TestMemberThatRunsAlone(t *testing.T) {
	type nodes = []status.Readiness
	single, member := status.Readiness{Node: 1}, status.Readiness{Node: 2, Joined: true}
	for name, tt := range map[string]struct {
		up, fenced nodes
		want       []int32
	}{
		"nobody can fence it": {nodes{single, member}, nil, []int32{1}},
		"fenced":              {nodes{member}, nodes{single}, []int32{1}},
		"from properties":     {nodes{{Node: 2}}, nodes{single}, nil},
	} {
		f := factsOf(tt.up...)
		noteSingles(f, tt.fenced)
		if got := slices.Sorted(maps.Keys(f.Unready)); !slices.Equal(got, tt.want) || len(f.Reports) != 1 {
			t.Errorf("%s: %v run alone and %d reports count, want %v and 1", name, got, len(f.Reports), tt.want)
		}
	}

	var seeds []string
	for _, r := range (nodes{single, member}) {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(r) }))
		defer s.Close()
		seeds = append(seeds, s.Listener.Addr().String())
	}
	wait.Until(t, "the facts of the single node have one gap", func() bool {
		f := factsOf(single)
		CheckSeeds(t.Context(), f, new(net.Dialer).DialContext, seeds)
		return len(f.Gaps) == 1
	})
}
