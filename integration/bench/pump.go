package main

import (
	"encoding/binary"
	"errors"
	"sync"
)

// pump sends requests over one connection, with up to `depth` requests in flight. It costs the client little CPU
// time, and the broker never has to wait for a request.
//
// The function `next` returns request i, encoded by w.encode, or nil after the last request. It may return the
// same bytes each time. The function `received` gets each response in the order of the requests. The response is
// valid until `received` returns. An error from `received` ends the pump. The two functions run on two
// goroutines.
func (w *wire) pump(depth int, next func(i int) []byte, received func(i int, response []byte) error) error {
	sent := make(chan struct{}, depth)
	free := make(chan struct{}, depth)
	first := w.id + 1
	over := make(chan struct{}) // closed when no more responses are read
	var failed error
	var writing sync.WaitGroup
	writing.Go(func() {
		defer close(sent)
		for i := 0; ; i++ {
			select {
			case free <- struct{}{}:
			case <-over:
				return
			}
			request := next(i)
			if request == nil {
				return
			}
			if failed = w.write(request); failed != nil {
				return
			}
			sent <- struct{}{}
		}
	})
	err := func() error {
		defer close(over)
		i := 0
		for range sent {
			response, err := w.receive(first + uint32(i))
			if err == nil {
				err = received(i, response)
			}
			if err != nil {
				w.conn.Close() // wakes the writer
				return err
			}
			<-free
			i++
		}
		return nil
	}()
	writing.Wait()
	return errors.Join(err, failed)
}

// write sends a request with the next correlation id.
func (w *wire) write(request []byte) error {
	w.id++
	binary.BigEndian.PutUint32(request[correlationAt:], w.id)
	_, err := w.conn.Write(request)
	return err
}
