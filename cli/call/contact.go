package call

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/background"
)

// contact follows the connections of a command until the first answer. It is a hook of kgo.
type contact struct {
	connected atomic.Bool   // a port has accepted a connection
	answered  atomic.Bool   // a broker has answered more than the handshake
	broken    chan struct{} // a connection has failed before that, without a reason
}

func (t *contact) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	t.note(err)
}

func (t *contact) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e kgo.BrokerE2E) {
	if k := kmsg.Key(key); e.Err() == nil && k != kmsg.ApiVersions && k != kmsg.SASLHandshake && k != kmsg.SASLAuthenticate {
		t.answered.Store(true)
	}
	t.note(e.Err())
}

func (t *contact) note(err error) {
	if err != nil && t.doubtful() && !IsDenied(err) {
		select {
		case t.broken <- struct{}{}:
		default:
		}
	}
}

func (t *contact) doubtful() bool { return t.connected.Load() && !t.answered.Load() }

// runWatched ends a command as soon as there is proof that it does not fit its brokers. kgo would try until the timeout, and then guess.
// A command that gets its answers opens no further connection.
func (c *Call) runWatched(ctx context.Context, run func(context.Context) error) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	c.contact.broken = make(chan struct{}, 1)
	var proof *Error
	stop := background.Go(func(watching context.Context) {
		select {
		case <-c.contact.broken:
			if proof = c.findMismatch(watching); proof != nil {
				cancel()
			}
		case <-watching.Done():
		}
	})
	err := run(running)
	stop()
	if proof == nil && err != nil && c.contact.doubtful() {
		if code := c.Explain(err).Code; code == Unreachable || code == Failed {
			proof = c.findMismatch(ctx)
		}
	}
	if proof != nil {
		return proof
	}
	return err
}
