package leader

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/replica"
	"blumfeld/broker/share"
)

// errReplaced ends a share partition that is no longer needed. A member that still reads the partition gets a new share partition.
var errReplaced = fmt.Errorf("the share partition was replaced: %w", kerr.NotLeaderForPartition)

// Partition is a share partition in one leader epoch.
type Partition struct {
	leader  *Leader
	key     share.Key
	replica *replica.Partition
	epoch   int32           // leader epoch
	ctx     context.Context // ends with the share partition. Writes do not use it, because an interrupted write has an unknown outcome
	cancel  context.CancelFunc

	// reading is held while a member reads the log and gets records. So the next member gets the records after these.
	reading sync.Mutex

	mu         sync.Mutex
	window     *share.Window // nil until the state is loaded
	stateEpoch int32
	err        error                      // why the share partition has ended
	full       bool                       // a member got nothing because the Window was full
	queue      *queueState                // nil unless the group has queue settings; replaced only while `reading` is held too
	waiters    map[*replica.Waiter]string // the waiting members
	alarm      *time.Timer                // calls onTimer; nil if it was never needed
	alarmAt    time.Time                  // when `alarm` fires; zero if it is not set
	lastAlarm  time.Time

	saving  bool          // a goroutine, or the handler of a request, writes changes
	next    *Save         // the next write; nil if there are no changes
	buf     []share.Batch // memory for the changes of the current write
	crowded bool          // the last write had the changes of several calls

	writingLetters bool // a goroutine writes dead letters

	checking bool // a goroutine looks for a newer state in the store
	recheck  bool // check was called since this goroutine began its last read
}

// Save is a write that contains the changes of one or more calls.
type Save struct {
	calls   int           // the number of calls that have changed something
	acks    tally         // of these calls
	writing share.Writing // nil if there is nothing to write
	done    chan struct{}
	err     error // can be read as soon as `done` is closed
}

// Wait waits until the changes are saved. It returns the error of the write or of ctx. If the Save is nil, the changes are already saved.
func (s *Save) Wait(ctx context.Context) error {
	if s == nil {
		return nil
	}
	select {
	case <-s.done:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// load reads the stored state.
func (p *Partition) load() {
	state, err := p.leader.Store.Read(p.ctx, p.key, p.epoch)
	err = storeError("read", err)
	if err == nil {
		state, err = p.rewind(state)
	}
	c := p.leader.Config(p.key.Group)
	chosen := err == nil && state.Start < 0
	if chosen {
		state.Start, err = p.firstOffset(c.Reset)
	}
	var w *share.Window
	if err == nil {
		w, err = share.Load(state)
	}
	if err != nil {
		p.end(err)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return
	}
	p.window, p.stateEpoch = w, state.Epoch
	if chosen {
		// Save the choice. Otherwise the next leader could choose a later offset, and the group would lose the records between the two
		// offsets.
		w.SaveStart()
		p.save()
	}
	p.restartBackoffs(&c.Config, state)
	p.startDeadLetterWrite() // the previous leader may have left some unwritten
	p.wake()
}

// restartBackoffs starts the retry backoffs of a loaded state again. The caller holds mu.
//
// A share partition stays loaded until its backoffs have ended. So if this leader has written the state, they must not
// start again, or a worker that connects briefly from time to time would never get a retry. They then count from this
// process's first load, in case the broker has restarted.
func (p *Partition) restartBackoffs(c *share.Config, state share.State) {
	since := p.leader.firstLoad()
	now := p.leader.Now()
	if writtenInThisEpoch := state.BeforeEpoch > p.epoch; !writtenInThisEpoch {
		since = now
	}
	if p.window.RestartBackoffs(c, since) {
		p.window.Expire(c, now)
		p.window.SaveStart()
		p.save()
		p.armAt(p.window.WakeAt())
	}
}

// storeError returns the error that a member gets if the store, or the replica, refuses an operation. The operation is "read" or "write". The text is
// the same as in Kafka.
func storeError(operation string, err error) error {
	var code error
	switch {
	case errors.Is(err, kerr.FencedLeaderEpoch), errors.Is(err, kerr.FencedStateEpoch):
		code = kerr.NotLeaderForPartition
	case errors.Is(err, kerr.InvalidRequest):
		code = errNoState
	default:
		return err
	}
	reason := err.Error()
	if cause, ok := errors.AsType[*kerr.Error](err); ok {
		if reason = strings.TrimSuffix(reason, ": "+cause.Error()); reason == cause.Error() {
			reason = cause.Description
		}
	}
	message := fmt.Sprintf("Error in %s state RPC. %s", operation, reason)
	return fmt.Errorf("%s: %w", message, code)
}

// errNoState is not logged: a client of a deleted group causes it with each fetch.
var errNoState = fmt.Errorf("%w", kerr.UnknownServerError)

// end stops the share partition because of an error. All changes that are not saved yet fail with this error.
func (p *Partition) end(err error) {
	p.mu.Lock()
	p.endLocked(err)
	p.mu.Unlock()
	if !errors.Is(err, errReplaced) && !errors.Is(err, context.Canceled) && !errors.Is(err, errNoState) {
		p.leader.Logger.Warn("unloading share partition; the next fetch reloads its state",
			"group", p.key.Group, "topic", p.replica.Topic(), "partition", p.key.Partition, "leader epoch", p.epoch, "err", err)
	}
}

// endLocked does the work of `end`. The caller holds mu.
func (p *Partition) endLocked(err error) {
	if p.err == nil {
		p.err = err // the writing goroutine returns it for the changes that are not saved yet
		if p.alarm != nil {
			p.alarm.Stop()
		}
		p.queue.close()
	}
	p.cancel()
	p.leader.forget(p)
	p.wake()
}

// endIfIdle ends the share partition if its group has no sessions, locks or backoffs, all changes are saved, and all dead letters are written. A
// member that comes at this moment gets a new share partition. The caller holds mu.
func (p *Partition) endIfIdle() {
	if p.err != nil || p.saving || p.writingLetters || p.leader.hasSessions(p.key.Group) {
		return
	}
	if p.window == nil || p.window.WakeAt().IsZero() {
		p.endLocked(errReplaced)
		return
	}
	p.armAt(p.leader.Now().Add(idleCheckInterval))
}

func (p *Partition) replaced() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return errors.Is(p.err, errReplaced)
}

// acknowledge applies the acknowledgements of a member; see Session.Acknowledge. The result is nil if they are already saved. Usually
// acknowledge begins the write itself. If the share coordinator is on this broker, and its log has no other replicas, no other goroutine is
// necessary. If several members acknowledge records at the same time, another goroutine writes the changes of all of them.
func (p *Partition) acknowledge(member string, acks []share.Acknowledgement, c *share.Config) (*Save, error) {
	s, first, err := p.apply(member, acks, c)
	if err != nil {
		return nil, err
	}
	if first {
		p.writeNow()
	}
	select {
	case <-s.done:
		return nil, s.err
	default:
		return s, nil
	}
}

// apply changes the Window. If the result `first` is true, the caller must write the changes.
func (p *Partition) apply(member string, acks []share.Acknowledgement, c *share.Config) (s *Save, first bool, err error) {
	now := p.leader.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.window == nil {
		return nil, false, kerr.UnknownTopicOrPartition
	}
	if err := p.window.Acknowledge(member, acks, c, now); err != nil {
		return nil, false, err
	}
	p.offer(c)
	s, first = p.join()
	s.acks.add(acks)
	if c.Queue.Backoff > 0 && s.acks[share.Release] > 0 {
		p.armAt(now.Add(c.Queue.Backoff)) // no backoff ends earlier
	}
	if first && p.crowded {
		first = !p.leader.run(p.write) // until this goroutine runs, other members can join the write
	}
	return s, first, nil
}

// leave releases the records of a member. It does not wait until this is saved.
func (p *Partition) leave(member string) {
	p.forgottenBy(member)
	c := p.leader.Config(p.key.Group)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return
	}
	if p.window != nil && p.window.Leave(member, &c.Config) {
		p.changed(&c.Config)
	}
	p.endIfIdle()
}

// changed saves the changes of the Window, and wakes the members that can get records now. The caller holds mu.
func (p *Partition) changed(c *share.Config) {
	p.offer(c)
	if p.window.Unsaved() {
		p.save()
	}
}

// offer wakes the members that can get records now. The caller holds mu.
func (p *Partition) offer(c *share.Config) {
	if p.queue != nil {
		p.offerQueue()
		return
	}
	if len(p.waiters) == 0 {
		return
	}
	if released, room := p.window.Offers(c); released || room && p.full {
		p.wake()
	}
}

// save makes a goroutine write the changes. The caller holds mu.
func (p *Partition) save() {
	s, first := p.join()
	if first && !p.leader.run(p.write) {
		p.saving, p.next = false, nil
		s.finish(context.Canceled)
	}
}

// join returns the next write, which will contain all current changes. If the result `first` is true, no write is running, and the caller must
// call `write` or `writeNow`. The caller holds mu.
func (p *Partition) join() (s *Save, first bool) {
	if p.next == nil {
		p.next = &Save{done: make(chan struct{})}
	}
	p.next.calls++
	first, p.saving = !p.saving, true
	return p.next, first
}

// write writes changes until there are none.
func (p *Partition) write() {
	for s := p.beginSave(); s != nil; s = p.beginSave() {
		p.endSave(s)
	}
}

// writeNow does the same as `write`, but never waits. If the store needs more time, or if other members change something during the write,
// a goroutine does the rest.
func (p *Partition) writeNow() {
	s := p.beginSave()
	if s.writing == nil || s.writing.Done() {
		p.endSave(s)
		s = p.beginSave()
	}
	if s == nil {
		return
	}
	rest := func() {
		p.endSave(s)
		p.write()
	}
	if !p.leader.run(rest) {
		rest() // the Leader is closed, so the store does not wait either
	}
}

// beginSave begins the next write. If there are no changes, the writing ends, and the result is nil.
func (p *Partition) beginSave() *Save {
	p.mu.Lock()
	p.startDeadLetterWrite()
	s := p.next
	p.next = nil
	if s == nil {
		p.saving = false
		p.endIfIdle()
		p.mu.Unlock()
		return nil
	}
	p.crowded = s.calls > 1
	var c share.Changes
	var some bool
	if s.err = p.err; s.err == nil {
		c, some = p.window.Changes(p.stateEpoch, p.buf)
		p.buf = c.Batches
	}
	p.mu.Unlock()
	if some {
		s.writing = p.leader.Store.Write(p.key, p.epoch, c)
	}
	return s
}

// endSave waits for the end of a write.
func (p *Partition) endSave(s *Save) {
	err := s.err
	if s.writing != nil {
		if err = storeError("write", s.writing.Wait(p.leader.ctx)); err != nil {
			p.end(err)
		} else {
			p.saved()
		}
	}
	if err == nil {
		p.leader.countAcknowledged(&s.acks)
	}
	s.finish(err)
}

// saved tells the Window that its last changes are stored, which can free keys and room in a queue.
func (p *Partition) saved() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window.Saved()
	if p.queue != nil && p.err == nil {
		p.queue.account()
		p.offerQueue()
	}
}

func (s *Save) finish(err error) {
	s.err = err
	close(s.done)
}

// Register makes w ready when a member can perhaps get records of the share partition. The caller also registers w with the replica, which
// makes it ready for new records.
func (p *Partition) Register(w *replica.Waiter) { p.register(w, "") }

func (p *Partition) register(w *replica.Waiter, member string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters[w] = member
}

// Unregister removes w.
func (p *Partition) Unregister(w *replica.Waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiters, w)
}

// wake wakes all waiters. The caller holds mu.
func (p *Partition) wake() {
	for w := range p.waiters {
		w.Wake()
	}
}
