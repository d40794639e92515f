package survey

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/status"
)

// Strays asks brokers for their stray folders, at the same time.
func Strays(ctx context.Context, a *admin.Client, brokers []int32) (all []status.Stray, gaps []error) {
	ctx, cancel := context.WithTimeout(ctx, admin.ChangeTimeout)
	defer cancel()
	answers, errs := make([]status.StrayList, len(brokers)), make([]error, len(brokers))
	var asking sync.WaitGroup
	for i, id := range brokers {
		asking.Go(func() {
			send := func(in kmsg.Request) (kmsg.Response, error) { return admin.Ask[kmsg.Response](ctx, a, id, in) }
			_, errs[i] = rpc.New(rpc.ListStrays, 0, nil, nil).Do(send, &answers[i])
		})
	}
	asking.Wait()
	for i, err := range errs {
		if all = append(all, answers[i].Strays...); err != nil {
			gaps = append(gaps, fmt.Errorf("the stray folders of broker %d: %w", brokers[i], err))
		}
	}
	return all, gaps
}

func lacksOperation(err error) bool {
	return errors.Is(err, rpc.ErrNoCalls) || errors.Is(err, kerr.UnsupportedVersion)
}
