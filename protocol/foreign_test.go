package protocol

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestResponseLayouts checks that the walk ends exactly where kmsg's encoding does.
func TestResponseLayouts(t *testing.T) {
	everyVersion(func(key, version int16) {
		for seed := uint64(0); seed < 10 && ChecksResponse(key); seed++ {
			r := kmsg.ResponseForKey(key)
			newFiller(seed).fill(reflect.ValueOf(r).Elem())
			frame := r.AppendTo((&Request{Header: Header{Version: version}}).appendResponseHeader(nil, r))
			if p := frame[8:]; CheckResponse(key, version, p) != nil || CheckResponse(key, version, p[:len(p)-1]) == nil {
				t.Fatalf("%s v%d: the check refuses %x, or accepts a part", kmsg.NameForKey(key), version, p)
			}
		}
	})
}
