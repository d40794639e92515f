package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// wire is a connection to a broker. The methods `ask` and `send` have one request in flight. The method `pump` has
// many. All methods cost the client little CPU time, so that more CPU time remains for the broker. The caller sets the
// version of each request to a version that both brokers support.
type wire struct {
	conn      net.Conn
	reader    *bufio.Reader
	stop      func() bool
	formatter *kmsg.RequestFormatter
	out, in   []byte
	id        uint32 // correlation id of the latest request
}

// dial connects to a broker. When ctx ends, the connection is closed and pending calls fail.
func dial(ctx context.Context, addr string) (*wire, error) {
	addr, encrypted := strings.CutPrefix(addr, withTLS)
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if encrypted {
		conn = encrypt(conn)
	}
	w := &wire{conn: conn, reader: bufio.NewReader(conn), formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench"))}
	w.stop = context.AfterFunc(ctx, func() { conn.Close() })
	return w, nil
}

func (w *wire) Close() error {
	w.stop()
	return w.conn.Close()
}

const maxResponse = 16 << 20

// ask sends a request and decodes the response into resp.
func (w *wire) ask(req kmsg.Request, resp kmsg.Response) error {
	w.out = w.formatter.AppendRequest(w.out[:0], req, 0)
	response, err := w.send(w.out)
	if err != nil {
		return err
	}
	return w.decode(req, resp, response)
}

// encode returns an encoded request. The caller can pass the result to `send` many times.
func (w *wire) encode(req kmsg.Request) []byte { return w.formatter.AppendRequest(nil, req, 0) }

// correlationAt is the position of the correlation id in a request: after size, key and version.
const correlationAt = 8

// send sends a request with the next correlation id. It returns the response without the correlation id. The response
// is valid until the next call.
func (w *wire) send(request []byte) ([]byte, error) {
	if err := w.write(request); err != nil {
		return nil, err
	}
	return w.receive(w.id)
}

// receive reads the next response. The parameter `want` is the expected correlation id. A
// response with another id is an error.
func (w *wire) receive(want uint32) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(w.reader, head[:]); err != nil {
		return nil, err
	}
	size, id := binary.BigEndian.Uint32(head[:]), binary.BigEndian.Uint32(head[4:])
	if size < 4 || size > maxResponse || id != want {
		return nil, fmt.Errorf("got a response of %d bytes with correlation id %d, want id %d", size, id, want)
	}
	if n := int(size - 4); cap(w.in) < n {
		w.in = make([]byte, n)
	}
	w.in = w.in[:size-4]
	_, err := io.ReadFull(w.reader, w.in)
	return w.in, err
}

func (w *wire) decode(req kmsg.Request, resp kmsg.Response, response []byte) error {
	if req.IsFlexible() {
		// Response header version 1 ends with a list of tags. Both brokers send an empty list.
		if len(response) == 0 || response[0] != 0 {
			return fmt.Errorf("%s: the response header has tags", kmsg.NameForKey(req.Key()))
		}
		response = response[1:]
	}
	resp.SetVersion(req.GetVersion())
	return resp.ReadFrom(response)
}
