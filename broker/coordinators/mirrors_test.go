package coordinators

import (
	"testing"

	"blumfeld/controller/metadata"
)

func TestOnlyAMirrorRetiresProducerIDs(t *testing.T) {
	for _, mirrored := range []bool{false, true} {
		ids := metadata.ProducerIDs{Next: 1 << 50, Mirrored: mirrored}
		if low, high := retired(ids, 7), retired(ids, ids.Next-1); low != mirrored || high {
			t.Errorf("%+v retires a low id: %v, a high one: %v", ids, low, high)
		}
	}
}
