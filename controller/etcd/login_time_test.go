package etcd

import (
	"context"
	"net"
	"net/http/httptrace"
	"testing"
	"testing/synctest"

	"blumfeld/internal/lib/backoff"
)

func TestLoginMayTakeLongerThanTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, connects := range []bool{false, true} {
			_, err := newTransport(func(ctx context.Context, address string) (net.Conn, error) {
				if connects {
					httptrace.ContextClientTrace(ctx).ConnectDone("tcp", address, nil) // as net.Dialer does
				}
				backoff.Sleep(ctx, 3*dialTimeout)
				return nil, ctx.Err()
			}, -1, nil).DialContext(t.Context(), "tcp", "voter:9093")
			if (err == nil) != connects {
				t.Errorf("with a TCP connection: %v, the dial ends with %v", connects, err)
			}
		}
	})
}
