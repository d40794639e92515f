package replica

import (
	"fmt"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/protocol/batch"
)

// turns has the first refused batch of producers whose order the log cannot check: it accepts any sequence number from a new producer, and
// the next one of a namesake. Without this, a batch that is already on its way would overtake the one that was refused just before a promotion.
type turns struct {
	mu    sync.Mutex
	first map[int64]turn
	swept time.Time
}

type turn struct {
	epoch    int16
	sequence int32
	until    time.Time
}

const (
	turnLasts = 30 * time.Second // the producer can have written the batch elsewhere
	maxTurns  = 10_000
)

var errOvertakes = fmt.Errorf("an earlier batch must come first: %w", kerr.NotEnoughReplicas)

func (t turn) precedes(epoch int16, sequence int32, now time.Time) bool {
	ahead := (sequence - t.sequence) & math.MaxInt32 // the numbers wrap around
	return t.epoch == epoch && 0 < ahead && ahead < math.MaxInt32/2 && now.Before(t.until)
}

func (p *Partition) keepTurn(producerID int64, epoch int16, sequence int32) {
	if producerID < 0 {
		return
	}
	if p.turns.Load() == nil {
		p.turns.CompareAndSwap(nil, &turns{first: make(map[int64]turn)})
	}
	t, now := p.turns.Load(), p.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.swept) > turnLasts {
		t.swept = now
		maps.DeleteFunc(t.first, func(_ int64, old turn) bool { return now.After(old.until) })
	}
	if old, known := t.first[producerID]; !old.precedes(epoch, sequence, now) && (known || len(t.first) < maxTurns) {
		t.first[producerID] = turn{epoch, sequence, now.Add(turnLasts)}
	}
}

func (p *Partition) overtakes(b batch.Batch) bool {
	t := p.turns.Load()
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	first, ok := t.first[b.ProducerID()]
	return ok && first.precedes(b.ProducerEpoch(), b.BaseSequence(), p.now())
}

func (p *Partition) endTurn(producerID int64) {
	if t := p.turns.Load(); t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.first, producerID)
	}
}
