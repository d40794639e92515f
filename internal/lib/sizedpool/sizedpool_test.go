package sizedpool

import "testing"

func TestBuffersHaveTheirCapacity(t *testing.T) {
	sizes := []int{0, 1, 4096, 4097, 5120, 5121, 1 << 20, 1<<20 + 1}
	for _, pool := range []*Pool{nil, new(Pool)} {
		for range 2 { // the second round can get recycled buffers
			for _, size := range sizes {
				buffer := pool.Get(size)
				if len(*buffer) != 0 || cap(*buffer) != Capacity(size) || cap(*buffer) < size+size/4 {
					t.Errorf("Get(%d) has length %d and capacity %d", size, len(*buffer), cap(*buffer))
				}
				pool.Put(buffer)
			}
		}
	}
}
