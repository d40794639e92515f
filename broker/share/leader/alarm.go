package leader

import "time"

// alarmInterval is the shortest time between two alarms of a share partition. Each alarm visits the whole Window, and a
// queue can have thousands of backoffs and due times.
const alarmInterval = 2 * time.Millisecond

// idleCheckInterval is how often a share partition without members checks whether it is obsolete. A backoff can keep it
// loaded for days, during which the group can be reset or deleted, or the partition can move.
const idleCheckInterval = 10 * time.Second

// onTimer runs when the alarm fires.
func (p *Partition) onTimer() {
	p.expire()
	if !p.leader.hasSessions(p.key.Group) {
		p.endIfEpochIsStale()
		p.check()
	}
}

// expire ends the locks and backoffs that have run out, and offers the records that are due.
func (p *Partition) expire() {
	c := p.leader.Config(p.key.Group)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.alarmAt = time.Time{}
	if p.err != nil {
		return
	}
	now := p.leader.Now()
	p.lastAlarm = now
	p.window.Expire(&c.Config, now)
	if p.queue != nil {
		p.queue.Advance(now)
	}
	p.changed(&c.Config)
	p.armAt(p.window.WakeAt())
	p.endIfIdle()
}

// armAt makes sure that expire runs by the given time, unless that is zero. The caller holds mu.
func (p *Partition) armAt(at time.Time) {
	if at.IsZero() {
		return
	}
	if earliest := p.lastAlarm.Add(alarmInterval); at.Before(earliest) {
		at = earliest
	}
	if armedEarlier := !p.alarmAt.IsZero() && !at.Before(p.alarmAt); armedEarlier {
		return
	}
	p.alarmAt = at
	wait := at.Sub(p.leader.Now())
	if p.alarm == nil {
		p.alarm = time.AfterFunc(wait, func() { p.leader.run(p.onTimer) })
		return
	}
	p.alarm.Reset(wait)
}
