package txn

// nextTick returns the time at which the machine needs its next tick. The core rounds this time up to the end of an
// interval, and the result `interval` is the length of such an interval. Both results are in milliseconds.
func (m *machine) nextTick() (at, interval int64) {
	cfg := m.env.config()
	switch {
	case m.busy() || m.meta.state == Dead:
		return never, 0
	case m.meta.state == Ongoing:
		return m.openSince + int64(m.meta.timeoutMs) + 1, cfg.AbortTimedOutIntervalMs
	case m.meta.state.preparing():
		return m.retryAt, 0
	default:
		return m.expiresAt(), cfg.RemoveExpiredIntervalMs
	}
}

func (m *machine) tick(now int64) []effect {
	if at, _ := m.nextTick(); now < at {
		return nil
	}
	switch {
	case m.meta.state == Ongoing:
		return m.fence(now, nil, nil)
	case m.awaitsFlush():
		return m.complete(now)
	case m.meta.state.preparing():
		return m.send()
	case m.meta.decisionCount() > 0:
		return m.flush()
	default:
		m.removing = true
		return []effect{persist{}}
	}
}

// fence aborts the open transaction with an epoch that its producer does not have. If this is the highest possible epoch,
// a producer must never get it, because no higher epoch could fence that producer. In this case the transactional id also
// gets a new producer id.
func (m *machine) fence(now int64, to ticket, body any) []effect {
	version := m.env.transactionVersion()
	nextID := int64(noProducerID)
	if exhausted(m.meta.epoch) {
		id, ok := m.env.producerID()
		if !ok {
			return []effect{needProducerID{}}
		}
		nextID = id
	}
	next := m.meta.prepare(PrepareAbort, version, nextID, now)
	if version < 2 {
		next.epoch, next.lastEpoch = m.meta.nextEpoch(), noEpoch
	}
	return m.persist(next, to, body)
}
