package kafkatest

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/api"
)

// Fault describes a broker or network failure to inject. Set one of Error, Respond, DropRequest and DropResponse. Delay
// can be combined with any of them or used alone.
//
// Match and Respond run on a broker goroutine, so they can call t.Error but not t.Fatal. They receive a copy of the
// request and may retain it.
type Fault struct {
	// Error is the error code to return instead of handling the request. It is set on every topic, partition or group
	// in the request.
	Error *kerr.Error
	// Respond builds a response to return instead of handling the request. If it returns nil, the fault is skipped for
	// that request.
	Respond func(kmsg.Request) kmsg.Response
	// DropRequest closes the connection without handling the request.
	DropRequest bool
	// DropResponse handles the request and then closes the connection. For example, a record is written but the
	// producer never receives the acknowledgment.
	DropResponse bool
	// Delay postpones the response; the request itself is handled immediately. Kafka sends responses in order, so later
	// responses on the same connection are delayed too.
	Delay time.Duration

	// Match reports whether the fault applies to a request. If nil, every request to the API matches.
	Match func(kmsg.Request) bool
	// Count limits the number of affected requests. If zero, the fault is active until Remove is called.
	Count int
}

// Injected is a handle to a fault added with [Broker.Inject].
type Injected struct {
	fault   Fault
	broker  *Broker
	key     int16
	removed chan struct{}
	hits    int // guarded by faults.mu
}

// Inject adds a fault for one API, such as kmsg.Produce. If several faults match a request, only the oldest is applied,
// so faults with a Count take effect in sequence.
func (b *Broker) Inject(key kmsg.Key, fault Fault) *Injected {
	b.t.Helper()
	kinds := 0
	for _, set := range []bool{fault.Error != nil, fault.Respond != nil, fault.DropRequest, fault.DropResponse} {
		if set {
			kinds++
		}
	}
	if kinds > 1 || kinds == 0 && fault.Delay == 0 {
		b.t.Fatal("kafkatest: a Fault must set Delay or exactly one of Error, Respond, DropRequest and DropResponse")
	}
	i := &Injected{fault: fault, broker: b, key: key.Int16(), removed: make(chan struct{})}
	b.faults.add(i)
	return i
}

// Hits returns the number of requests affected by the fault so far.
func (i *Injected) Hits() int {
	i.broker.faults.mu.Lock()
	defer i.broker.faults.mu.Unlock()
	return i.hits
}

// Remove deactivates the fault and immediately releases any delayed responses. It is safe to call more than once.
func (i *Injected) Remove() { i.broker.faults.remove(i) }

// faults holds the faults of a broker, in the order in which they were injected.
type faults struct {
	mu     sync.Mutex
	active []*Injected
}

func (f *faults) add(i *Injected) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active = append(f.active, i)
}

func (f *faults) remove(i *Injected) {
	f.mu.Lock()
	defer f.mu.Unlock()
	select {
	case <-i.removed:
	default:
		close(i.removed)
	}
	f.active = slices.DeleteFunc(f.active, func(other *Injected) bool { return other == i })
}

// candidates returns the active faults for an API.
func (f *faults) candidates(key int16) (found []*Injected) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, i := range f.active {
		if i.key == key {
			found = append(found, i)
		}
	}
	return found
}

// hit counts a request. It returns false if the fault has ended since `candidates` returned it.
func (f *faults) hit(i *Injected) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := slices.Index(f.active, i)
	if at < 0 {
		return false
	}
	if i.hits++; i.hits == i.fault.Count {
		f.active = slices.Delete(f.active, at, at+1)
	}
	return true
}

// wrap gives each API a handler that first looks for a fault.
func (b *Broker) wrap(table []api.API) []api.API {
	for at := range table {
		handle := table[at].Handle
		table[at].Handle = func(ctx context.Context, d *api.Deps, r *api.Request) api.Reply {
			if r.Node { // the broker itself, applying the file of Init
				return handle(ctx, d, r)
			}
			defer b.reportPanic()
			// No lock is held here, because Match and Respond may call Inject or Remove.
			for _, i := range b.faults.candidates(r.Key) {
				if response, applies := i.decide(r); applies && b.faults.hit(i) {
					return i.reply(r, response, func() api.Reply { return handle(ctx, d, r) })
				}
			}
			return handle(ctx, d, r)
		}
	}
	return table
}

// reportPanic makes the test fail after a panic, for example in Match. Otherwise the client would only see a closed
// connection.
func (b *Broker) reportPanic() {
	if p := recover(); p != nil {
		b.t.Errorf("kafkatest: panic while handling a request: %v\n%s", p, debug.Stack())
		panic(p)
	}
}

// errFault is the reason to close a connection. It appears in the log of the broker.
var errFault = errors.New("kafkatest: connection closed by an injected Fault")

// decide reports whether the fault applies to a request. If the fault has the field Respond, it also returns the
// response.
func (i *Injected) decide(r *api.Request) (response kmsg.Response, applies bool) {
	if i.fault.Match != nil && !i.fault.Match(clone(r)) {
		return nil, false
	}
	if i.fault.Respond == nil {
		return nil, true
	}
	response = i.fault.Respond(clone(r))
	return response, response != nil
}

// reply returns the reply to a request to which the fault applies. The argument `response` comes from decide. The
// function `handle` is the broker's own handler.
func (i *Injected) reply(r *api.Request, response kmsg.Response, handle func() api.Reply) api.Reply {
	reply := i.immediate(r, response, handle)
	if i.fault.Delay == 0 && !i.fault.DropResponse {
		return reply
	}
	late := func(ctx context.Context) api.Reply {
		i.wait(ctx)
		last := reply
		if reply.Wait != nil {
			last = reply.Wait(ctx)
		}
		if i.fault.DropResponse {
			for _, topic := range last.Records {
				for _, records := range topic {
					records.Release()
				}
			}
			return api.Reply{Hangup: errFault}
		}
		return last
	}
	// If the client disconnects early, the connection does not call Wait. It then releases the Records of this reply,
	// so the reply must already have them.
	return api.Reply{Wait: late, Records: reply.Records}
}

// immediate returns the reply as if the fault had no Delay and no DropResponse.
func (i *Injected) immediate(r *api.Request, response kmsg.Response, handle func() api.Reply) api.Reply {
	switch {
	case i.fault.DropRequest:
		return api.Reply{Hangup: errFault}
	case i.fault.Error != nil:
		response = api.ErrorResponse(r.Body, i.fault.Error.Code)
		if metadata, ok := response.(*kmsg.MetadataResponse); ok {
			metadata.Brokers = append(metadata.Brokers, i.broker.node) // clients ignore a response without brokers
		}
	}
	if response == nil {
		return handle()
	}
	if produce, ok := r.Body.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return api.Reply{Hangup: errFault} // a request with acks=0 has no response, so Kafka reports an error in this way
	}
	return api.Reply{Response: response}
}

// wait waits for the delay. The wait ends early if the fault is removed, the client disconnects or the broker stops.
func (i *Injected) wait(ctx context.Context) {
	timer := time.NewTimer(i.fault.Delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-i.removed:
	case <-ctx.Done():
	}
}

// clone returns a copy of the request. The original has slices of the connection's buffer, which are soon overwritten.
func clone(r *api.Request) kmsg.Request {
	c := kmsg.RequestForKey(r.Key)
	c.SetVersion(r.Version)
	if err := c.ReadFrom(r.Body.AppendTo(nil)); err != nil {
		panic(err) // the broker has decoded the same bytes before
	}
	return c
}
