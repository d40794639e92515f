package fetcher

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/controller/metadata"
	"blumfeld/internal/lib/backoff"
)

// lagging is a partition that wants to remove broker 3 from its in-sync replicas. It proposes this once.
type lagging struct {
	id       int32
	since    time.Time // the time of its proposal
	proposed bool
	decided  chan decision
}

type decision struct {
	state metadata.PartitionState
	err   error
}

func (*lagging) Topic() string     { return "t" }
func (*lagging) TopicID() [16]byte { return [16]byte{'t'} }
func (l *lagging) ID() int32       { return l.id }

func (l *lagging) ProposeISR(now time.Time) ([]int32, metadata.PartitionState, bool) {
	if l.proposed || now.Before(l.since) {
		return nil, metadata.PartitionState{}, false
	}
	l.proposed = true
	return []int32{1, 2}, led(self, 4), true
}

func (l *lagging) ProposedEpochs() []int64 { return []int64{int64(l.id), 7} }

func (l *lagging) ISRDecided(state metadata.PartitionState, err error) {
	l.decided <- decision{state: state, err: err}
}

func TestProposerReportsTheOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var partitions []*lagging
		for id := range int32(2*proposalsAtOnce + 3) {
			partitions = append(partitions, &lagging{id: id, decided: make(chan decision, 1)})
		}
		late := &lagging{id: 5, since: time.Now().Add(30 * time.Second), decided: make(chan decision, 1)}
		p := StartProposer(ProposerOptions{
			Partitions: func() iter.Seq[Led] {
				return func(yield func(Led) bool) {
					for _, l := range append(partitions[:len(partitions):len(partitions)], late) {
						if !yield(l) {
							return
						}
					}
				}
			},
			Alter: func(ctx context.Context, topic [16]byte, partition int32, from metadata.PartitionState, isr []int32, epochs []int64) (metadata.PartitionState, error) {
				switch partition {
				case 0:
					return metadata.PartitionState{}, kerr.InvalidUpdateVersion
				case 1:
					<-ctx.Done() // the controller does not answer
					return metadata.PartitionState{}, ctx.Err()
				}
				if !slices.Equal(epochs, []int64{int64(partition), 7}) {
					t.Errorf("partition %d: the controller gets the broker epochs %v", partition, epochs)
				}
				backoff.Sleep(ctx, time.Second)
				from.ISR = isr
				return from, nil
			},
			Interval: time.Minute, Timeout: 10 * time.Second,
			Logger: slog.New(slog.DiscardHandler),
		})
		defer p.Close()
		begun := time.Now()
		p.Wake()
		if d := <-partitions[0].decided; !errors.Is(d.err, kerr.InvalidUpdateVersion) {
			t.Errorf("a refused proposal: error %v, want %v", d.err, kerr.InvalidUpdateVersion)
		}
		// The outcome of a proposal without an answer is unknown.
		if d := <-partitions[1].decided; !errors.Is(d.err, kerr.RequestTimedOut) || time.Since(begun) != 10*time.Second {
			t.Errorf("a proposal without an answer: error %v after %v, want %v after 10s", d.err, time.Since(begun), kerr.RequestTimedOut)
		}
		for _, l := range partitions[2:] {
			if d := <-l.decided; d.err != nil || len(d.state.ISR) != 2 || d.state.LeaderEpoch != 4 {
				t.Errorf("partition %d: state %+v and error %v, want the state with the new ISR", l.id, d.state, d.err)
			}
		}
		if took := time.Since(begun); took > 12*time.Second {
			t.Errorf("%d proposals took %v, want 10s for the first batch and 1s for each of the two others", len(partitions), took)
		}

		if d := <-late.decided; d.err != nil || time.Since(begun) > time.Minute+time.Second {
			t.Errorf("a proposal without Wake was decided after %v with the error %v, want success after the interval", time.Since(begun), d.err)
		}
	})
}
