package broker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

// TestMigrateGroups starts a broker with the metadata of an older version, which has committed offsets. In the first round the start
// fails at its first write to the store, in the next round at its second write, and so on. Each time the next start must succeed.
func TestMigrateGroups(t *testing.T) { synctest.Test(t, testMigrateGroups) }

func testMigrateGroups(t *testing.T) {
	for cut := 0; ; cut++ {
		var left atomic.Int64 // writes before the failure; negative: no write fails
		left.Store(-1)
		s := lastingStore{store.NewFaultyMem(store.Faults{BeforeTxn: func(_ context.Context, _ []store.Cond, ops []store.Op) error {
			if left.Add(-1) == -1 {
				return errors.New("cut off")
			}
			return nil
		}})}
		disk := vfs.NewMem(time.Now)
		r := run(t, disk, nil, s)
		r.dial().createTopic("t", 1)
		if err := r.end(); err != nil {
			t.Fatal(err)
		}
		ops := []store.Op{store.Put("meta/format", []byte("1"))}
		for n := range 60 {
			block := binary.AppendVarint([]byte{1, 1, 0}, int64(100+n)) // one offset, of partition 0
			block = append(binary.AppendVarint(binary.AppendVarint(block, -1), time.Now().UnixMilli()), 0)
			ops = append(ops, store.Put(fmt.Sprintf("groups/g/g%d/o/t/00000000", n), block))
		}
		if _, _, err := s.Txn(t.Context(), nil, ops); err != nil {
			t.Fatal(err)
		}
		left.Store(int64(cut))
		r, err := tryRun(t, disk, nil, s)
		done := err == nil
		left.Store(-1)
		if !done {
			r = run(t, disk, nil, s)
		}
		c := r.dial()
		for n := range 60 {
			if got, want := c.offsetOf(fmt.Sprint("g", n), "t", true), fmt.Sprintf("%d e0", 100+n); got != want {
				t.Fatalf("after a start that could write to the store at most %d times: the offset of group g%d is %s, want %s", cut, n, got, want)
			}
		}
		kvs, _, err := s.Range(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		for _, kv := range kvs {
			if strings.HasPrefix(kv.Key, "groups/g/") || kv.Key == "meta/format" && string(kv.Value) != fmt.Sprint(metadata.NewestFormat) {
				t.Errorf("the store still has the key %s with the value %q of the older version", kv.Key, kv.Value)
			}
		}
		if err := r.end(); err != nil {
			t.Fatal(err)
		}
		if done {
			if cut < 3 {
				t.Errorf("the start made only %d writes to the store, want at least 3", cut)
			}
			return
		}
	}
}

// stabilize creates a classic group with one member. It returns the member id, and the first error code of JoinGroup and SyncGroup.
func (c *client) stabilize(group string, subscription, assignment []byte) (member string, code int16) {
	c.t.Helper()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = group
	wait.True(c.t, func() bool { return ask[*kmsg.FindCoordinatorResponse](c, find).ErrorCode == 0 })
	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 3, group, "consumer", 600_000, 600_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription}}
	var j *kmsg.JoinGroupResponse
	wait.True(c.t, func() bool {
		j = ask[*kmsg.JoinGroupResponse](c, join)
		return !kerr.IsRetriable(kerr.ErrorForCode(j.ErrorCode))
	})
	if j.ErrorCode != 0 {
		return "", j.ErrorCode
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.Generation = group, j.MemberID, j.Generation
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: j.MemberID, MemberAssignment: assignment}}
	return j.MemberID, ask[*kmsg.SyncGroupResponse](c, sync).ErrorCode
}

func TestGroupsUpToMessageMaxBytes(t *testing.T) { synctest.Test(t, testGroupsUpToMessageMaxBytes) }

func testGroupsUpToMessageMaxBytes(t *testing.T) {
	c := start(t, config.Properties{"message.max.bytes": "3000000", "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"}).dial()
	for size, want := range map[int]int16{1_400_000: 0, 1_600_000: kerr.UnknownServerError.Code} {
		if _, code := c.stabilize(fmt.Sprint("g", size), make([]byte, size), make([]byte, size)); code != want {
			t.Errorf("subscription and assignment of %d bytes each: error %d, want %d", size, code, want)
		}
	}
}

func TestRetentionTimeOfOffsetCommit(t *testing.T) { synctest.Test(t, testRetentionTimeOfOffsetCommit) }

func testRetentionTimeOfOffsetCommit(t *testing.T) {
	r := start(t, config.Properties{"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"})
	c := r.dial()
	c.createTopic("t", 1)
	c.stabilize("loaded", nil, nil)
	for version := int16(2); version <= 5; version++ {
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Version, commit.Group, commit.RetentionTimeMillis = version, fmt.Sprint("v", version), 1000
		commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}
		if code := ask[*kmsg.OffsetCommitResponse](c, commit).Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("commit with version %d: error %d", version, code)
		}
	}
	wait.Pass(10*time.Minute + time.Second) // offsets.retention.check.interval.ms
	c = r.dial()
	for _, group := range []string{"v2", "v3", "v4"} {
		if got := c.offsetOf(group, "t", false); got != "-1 e0" {
			t.Errorf("offset of group %s after its retention time: %s, want none", group, got)
		}
	}
	if got := c.offsetOf("v5", "t", false); got != "7 e0" {
		t.Errorf("offset of a version without a retention time: %s, want 7", got)
	}
}

func TestOnlyKafkaPythonWaitsForItsFirstRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, config.Properties{"offsets.topic.num.partitions": "1"})
		r.dial().stabilize("loaded", nil, nil)
		for software, want := range map[string]time.Duration{"kafka-python 3.0.12": 250 * time.Millisecond, "kafka-python 2.2.0": 0, "other 3.0": 0} {
			c, hello := r.dial(), &kmsg.ApiVersionsRequest{Version: 4}
			hello.ClientSoftwareName, hello.ClientSoftwareVersion, _ = strings.Cut(software, " ")
			ask[*kmsg.ApiVersionsResponse](c, hello)
			began := time.Now()
			if _, code := c.stabilize(software, nil, nil); code != 0 || time.Since(began) != want {
				t.Errorf("%s has its assignment after %v, want %v; error %d", software, time.Since(began), want, code)
			}
		}
	})
}
