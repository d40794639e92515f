package server

import "context"

// conversionMemory implements api.ConversionMemory for a connection. Only the writer goroutine uses it.
type conversionMemory struct {
	waitCtx  context.Context
	response *responseMemory // releases the held memory after the response is written
}

func (c *conversionMemory) Work(size int) (release func(), err error) {
	return c.response.memory.converting.reserve(c.waitCtx, int64(size))
}

// Hold releases the reservation before it waits for a larger one. Otherwise two connections could each wait for the
// other's memory.
func (c *conversionMemory) Hold(size int) error {
	r := c.response
	converted := &r.memory.converted
	if converted.unlimited() {
		return nil
	}
	n := min(int64(size), converted.size)
	if n <= r.converted {
		converted.free.Release(r.converted - n)
		r.converted = n
		return nil
	}

	converted.free.Release(r.converted)
	r.converted = 0
	if err := converted.acquire(c.waitCtx, n); err != nil {
		return err
	}
	r.converted = n
	return nil
}

func (c *conversionMemory) TryHold(size int) bool {
	r := c.response
	converted := &r.memory.converted
	missing := min(int64(size), converted.size) - r.converted
	if converted.unlimited() || missing <= 0 {
		return true
	}
	if !converted.free.TryAcquire(missing) {
		return false
	}
	r.converted += missing
	return true
}
