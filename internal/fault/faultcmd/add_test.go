package faultcmd

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/integration/memnet"
	"blumfeld/internal/fault"
)

// fakeBroker serves the fault routes that add uses.
type fakeBroker struct {
	list           fault.List // IDs below NextID are taken
	applied        int        // how often a removed rule was applied
	deleteFails    bool       // DELETE returns an error
	added, removed []int
}

func (f *fakeBroker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	respond := func(status int, body any) {
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(body)
	}
	switch r.Method {
	case http.MethodGet:
		respond(http.StatusOK, f.list)
	case http.MethodDelete:
		if f.deleteFails {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		id, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/faults/")) // 0 stands for all rules
		f.removed = append(f.removed, id)
		respond(http.StatusOK, fault.List{Rules: []fault.Status{{Applied: f.applied}}})
	case http.MethodPost:
		var a fault.Addition
		if err := json.NewDecoder(r.Body).Decode(&a); err != nil || a.ID < f.list.NextID {
			respond(http.StatusConflict, fault.ErrorResponse{Code: 40901, Message: "the ID is not available"})
			return
		}
		f.added = append(f.added, a.ID)
		respond(http.StatusCreated, fault.Status{ID: a.ID})
	}
}

func fakeAddress(i int) string { return fmt.Sprintf("10.0.0.%d:9092", i+1) }

// serve starts each broker at its fakeAddress, and returns a call that connects to the first.
func serve(t *testing.T, fakes ...*fakeBroker) *call.Call {
	network := memnet.New()
	var servers sync.WaitGroup
	t.Cleanup(servers.Wait)
	for i, fake := range fakes {
		ip, _, _ := strings.Cut(fakeAddress(i), ":")
		listener, err := network.Host(ip).Listen(t.Context(), "tcp", fakeAddress(i))
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: fake}
		servers.Go(func() { server.Serve(listener) })
		t.Cleanup(func() { server.Close() })
	}
	return &call.Call{
		Terminal: terminal.New(nil, io.Discard, io.Discard),
		Dial:     network.Host("10.0.1.1").Dial,
		Brokers:  fakeAddress(0),
	}
}

// The first broker accepts the rule, and the second has already given its ID to another command.
func TestAddRetriesOnlyUnappliedRule(t *testing.T) {
	rule, err := fault.Parse("evict --all")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name                               string
		first                              fakeBroker
		wantErr                            bool
		wantFirst, wantSecond, wantRemoved []int
	}{
		{name: "not applied", wantFirst: []int{1, 2}, wantSecond: []int{2}, wantRemoved: []int{1}},
		{name: "applied", first: fakeBroker{applied: 1}, wantErr: true, wantFirst: []int{1}, wantRemoved: []int{1}},
		{name: "unknown", first: fakeBroker{deleteFails: true}, wantErr: true, wantFirst: []int{1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				first, second := &test.first, &fakeBroker{list: fault.List{NextID: 2}}
				c := serve(t, first, second)
				brokers := []*broker{{address: fakeAddress(0)}, {address: fakeAddress(1)}}

				err := add(t.Context(), c, brokers, fault.Addition{Rule: rule, ID: 1})
				if (err != nil) != test.wantErr {
					t.Fatalf("got error %v, want an error: %v", err, test.wantErr)
				}
				if err != nil && !strings.Contains(c.Explain(err).Remedy, "twice") {
					t.Errorf("the advice %q does not warn against a retry", c.Explain(err).Remedy)
				}
				if !slices.Equal(first.added, test.wantFirst) || !slices.Equal(second.added, test.wantSecond) {
					t.Errorf("added IDs %v and %v, want %v and %v", first.added, second.added, test.wantFirst, test.wantSecond)
				}
				if !slices.Equal(first.removed, test.wantRemoved) {
					t.Errorf("removed IDs %v, want %v", first.removed, test.wantRemoved)
				}
			})
		})
	}
}

// Containers often all advertise localhost:9092.
func TestTwoBrokersAdvertiseOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		only := &fakeBroker{list: fault.List{
			Node:    1,
			Brokers: map[int32]string{2: fakeAddress(0)},
			Rules:   []fault.Status{{ID: 1, Applied: 1}},
			NextID:  2,
		}}
		c := serve(t, only)
		brokers, err := survey(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		if got := sum(brokers, 1)[0].Applied; got != 1 {
			t.Fatalf("the rule is counted %d times, want once", got)
		}

		err = add(t.Context(), c, brokers, fault.Addition{ID: 2})
		if err == nil || !strings.Contains(err.Error(), "leads to broker 1") || len(only.added) > 0 {
			t.Errorf("got error %v and added IDs %v, want the wrong address reported and nothing added", err, only.added)
		}
	})
}
