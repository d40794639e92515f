//go:build long

package txn

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// client is a producer in the simulation. Its method `run` is a coroutine: it stops at each request, and continues when the
// response arrives.
type client struct {
	s           *sim
	name        string
	id          string // transactional id; two clients share each id
	newProtocol bool   // uses the new protocol
	next        func() (*rpc, bool)
	stop        func()
	current     *rpc
	gone        bool
	txns        int
}

// rpc is one request. `serve` handles it, once for each copy that arrives.
type rpc struct {
	serve func(answer func(any))
	txn   int // number of the client's transaction
	resp  any
}

var errNoResponse = errors.New("sim: no response")

// resume runs the client until its next request, and sends that request.
func (c *client) resume() {
	if c.gone {
		return
	}
	r, ok := c.next()
	if !ok {
		return
	}
	c.current = r
	r.txn = c.txns
	s := c.s
	copies := 1
	if s.chance(15) {
		copies = 2
	}
	for range copies {
		s.send(func() {
			// The old protocol has no protection against requests that arrive after their transaction. With a real broker
			// there are no such requests, because a connection keeps the order of requests. So the simulation drops them.
			if !c.newProtocol && (r.txn != c.txns || c.current != r) {
				return
			}
			r.serve(func(resp any) {
				if s.chance(5) {
					return
				}
				s.send(func() {
					if c.current == r {
						r.resp = resp
						c.current = nil
						c.resume()
					}
				})
			})
		})
	}
	s.messages = append(s.messages, message{s.now + 500 + s.rng.Int64N(5000), func() {
		if c.current == r {
			r.resp = errNoResponse
			c.current = nil
			c.resume()
		}
	}})
}

// run runs transactions until the client is gone. The client first sends InitProducerId. After a failure it sends
// InitProducerId again.
func (c *client) run(yield func(*rpc) bool) {
	s := c.s
	// do sends a request until it gets a final response. It returns false in three cases: the simulation has ended the client, the
	// client crashes during the request and will restart, or 40 attempts brought no final response.
	do := func(serve func(func(any)), errOf func(any) error) (any, error, bool) {
		for range 40 {
			r := &rpc{serve: serve}
			if !yield(r) || s.chance(1) {
				return nil, nil, false
			}
			err, lost := r.resp.(error)
			if !lost || err != errNoResponse {
				err = errOf(r.resp)
			}
			if err == errNoResponse || errors.Is(err, kerr.ConcurrentTransactions) || errors.Is(err, kerr.CoordinatorNotAvailable) ||
				errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NotCoordinator) {
				continue
			}
			return r.resp, err, true
		}
		return nil, nil, false
	}
	version := int16(4)
	if c.newProtocol {
		version = 5
	}
	for !c.gone {
		c.txns++
		resp, err, ok := do(func(answer func(any)) {
			call := &initCall{InitProducerIDRequest{version, c.id, 1000 + int32(s.rng.IntN(4000)), -1, -1}, make(chan InitProducerIDResponse, 1)}
			request(s.pickNode(c.id), call, call.ch, func(r InitProducerIDResponse) { answer(r) })
		}, func(resp any) error { return resp.(InitProducerIDResponse).Err })
		if !ok || err != nil {
			continue
		}
		s.log("%s begins: %v", c.name, resp)
		producer := resp.(InitProducerIDResponse)
		for alive := true; alive && !c.gone; {
			c.txns++
			pid, epoch := producer.ProducerID, producer.Epoch // late copies of requests keep these values
			name := fmt.Sprintf("%s/%d", c.name, c.txns)
			l := &simTxn{written: make(map[string]bool)}
			s.txns[name] = l
			s.order = append(s.order, name)
			healthy := true
			for w := range 1 + s.rng.IntN(4) {
				log := s.logs[s.rng.IntN(2)]
				value := fmt.Sprintf("%s#%d", name, w)
				if !c.newProtocol {
					_, err, ok := do(func(answer func(any)) {
						call := &addCall{AddPartitionsRequest{3, c.id, pid, epoch, []TopicPartition{log.tp}}, make(chan error, 1)}
						request(s.pickNode(c.id), call, call.ch, func(err error) { answer(errorResponse{err}) })
					}, unwrapError)
					if !ok || err != nil {
						healthy, alive = false, ok
						break
					}
				}
				_, err, ok := do(func(answer func(any)) {
					c.produce(log, pid, epoch, name, value, func(err error) { answer(errorResponse{err}) })
				}, unwrapError)
				if !ok || err != nil {
					healthy, alive = false, ok
					break
				}
				l.written[value] = true
			}
			if !alive {
				break
			}
			commit := healthy && s.rng.IntN(4) > 0
			l.askedCommit = commit
			if s.chance(5) {
				l.askedCommit = false
				break // the client disappears without an EndTxn
			}
			s.log("%s ends as (%d,%d): commit=%v", name, pid, epoch, commit)
			resp, err, ok := do(func(answer func(any)) {
				call := &endCall{EndTxnRequest{version, c.id, pid, epoch, commit}, make(chan EndTxnResponse, 1)}
				request(s.pickNode(c.id), call, call.ch, func(r EndTxnResponse) { answer(r) })
			}, func(resp any) error { return resp.(EndTxnResponse).Err })
			s.log("%s has ended: %v %v", name, err, ok)
			if !ok || err != nil {
				s.counts["ended by another producer"]++
				break
			}
			if commit {
				l.committed = true
				s.counts["commit acknowledged"]++
			} else {
				l.aborted = true
				s.counts["abort acknowledged"]++
			}
			if c.newProtocol {
				end := resp.(EndTxnResponse)
				if end.ProducerID != pid {
					s.counts["epochs used up"]++
				}
				producer.ProducerID, producer.Epoch = end.ProducerID, end.Epoch
			}
		}
	}
}

// errorResponse wraps a response that is an error, so that "no error" differs from "no response".
type errorResponse struct{ err error }

func unwrapError(resp any) error { return resp.(errorResponse).err }

// produce does the work of the partition's leader. Before the first write of a transaction, the leader asks the
// coordinator whether the partition is in the transaction. With the new protocol this request also adds the partition.
// The coordinator's response is only valid if no marker has arrived since the request.
func (c *client) produce(log *simLog, pid int64, epoch int16, label, value string, answer func(error)) {
	s := c.s
	p := log.producer(pid)
	markers := p.markers
	write := func() { answer(log.append(pid, epoch, label, value, markers)) }
	if p.open && p.epoch == epoch {
		write()
		return
	}
	req := AddPartitionsRequest{5, c.id, pid, epoch, []TopicPartition{log.tp}}
	s.send(func() {
		if c.newProtocol {
			call := &addCall{req, make(chan error, 1)}
			request(s.pickNode(c.id), call, call.ch, func(err error) {
				s.send(func() {
					if err != nil {
						answer(err)
						return
					}
					write()
				})
			})
			return
		}
		call := &verifyCall{req, make(chan VerifyResponse, 1)}
		request(s.pickNode(c.id), call, call.ch, func(r VerifyResponse) {
			s.send(func() {
				if r.Err != nil {
					answer(r.Err)
				} else if r.Errs[0] != nil {
					answer(r.Errs[0])
				} else {
					write()
				}
			})
		})
	})
}
