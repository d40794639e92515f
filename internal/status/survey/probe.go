package survey

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"blumfeld/admin"
	"blumfeld/internal/status"
)

// probeTime is short, because each status waits so long for a machine that is off.
const probeTime = 500 * time.Millisecond

// Dial opens a connection without TLS or a login.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// probe asks /readyz, which a node also answers while it is fenced, or cannot check a login for lack of metadata. It returns nil without an answer.
func probe(ctx context.Context, dial Dial, address string) (r *status.Readiness) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	nc, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	io.WriteString(nc, "GET /readyz?json HTTP/1.0\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(nc, 4<<10)), nil)
	if err != nil || json.NewDecoder(response.Body).Decode(&r) != nil {
		return nil
	}
	return r
}

func probeAll(ctx context.Context, dial Dial, addresses []string) []*status.Readiness {
	answers := make([]*status.Readiness, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { answers[i] = probe(ctx, dial, address) })
	}
	asking.Wait()
	return answers
}

// FindMoved looks among the seeds for brokers that are down, because they wait at a new address that the cluster has not accepted.
func FindMoved(ctx context.Context, f *status.Facts, dial Dial, seeds []string) {
	var down []int32
	seeds = slices.Clone(seeds)
	for _, n := range f.Nodes {
		if _, runs := f.Unready[n.ID]; !runs && n.State == admin.Down && n.Port > 0 {
			down = append(down, n.ID)
		}
		seeds = slices.DeleteFunc(seeds, func(seed string) bool { return seed == n.Address() })
	}
	if len(down) == 0 || len(f.Reports) == 0 {
		return
	}
	for _, r := range probeAll(ctx, dial, seeds) {
		switch {
		case r == nil || !slices.Contains(down, r.Node):
		case r.EmptyController():
			f.Unready[r.Node], f.Moved = *r, append(f.Moved, r.Node)
		case r.Starting:
			f.Unready[r.Node] = *r
		}
	}
}

// Waiting returns the little that is known if all seeds that answer wait for a majority in their start.
func Waiting(ctx context.Context, dial Dial, seeds []string) (f status.Facts, ok bool) {
	f = status.Facts{Health: &admin.Health{Layout: new(admin.Layout), Quorum: &admin.Quorum{Leader: -1}}, Unready: make(map[int32]status.Readiness)}
	var voters []int32
	for _, r := range probeAll(ctx, dial, seeds) {
		if r == nil {
			continue
		}
		if paused := r.Empty && !r.Starting && !r.NoVote; !paused && (!r.Starting || len(r.Voters) == 0) {
			return f, false
		}
		f.Unready[r.Node], voters = *r, append(voters, r.Voters...)
	}
	slices.Sort(voters)
	for _, id := range slices.Compact(voters) {
		_, runs := f.Unready[id]
		f.Quorum.Voters = append(f.Quorum.Voters, admin.Voter{ID: id, Missing: !runs, Lag: -1})
	}
	return f, len(voters) > 0
}
