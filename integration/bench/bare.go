package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The bare loop is the baseline for a broker's CPU time. It is untuned, so it is not a lower bound. It speaks just
// enough of the protocol for the same clients, and otherwise only moves bytes.
//
//   - It reads a Produce request, checks the CRC-32C of each batch, decompresses it, and appends it to its partition's
//     file with one write. It looks at no record, and leaves writeback to the kernel.
//   - It serves a Fetch request with one vectored write from the mapped files.
//
// The bare loop is this program in another process, so the kernel counts its costs in the same way as a broker's.

const (
	baseline = "baseline"
	// bareCommand is the argument that starts this program as a bare loop.
	bareCommand = "bare-loop"
	// bareBuffer is larger than any request of the bench.
	bareBuffer = 16 << 20
)

// newBare prepares a bare loop that stores its files in dir.
func newBare(dir string) *broker {
	var running *exec.Cmd
	b := &broker{name: baseline}
	b.start = func(context.Context) error {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		cmd := exec.Command(self, bareCommand, dir)
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		if err != nil {
			return err
		}
		if err := cmd.Start(); err != nil {
			return err
		}
		running, b.pid = cmd, cmd.Process.Pid
		if _, err := fmt.Fscanln(out, &b.addr); err != nil {
			return fmt.Errorf("bare loop: %w", err)
		}
		return nil
	}
	b.kill = func(context.Context) error {
		if running != nil {
			_, _ = running.Process.Kill(), running.Wait() // a killed process never exits with success
		}
		return nil
	}
	b.stop = b.kill
	return b
}

// runBare prints the address of the bare loop and serves until the process is killed.
func runBare(dir string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(l.Addr())
	return serveBare(l, dir)
}

// serveBare serves until the listener is closed. It returns when all connections have ended.
func serveBare(l net.Listener, dir string) error {
	b := &bare{dir: dir, addr: l.Addr().(*net.TCPAddr)}
	var serving sync.WaitGroup
	defer b.deleteTopic()
	defer serving.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		serving.Go(func() {
			defer conn.Close()
			if err := b.serve(conn); !errors.Is(err, io.EOF) && !errors.As(err, new(*net.OpError)) {
				fmt.Fprintln(os.Stderr, baseline+":", err)
			}
		})
	}
}

func (b *bare) serve(conn net.Conn) error {
	in, c := bufio.NewReader(conn), &bareConn{bare: b}
	var frame []byte
	for {
		head, err := in.Peek(4)
		if err != nil {
			return err
		}
		size := 4 + int(binary.BigEndian.Uint32(head))
		if size > bareBuffer {
			return fmt.Errorf("a request has %d bytes", size)
		}
		frame = slices.Grow(frame[:0], size)[:size]
		if _, err := io.ReadFull(in, frame); err != nil {
			return err
		}
		req, err := bareRequest(frame)
		if err != nil {
			return err
		}
		id := binary.BigEndian.Uint32(frame[correlationAt:])
		out, err := c.answer(req, id)
		if err != nil {
			return err
		}
		if _, err := out.WriteTo(conn); err != nil {
			return err
		}
	}
}

// bareRequest decodes a request of the bench's own clients, whose headers have no tags.
func bareRequest(frame []byte) (kmsg.Request, error) {
	const keyAt, versionAt, clientAt = 4, 6, 12
	req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame[keyAt:])))
	req.SetVersion(int16(binary.BigEndian.Uint16(frame[versionAt:])))
	body := frame[clientAt+2+max(0, int(int16(binary.BigEndian.Uint16(frame[clientAt:])))):]
	if req.IsFlexible() {
		body = body[1:]
	}
	return req, req.ReadFrom(body)
}
