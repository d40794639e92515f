package peer

import (
	"sync"
	"weak"
)

// frames keeps the memory of released responses until the next garbage collection. A sync.Pool would keep one for each processor, because one
// goroutine reads responses and another one releases them. It would also never free a large frame that small responses go on using.
type frames struct {
	mu    sync.Mutex
	spare []weak.Pointer[[]byte]
}

// get returns an empty frame.
func (f *frames) get() *[]byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	for len(f.spare) > 0 {
		last := len(f.spare) - 1
		frame := f.spare[last].Value()
		if f.spare = f.spare[:last]; frame != nil {
			*frame = (*frame)[:0]
			return frame
		}
	}
	return new([]byte)
}

func (f *frames) put(frame *[]byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spare = append(f.spare, weak.Make(frame))
}
