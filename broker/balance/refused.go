package balance

import (
	"maps"
	"slices"
	"time"

	"blumfeld/controller"
)

// election is the last attempt to let a first replica lead.
type election struct {
	at    time.Time
	epoch int32 // the leader epoch that it would begin
}

// unrefused notes elections, and leaves out for a while those that were undone although no broker has changed. A replica with a damaged log
// hands the leadership over each time.
func (b *Balancer) unrefused(v *view, moves []controller.Move) []controller.Move {
	maps.DeleteFunc(b.elected, func(_ arrival, e election) bool { return e.at.Before(b.changed) || v.now.Sub(e.at) >= idlePause })
	if len(b.elected) == 0 { // also frees the memory after many elections
		b.elected = make(map[arrival]election)
	}
	return slices.DeleteFunc(moves, func(m controller.Move) bool {
		t, _ := v.img.TopicByID(m.Topic)
		key, epoch := arrival{m.Topic, m.Partition, m.Replicas[0]}, t.Partitions[m.Partition].LeaderEpoch
		if last, ok := b.elected[key]; ok && epoch > last.epoch {
			return true
		}
		b.elected[key] = election{v.now, epoch + 1}
		return false
	})
}
