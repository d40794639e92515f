package metadata

import (
	"maps"
	"testing"

	"blumfeld/controller/store"
)

// In a rolling update, a controller that publishes nothing can follow one that does.
func TestActiveController(t *testing.T) {
	var damaged int
	r, err := Load(nil, 0, func(string, error) { damaged++ })
	if err != nil {
		t.Fatal(err)
	}
	properties := map[string]string{"num.partitions": "3", "log.cleanup.policy": "compact,\ndelete"}
	for i, tt := range []struct {
		value []byte
		want  ActiveController
		known bool
	}{
		{ActiveController{7, properties}.Encode(), ActiveController{7, properties}, true},
		{[]byte("2"), ActiveController{NodeID: 2}, true},
		{[]byte("2\n\xff"), ActiveController{}, false},
	} {
		img := r.Apply([]store.Event{{KV: store.KV{Key: ControllerKey, Value: tt.value, ModRevision: int64(i + 1)}}})
		got, known := img.ActiveController()
		if known != tt.known || got.NodeID != tt.want.NodeID || !maps.Equal(got.Properties, tt.want.Properties) || img.ControllerTerm() != int64(i+1) {
			t.Errorf("%q: %+v, %v in the term %d", tt.value, got, known, img.ControllerTerm())
		}
	}
	if damaged != 1 {
		t.Errorf("%d values are reported as damaged, want 1", damaged)
	}
}
