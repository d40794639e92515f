package settings

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// Package bubble tests the guard with real members. This test covers the races that they cannot provoke.
func TestOrderingGuard(t *testing.T) {
	v, _, err := config.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	var unreadable, joinBeforeWrite atomic.Bool
	var s *store.Mem
	prefix := fmt.Sprintf("groups/p/%d/workers/", api.OffsetsPartition(v, new(metadata.Image), "workers"))
	s = store.NewFaultyMem(store.Faults{
		BeforeRange: func(_ context.Context, p string) error {
			if p == prefix && unreadable.Load() {
				return errors.New("no quorum")
			}
			return nil
		},
		BeforeTxn: func(ctx context.Context, _ []store.Cond, _ []store.Op) (err error) {
			if joinBeforeWrite.Swap(false) {
				_, _, err = s.Txn(ctx, nil, []store.Op{store.Put(prefix+"s/m", nil), store.Put(prefix+"head", nil)})
			}
			return err
		},
	})
	defer s.Close()
	c, err := StartController(t.Context(), s, v, "MkU3OEVBNTcwNTJENDM2Qk", nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	order := func() error {
		errs, _ := c.AlterConfigs(t.Context(), []controller.ConfigChange{{
			Resource: metadata.ConfigResource{Type: metadata.ResourceGroup, Name: "workers"},
			Ops:      []controller.ConfigOp{{Key: config.ShareOrdering.Name(), Value: "key"}},
		}}, false)
		return errs[0]
	}

	unreadable.Store(true)
	if err := order(); !kerr.IsRetriable(err) || !strings.Contains(err.Error(), "no quorum") {
		t.Errorf("with unknown members: %v, want a retriable error with the cause", err)
	}
	unreadable.Store(false)
	joinBeforeWrite.Store(true)
	if err := order(); !errors.Is(err, kerr.NonEmptyGroup) {
		t.Errorf("with a member that joins after the check: %v, want NON_EMPTY_GROUP", err)
	}
}
