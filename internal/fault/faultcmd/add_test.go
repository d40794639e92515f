package faultcmd

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"blumfeld/cli/call"
	"blumfeld/cli/terminal"
	"blumfeld/internal/fault"
)

// fakeBroker serves the fault routes that add uses.
type fakeBroker struct {
	nextID      int  // lower IDs are taken
	applied     int  // how often a removed rule was applied
	deleteFails bool // DELETE returns an error
	added       []int
}

func (f *fakeBroker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	respond := func(status int, body any) {
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(body)
	}
	switch r.Method {
	case http.MethodGet:
		respond(http.StatusOK, fault.List{NextID: f.nextID})
	case http.MethodDelete:
		if f.deleteFails {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		respond(http.StatusOK, fault.List{Rules: []fault.Status{{Applied: f.applied}}})
	case http.MethodPost:
		var a fault.Addition
		if err := json.NewDecoder(r.Body).Decode(&a); err != nil || a.ID < f.nextID {
			respond(http.StatusConflict, fault.ErrorResponse{Code: 40901, Message: "the ID is not available"})
			return
		}
		f.added = append(f.added, a.ID)
		respond(http.StatusCreated, fault.Status{ID: a.ID})
	}
}

// The first broker accepts the rule, and the second has already given its ID to another command.
func TestAddRetriesOnlyUnappliedRule(t *testing.T) {
	rule, err := fault.Parse("evict --all")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name                  string
		first                 fakeBroker
		wantErr               bool
		wantFirst, wantSecond []int
	}{
		{name: "not applied", wantFirst: []int{1, 2}, wantSecond: []int{2}},
		{name: "applied", first: fakeBroker{applied: 1}, wantErr: true, wantFirst: []int{1}},
		{name: "unknown", first: fakeBroker{deleteFails: true}, wantErr: true, wantFirst: []int{1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			first, second := &test.first, &fakeBroker{nextID: 2}
			var brokers []*broker
			for _, fake := range []*fakeBroker{first, second} {
				server := httptest.NewServer(fake)
				defer server.Close()
				brokers = append(brokers, &broker{address: server.Listener.Addr().String()})
			}
			c := &call.Call{Terminal: terminal.New(nil, io.Discard, io.Discard), Dial: new(net.Dialer).DialContext}

			err := add(t.Context(), c, brokers, fault.Addition{Rule: rule, ID: 1})
			if (err != nil) != test.wantErr {
				t.Errorf("got error %v, want an error: %v", err, test.wantErr)
			}
			if !slices.Equal(first.added, test.wantFirst) || !slices.Equal(second.added, test.wantSecond) {
				t.Errorf("added IDs %v and %v, want %v and %v", first.added, second.added, test.wantFirst, test.wantSecond)
			}
		})
	}
}
