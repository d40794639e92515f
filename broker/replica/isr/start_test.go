package isr

import (
	"testing"
	"time"
)

func TestCommitStart(t *testing.T) {
	now := time.Unix(0, 0)
	r := New(Config{Leader: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, MinISR: 2, MaxLag: time.Minute}, now)
	if r.Fetched(now, Fetch{Replica: 2, Offset: 10, LogStart: 4}, 10); r.CommitStart(5) {
		t.Error("the start is committed without an in-sync follower")
	}
	r.Fetched(now, Fetch{Replica: 2, Offset: 10, LogStart: 5}, 10)
	if r.SetMinISR(3); r.CommitStart(5) {
		t.Error("the start is committed without a replica that is away, but can lead")
	}
	if r.SetMinISR(2); !r.CommitStart(5) {
		t.Error("the start waits for a replica that cannot lead")
	}
	next := New(Config{Leader: 2, Replicas: []int32{1, 2, 3}, ISR: []int32{2}, MaxLag: time.Minute, LogStart: 5}, now)
	for _, r := range []*Replicas{&r, &next} {
		for _, start := range []int64{4, 5} {
			r.Fetched(now, Fetch{Replica: 3, Offset: 10, LogStart: start}, 10)
			if _, joins := r.Propose(now, 10, 10); joins != (start == 5) {
				t.Errorf("leader %d: a follower with the log start %d joins: %v", r.leader, start, joins)
			}
		}
	}
}
