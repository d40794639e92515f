package broker

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/config"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
	"blumfeld/integration/wait"
	"blumfeld/logstore/vfs"
)

func withFaults(c *Config) {
	c.Faults, c.Topics = true, []config.NewTopic{{Name: "orders", Partitions: 2, ReplicationFactor: 1}}
}

func (r *running) wantPost(path, body string, status int) {
	r.t.Helper()
	client := http.Client{Transport: &http.Transport{DialContext: r.net.Dial, DisableKeepAlives: true}}
	response, err := client.Post("http://"+r.addr+path, "application/json", strings.NewReader(body))
	if err != nil {
		r.t.Errorf("%s: %v", path, err)
		return
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != status {
		r.t.Errorf("%s: %d %s, want %d\n%s", path, response.StatusCode, text, status, r.logs)
	}
}

func (r *running) topicCount() int {
	return len(ask[*kmsg.MetadataResponse](r.dial(), &kmsg.MetadataRequest{Version: 9}).Topics)
}

func TestResetLeavesTheKeysOfTheStart(t *testing.T) {
	bubble(t, "several at once", func(t *testing.T) {
		disk, s := vfs.NewMem(time.Now), lastingStore{store.NewMem()}
		keys := func() (list string) {
			all, _, _ := s.Range(t.Context(), "")
			for _, kv := range all {
				list += kv.Key + "\n"
			}
			return list
		}
		r := startWith(t, nil, keptIn(disk, s), withFaults)
		want := keys()
		r.dial().createTopic("other", 3)
		r.wantPost("/subjects/a/versions", `{"schema": "\"int\""}`, http.StatusOK)
		s.Txn(t.Context(), nil, []store.Op{store.Put("future", nil), store.Put("meta/future/kind", nil)})
		disk.Mkdir(memDir + "/notes")
		r.wantPost("/reset?topic=other", "", http.StatusBadRequest)
		r.wantPost("/reset", `{"topic": "other"}`, http.StatusBadRequest)
		var resets sync.WaitGroup
		for range 4 {
			resets.Go(func() {
				for range 3 {
					r.wantPost("/reset", "", http.StatusOK)
				}
			})
		}
		resets.Wait()
		if got := keys(); got != want {
			t.Errorf("the keys are\n%s\nwant\n%s", got, want)
		}
		if _, err := disk.Stat(memDir + "/notes"); err != nil {
			t.Error(err)
		}
		if _, err := disk.Lock(memDir + "/.lock"); err == nil {
			t.Error("the directory is not locked")
		}
		if log := r.logs.String(); strings.Contains(log, "level=ERROR") || strings.Contains(log, "stray") {
			t.Error(log)
		}
	})
}

func TestResetNeedsDisposableData(t *testing.T) {
	for history, want := range map[string]int{
		"faults":                      http.StatusOK,
		"faults faults faults":        http.StatusOK,
		"faults plain":                http.StatusForbidden,
		"plain faults faults":         http.StatusConflict,
		"faults plain faults":         http.StatusConflict,
		"faults plain-on-copy faults": http.StatusConflict,
		"faults second-disk":          http.StatusConflict,
		"faults restore faults":       http.StatusConflict,
		"faults other-broker faults":  http.StatusConflict,
	} {
		bubble(t, history, func(t *testing.T) {
			first := &journaledStore{Store: store.NewMem()}
			disk, s := vfs.NewMem(time.Now), lastingStore{first}
			var r *running
			for i, step := range strings.Fields(history) {
				if i > 0 && r.done != nil {
					r.end()
				}
				switch step {
				case "faults":
					r = startWith(t, nil, keptIn(disk, s), withFaults)
				case "plain":
					r = run(t, disk, nil, s)
				case "plain-on-copy":
					r = run(t, disk, nil, first.clone())
				case "second-disk":
					r = startWith(t, config.Properties{"log.dirs": memDir + ",/second"}, keptIn(disk, s), withFaults)
				case "other-broker":
					own, _, _ := s.Range(t.Context(), "meta/brokers/")
					s.Txn(t.Context(), nil, []store.Op{store.Put(metadata.BrokerKey(7), own[0].Value)})
				case "restore":
					var backup bytes.Buffer
					metadata.WriteBackup(t.Context(), s, &backup)
					s = lastingStore{store.NewMem()}
					if _, err := metadata.ReadBackup(t.Context(), &backup, s); err != nil {
						t.Fatal(err)
					}
				}
				if i == 0 {
					r.dial().createTopic("precious", 1)
				}
			}
			r.wantPost("/reset", "", want)
			if kept := r.topicCount() == 2; kept == (want == http.StatusOK) {
				t.Errorf("the topic is kept: %v", kept)
			}
		})
	}
}

// journaledStore can be copied with its revisions.
type journaledStore struct {
	store.Store
	mu   sync.Mutex
	txns [][]store.Op
}

func (s *journaledStore) Txn(ctx context.Context, conds []store.Cond, ops []store.Op) (int64, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rev, ok, err := s.Store.Txn(ctx, conds, ops)
	if ok {
		s.txns = append(s.txns, append([]store.Op(nil), ops...))
	}
	return rev, ok, err
}

func (s *journaledStore) clone() store.Store {
	clone := store.NewMem()
	for _, ops := range s.txns {
		clone.Txn(context.Background(), nil, ops)
	}
	return clone
}

// The power fails before each write of a reset. The next start finds all data or none.
func TestCrashDuringReset(t *testing.T) {
	bubble(t, "each write", func(t *testing.T) {
		disk, s, random := vfs.NewMem(time.Now), &journaledStore{Store: store.NewMem()}, rand.New(rand.NewPCG(1, 2))
		var resetting atomic.Bool
		var crashes []func(*Config)
		r := startWith(t, nil, withFaults, keptIn(vfs.Inject(disk, func(op vfs.Op) error {
			if resetting.Load() && op.Mutates() {
				s.mu.Lock()
				defer s.mu.Unlock()
				crashes = append(crashes, keptIn(disk.CrashClone(random), s.clone()))
			}
			return nil
		}), s))
		r.dial().createTopic("other", 2)
		r.wantPost("/subjects/a/versions", `{"schema": "\"int\""}`, http.StatusOK)
		resetting.Store(true)
		r.wantPost("/reset", "", http.StatusOK)
		r.end()
		completed := 0
		for i, crash := range crashes {
			r := startWith(t, nil, crash, withFaults, func(c *Config) { c.Faults = i%2 == 0 })
			log := r.logs.String()
			completed += strings.Count(log, "completing a reset")
			// As after any creation of a topic, a new folder of "orders" can lack its topic id, and is then set aside.
			if n := r.topicCount(); n != 1 && n != 3 || regexp.MustCompile(`level=ERROR|stray.*topic=(other|_schemas)`).MatchString(log) {
				t.Fatalf("crash %d leaves %d topics:\n%s", i, n, log)
			}
			r.wantPost("/reset", "", []int{http.StatusOK, http.StatusForbidden}[i%2])
			r.end()
		}
		if completed < 2 {
			t.Errorf("only %d starts have completed a reset", completed)
		}
	})
}

func TestMembersJoinAgainAfterReset(t *testing.T) {
	bubble(t, "consumer and share", func(t *testing.T) {
		r := startWith(t, nil, withFaults)
		r.wantPost("/reset", "", http.StatusOK)
		c := r.dial()
		wait.For(t, func() error {
			ask[*kmsg.FindCoordinatorResponse](c, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
			consumer := ask[*kmsg.ConsumerGroupHeartbeatResponse](c, &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: "m", MemberEpoch: 2})
			share := ask[*kmsg.ShareGroupHeartbeatResponse](c, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "g", MemberID: "m", MemberEpoch: 2})
			if want := kerr.UnknownMemberID.Code; consumer.ErrorCode != want || share.ErrorCode != want {
				return fmt.Errorf("the codes are %d and %d", consumer.ErrorCode, share.ErrorCode)
			}
			return nil
		})
	})
}
