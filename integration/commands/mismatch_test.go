//go:build synctests && long

package commands

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"blumfeld/cli/call"
)

// otherServer is a connection whose answers come from elsewhere. It ends with a reset, after which kgo tries again.
type otherServer struct {
	net.Conn
	answers io.Reader
}

func (s otherServer) Read(p []byte) (int, error) {
	n, err := s.answers.Read(p)
	if err == io.EOF {
		err = &net.OpError{Op: "read", Err: os.NewSyscallError("read", syscall.ECONNRESET)}
	}
	return n, err
}

// answering returns the cluster as seen through otherServer.
func (c *target) answering(answers func(broker io.Reader) io.Reader) *target {
	changed := *c
	changed.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return otherServer{conn, answers(conn)}, nil
	}
	return &changed
}

func TestHopelessCommandsFailAtOnce(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		resets := c.answering(func(broker io.Reader) io.Reader { return broker })
		web := c.answering(func(io.Reader) io.Reader {
			return strings.NewReader("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")
		})
		with := func(lines ...string) string { return "--command-config " + c.login("ann", "wrong", lines...) }
		for _, m := range []struct {
			at    *target
			flags string
			code  call.Code
			cause string
		}{
			{c.target, "-b 10.0.0.1:9094", call.Unreachable, `10.0.0.1:9094 requires TLS`},
			{resets, "-b 10.0.0.1:9094", call.Unreachable, `requires TLS`},
			{resets, "-b 10.0.0.1:1,10.0.0.1:9094", call.Unreachable, `requires TLS`},
			{resets, with("security.protocol=SASL_PLAINTEXT"), call.Unreachable, `requires TLS`},
			{resets, with("security.protocol=SSL"), call.Unreachable, `requires authentication with SCRAM-SHA-256 or SCRAM-SHA-512`},
			{resets, with("bootstrap.servers=10.0.0.1:9092"), call.Unreachable, `does not use TLS`},
			{c.target, with(), call.Denied, `Check the user name and password`},
			{c.target, "-b 10.0.0.1:1", call.Unreachable, `refused`},
			{web, "", call.Failed, `is not a Kafka broker.*HTTP/1.1`},
		} {
			for _, command := range []string{"topic list", "cluster status", "produce t", "consume t"} {
				began := time.Now() // fake time
				if err := m.at.do(command+" "+m.flags).check(m.code, m.cause); err != nil || time.Since(began) > time.Second {
					t.Errorf("%s %s, after %v: %v", command, m.flags, time.Since(began), err)
				}
			}
		}
		c.do("schema list -b 10.0.0.1:9094").want(call.Unreachable, `requires TLS`)
		resets.do("topic list -b 10.0.0.1:9094,10.0.0.1:9092").want(0)
	})
}

// A web server is silent until it has a whole line.
func TestPortOfARegistry(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		var serving sync.WaitGroup
		defer serving.Wait()
		web := *c
		web.dial = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			serving.Go(func() {
				defer server.Close()
				http.ReadRequest(bufio.NewReader(server))
				io.WriteString(server, "HTTP/1.1 422 Refused\r\nContent-Type: application/vnd.schemaregistry.v1+json\r\n\r\n"+
					`{"error_code":42205,"message":"not today"}`)
			})
			return client, nil
		}
		for command, cause := range map[string]string{"topic list": `is not a Kafka broker`, "consume t": `is not a Kafka broker`, "schema list": `not today`} {
			began := time.Now() // fake time
			if err := web.do(command).check(call.Failed, cause); err != nil || time.Since(began) > time.Second {
				t.Errorf("%s, after %v: %v", command, time.Since(began), err)
			}
		}
	})
}

// The proxy of a container accepts and resets connections until the broker listens.
func TestCommandAwaitsStartingBroker(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		ready := time.Now().Add(5 * time.Second)
		c.answering(func(broker io.Reader) io.Reader {
			if time.Now().Before(ready) {
				return strings.NewReader("")
			}
			return broker
		}).do("topic create orders").want(0)
	})
}

// That proxy also hangs up if it leads to another port than the broker's.
func TestPortWithoutBroker(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		closes := *c
		closes.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := c.dial(ctx, network, address)
			return closedConn{conn}, err
		}
		for _, at := range []*target{&closes, c.answering(func(io.Reader) io.Reader { return strings.NewReader("") })} {
			for _, command := range []string{"topic list", "cluster status", "produce t", "consume t"} {
				if err := at.do(command).check(call.Unreachable, `^blumfeld: \S+ closes every connection without responding\n.*published container port`); err != nil {
					t.Errorf("%s: %v", command, err)
				}
			}
		}
	})
}

type closedConn struct{ net.Conn }

func (closedConn) Read([]byte) (int, error) { return 0, io.EOF }
