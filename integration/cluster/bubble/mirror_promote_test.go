//go:build synctests

package bubble

import (
	"testing"
	"time"

	"blumfeld/internal/mirror"
)

func TestMirrorIsPromotedQuickly(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := startMirrorPair(t, 3, 3)
		p.topic(topic, 100, 2)
		p.create(mirror.Spec{})
		p.awaitCaughtUp(topic)
		began := time.Now()
		proof := p.promote(false)
		if took := time.Since(began); took > 1500*time.Millisecond || len(proof.Partitions) != 100 {
			t.Errorf("%d partitions in %v", len(proof.Partitions), took)
		}
		p.write(p.dst, topic, 100, 1)
	})
}
