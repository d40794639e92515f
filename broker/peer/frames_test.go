package peer

import (
	"runtime"
	"testing"
)

func TestFramesAreReusedUntilACollection(t *testing.T) {
	var f frames
	first := f.get()
	*first = make([]byte, 1<<20)
	f.put(first)
	if again, beside := f.get(), f.get(); again != first || len(*again) != 0 || cap(*beside) != 0 {
		t.Fatalf("same frame: %v, with %d bytes; the one beside it has room for %d; want true, 0 and 0", again == first, len(*again), cap(*beside))
	}
	f.put(first)
	runtime.GC()
	if got := cap(*f.get()); got != 0 {
		t.Errorf("a frame of %d bytes has outlived a collection", got)
	}
}
