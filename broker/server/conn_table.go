package server

import (
	"container/list"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// handshakeGrace is how long a connection may spend in the handshake before a new connection can evict it.
const handshakeGrace = time.Second / 4

// connTable tracks the open connections of a Server and enforces the connection limits.
//
// The goal is that reaching a limit neither breaks the cluster nor lets unauthenticated peers lock out clients. Three
// kinds of connection can therefore be evicted in favor of a new one:
//
//   - A connection that is still in the handshake after handshakeGrace, when max.connections or the file descriptor
//     limit for clients is reached.
//   - The oldest connection on probation, when the file descriptors reserved for brokers run out. Such a connection
//     uses a reserved descriptor but has not yet identified itself as a broker; see descriptorUse.
//   - The least recently used client connection, when an inter-broker connection exceeds max.connections.
//
// Invariants:
//
//   - A connection is in open from admit until its reader goroutine calls remove. Eviction stops counting it earlier,
//     so releasing a count or a descriptor is idempotent.
//   - No connection is admitted after stopAdmitting.
//
// mu also guards the connSlot of every connection. It is not taken per request, and sockets are closed without holding
// it. Lock order: ipOverrides.mu, then mu, then the logger's locks.
type connTable struct {
	logger *slog.Logger
	wg     *sync.WaitGroup // Server.wg
	// listenerChanged is called with mu held, so a connection that races with RemoveListener is either rejected or
	// closed by it.
	listenerChanged func(*conn) bool

	mu       sync.Mutex
	open     map[*conn]struct{}
	lastID   uint64
	stopping bool
	limits   connectionLimits
	// As in Kafka, controller listeners are counted separately. Otherwise clients could crowd out broker heartbeats,
	// and the controller would fence those brokers.
	controllerCount, otherCount connectionCount
	descriptors                 descriptorUse
	handshaking                 list.List // evictable connections in the handshake, oldest first
	closedTraffic               Traffic   // Requests and Consumed of closed connections
}

// connSlot is the connTable's state for one connection.
type connSlot struct {
	counted     bool          // included in a connectionCount
	descriptor  *int          // the descriptorUse counter that includes the connection, or nil
	handshaking *list.Element // in connTable.handshaking, or nil
	onProbation bool          // admitted on probation; immutable after admission
}

// connectionLimits are dynamic. A change affects only new connections.
type connectionLimits struct {
	max       int            // max.connections
	perIP     int            // max.connections.per.ip
	overrides map[string]int // max.connections.per.ip.overrides
}

func (l *connectionLimits) forHost(host string) int {
	if limit, ok := l.overrides[host]; ok {
		return limit
	}
	return l.perIP
}

// connectionCount counts open connections.
type connectionCount struct {
	total int
	perIP map[string]int
}

func (n *connectionCount) add(host string) {
	if n.perIP == nil {
		n.perIP = make(map[string]int)
	}
	n.total++
	n.perIP[host]++
}

func (n *connectionCount) remove(host string) {
	n.total--
	n.perIP[host]--
	if n.perIP[host] == 0 {
		delete(n.perIP, host)
	}
}

func (t *connTable) setLimits(total, perIP int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.limits.max = total
	t.limits.perIP = perIP
}

func (t *connTable) setOverrides(byAddress map[string]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.limits.overrides = byAddress
}

// admit adds c to the table, or returns an error if a limit is reached. The caller must close the evicted connection,
// if any. Server.Stop and the idle check can use c even before admit returns.
func (t *connTable) admit(c *conn) (evicted *conn, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if _, isNode := c.socket.nc.(*nodeConn); isNode && !t.stopping {
		t.addLocked(c)
		return nil, nil
	}

	count := t.countFor(c)
	t.evictSlowHandshakeLocked(count)
	if err := t.checkLocked(c); err != nil {
		return nil, err
	}
	evicted, err = t.descriptors.acquire(c, t.logger)
	if err != nil {
		return nil, err
	}
	if evicted != nil {
		t.uncountLocked(evicted)
	}

	t.addLocked(c)
	count.add(c.origin.clientHost)
	c.slot.counted = true
	needsHandshake := c.auth.handshaker != nil && !c.isPreauthenticated()
	if needsHandshake && !c.slot.onProbation {
		c.slot.handshaking = t.handshaking.PushBack(c)
	}

	// Only an inter-broker connection can exceed the limit.
	if evicted == nil && !c.origin.controller && count.total > t.limits.max {
		evicted = t.evictIdleClientLocked()
	}
	return evicted, nil
}

// checkLocked returns the reason to reject c, or nil.
func (t *connTable) checkLocked(c *conn) error {
	count := t.countFor(c)
	host := c.origin.clientHost
	hostLimit := t.limits.forHost(host)
	switch {
	case t.stopping:
		return errStopping
	case t.listenerChanged(c):
		return errListenerRemoved
	case count.total >= t.limits.max && !c.origin.interBroker:
		return fmt.Errorf("max.connections=%d reached", t.limits.max)
	case count.perIP[host] >= hostLimit:
		return fmt.Errorf("max.connections.per.ip=%d reached for %s", hostLimit, host)
	}
	return nil
}

// countFor returns the count to which c belongs.
func (t *connTable) countFor(c *conn) *connectionCount {
	if c.origin.controller {
		return &t.controllerCount
	}
	return &t.otherCount
}

// addLocked assigns an ID to c and makes it visible to other goroutines.
func (t *connTable) addLocked(c *conn) {
	t.lastID++
	c.id = t.lastID
	c.logger = t.logger.With("conn", c.id, "peer", c.socket.nc.RemoteAddr().String())
	c.activity.touch()
	t.open[c] = struct{}{}
}

// evictSlowHandshakeLocked makes room for a new connection in count if a limit is reached and the oldest handshake has
// exceeded handshakeGrace.
func (t *connTable) evictSlowHandshakeLocked(count *connectionCount) {
	atMaxConnections := count.total >= t.limits.max
	if !atMaxConnections && !t.descriptors.clientsExhausted() {
		return
	}

	// All listeners share the file descriptors, but max.connections applies to each count separately.
	candidate := t.handshaking.Front()
	for atMaxConnections && candidate != nil && t.countFor(candidate.Value.(*conn)) != count {
		candidate = candidate.Next()
	}
	if candidate == nil {
		return
	}
	oldest := candidate.Value.(*conn)
	if oldest.activity.idleFor() < handshakeGrace {
		return
	}

	t.releaseSlotLocked(oldest)
	t.wg.Go(func() { // outside the lock
		oldest.logger.Warn("connection closed: not yet authenticated, evicted to make room for a new connection",
			"listener", oldest.origin.listener)
		oldest.socket.abort(errEvicted)
	})
}

// evictIdleClientLocked stops counting the least recently used client connection and returns it, or nil if there is
// none.
func (t *connTable) evictIdleClientLocked() *conn {
	var oldest *conn
	for c := range t.open {
		if !c.slot.counted || c.origin.controller || c.origin.interBroker {
			continue
		}
		if oldest == nil || c.activity.idleLongerThan(&oldest.activity) {
			oldest = c
		}
	}
	if oldest == nil {
		return nil
	}

	oldest.logger.Warn("connection closed: max.connections reached, evicted for an inter-broker connection")
	t.uncountLocked(oldest)
	return oldest
}

// endHandshake protects c from being evicted as a slow handshake.
func (t *connTable) endHandshake(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.endHandshakeLocked(c)
}

func (t *connTable) endHandshakeLocked(c *conn) {
	if c.slot.handshaking != nil {
		t.handshaking.Remove(c.slot.handshaking)
		c.slot.handshaking = nil
	}
}

// uncountLocked stops counting c toward max.connections and max.connections.per.ip.
func (t *connTable) uncountLocked(c *conn) {
	if c.slot.counted {
		c.slot.counted = false
		t.countFor(c).remove(c.origin.clientHost)
	}
}

// releaseSlotLocked stops counting c toward any limit.
func (t *connTable) releaseSlotLocked(c *conn) {
	t.endHandshakeLocked(c)
	t.uncountLocked(c)
	t.descriptors.release(c)
}

// remove removes a closed connection.
func (t *connTable) remove(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, c)
	c.traffic.addTo(&t.closedTraffic)
	t.releaseSlotLocked(c)
}

// all returns a snapshot of the open connections.
func (t *connTable) all() []*conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	conns := make([]*conn, 0, len(t.open))
	for c := range t.open {
		conns = append(conns, c)
	}
	return conns
}

func (t *connTable) traffic() Traffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := t.closedTraffic
	total.Open = len(t.open)
	total.Accepted = int64(t.lastID)
	for c := range t.open {
		c.traffic.addTo(&total)
	}
	return total
}

// beginAccept makes Server.Stop wait for the matching endAccept. It is for goroutines that the server did not start,
// and returns false if the server is already stopping.
func (t *connTable) beginAccept() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopping {
		return false
	}
	t.wg.Add(1) // under the lock, so that it happens before the Wait in Server.Stop
	return true
}

func (t *connTable) endAccept() { t.wg.Done() }

// stopAdmitting rejects all future connections.
func (t *connTable) stopAdmitting() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopping = true
}
