package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/peer"
)

const (
	linkPatience = 10 * time.Second // by default a dead broker is fenced sooner
	linkTestTime = time.Second      // the status waits twice as long for a report
)

// links notes which brokers leave requests unanswered. Transactions and schemas also use links over which nothing replicates, so no ISR
// shows that these are broken.
type links struct {
	connect func(broker int32) peer.Conn
	silent  sync.Map // by broker: the time of the first request since its last answer
}

type watchedLink struct {
	peer.Conn
	links  *links
	broker int32
}

func (l *links) open(broker int32) peer.Conn { return watchedLink{l.connect(broker), l, broker} }

func (w watchedLink) Do(ctx context.Context, req kmsg.Request, lowest int16) (peer.Response, error) {
	w.links.silent.LoadOrStore(w.broker, time.Now())
	out, err := w.Conn.Do(ctx, req, lowest)
	if err == nil {
		w.links.silent.Delete(w.broker)
	}
	return out, err
}

// broken returns those of some brokers that have long been silent, and do not answer now either.
func (l *links) broken(ctx context.Context, brokers []int32) []int32 {
	answers := func(id int32) bool {
		since, ok := l.silent.Load(id)
		return !ok || time.Since(since.(time.Time)) < linkPatience
	}
	ctx, cancel := context.WithTimeout(ctx, linkTestTime)
	defer cancel()
	suspects := slices.DeleteFunc(slices.Clone(brokers), answers)
	var asking sync.WaitGroup
	for _, id := range suspects {
		asking.Go(func() {
			c := l.open(id)
			defer c.Close()
			_, _ = c.Do(ctx, kmsg.NewPtrApiVersionsRequest(), 0) // Do notes an answer
		})
	}
	asking.Wait()
	return slices.DeleteFunc(suspects, answers)
}
