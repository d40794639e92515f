package pod

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPodOutlivesItsBrokerIfOthersRemain(t *testing.T) {
	for size, want := range map[int32]time.Duration{0: 0, 1: 0, 3: lingerTime} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second) // SIGTERM
			defer cancel()
			d, _ := departureOfPod4(state{size: size})
			d.ordinal = 0
			var stopped time.Time
			err := Settings{ShutdownSeconds: 120}.supervise(ctx, d, func(ctx context.Context) error {
				<-ctx.Done()
				stopped = time.Now()
				return nil
			})
			if got := time.Since(stopped); err != nil || got != want {
				t.Errorf("with %d replicas, the pod ends %v after its broker with %v, want %v", size, got, err, want)
			}
		})
	}
}
