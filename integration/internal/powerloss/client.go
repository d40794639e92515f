package powerloss

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/wait"
	"blumfeld/internal/lib/backoff"
)

const maxResponseBytes = 4 << 20

// client sends the requests of one goroutine. It finds leaders and coordinators by trying each node in turn, so nodes
// with stale metadata get requests too.
type client struct {
	addrs  []string
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	conns  map[int]net.Conn
	routes map[string]int // the node that last served a topic or a transactional id
}

func newClient(o Options) *client {
	return &client{addrs: o.Addrs, dial: o.Dial, conns: map[int]net.Conn{}, routes: map[string]int{}}
}

func (c *client) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// call repeats a request until it succeeds or gets an error that is not retriable.
func (c *client) call(ctx context.Context, route string, req kmsg.Request) (resp kmsg.Response, err error) {
	err = c.retry(ctx, route, func(node int) (err error) {
		resp, err = c.send(ctx, node, req)
		return err
	})
	if retriable(err) {
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, err
}

func (c *client) retry(ctx context.Context, route string, attempt func(node int) error) error {
	began := time.Now()
	for {
		err := attempt(c.routes[route])
		if !retriable(err) {
			return err
		}
		waited := time.Since(began)
		if waited > wait.Limit {
			return fmt.Errorf("the request for %s still fails after %v: %w", route, waited, err)
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) {
			c.tryNextNode(route)
		}
		if !backoff.Sleep(ctx, min(time.Millisecond+waited/2, 300*time.Millisecond)) {
			return ctx.Err()
		}
	}
}

func (c *client) tryNextNode(route string) { c.routes[route] = (c.routes[route] + 1) % len(c.addrs) }

func retriable(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return err != nil
	}
	return code.Retriable || code == kerr.ConcurrentTransactions
}

// send sends a request once. The error code of the response becomes the error.
func (c *client) send(ctx context.Context, node int, req kmsg.Request) (kmsg.Response, error) {
	if c.conns[node] == nil {
		conn, err := c.dial(ctx, "tcp", c.addrs[node])
		if err != nil {
			return nil, err
		}
		c.conns[node] = conn
	}
	conn := c.conns[node]
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	resp, err := roundTrip(conn, req)
	if err != nil {
		conn.Close()
		delete(c.conns, node)
		return nil, err
	}
	return resp, kerr.ErrorForCode(errorCode(resp))
}

func roundTrip(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if err := conn.SetDeadline(time.Now().Add(wait.Limit)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 0)); err != nil {
		return nil, err
	}
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	header := int32(4) // the correlation id
	if req.IsFlexible() {
		header++ // no tagged fields
	}
	if size < header || size > maxResponseBytes {
		return nil, fmt.Errorf("a response of %d bytes", size)
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	return resp, resp.ReadFrom(frame[header:])
}

// errorCode returns the error code of the response to a request with one item.
func errorCode(resp kmsg.Response) int16 {
	switch r := resp.(type) {
	case *kmsg.AddOffsetsToTxnResponse:
		return r.ErrorCode
	case *kmsg.AddPartitionsToTxnResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.AlterPartitionAssignmentsResponse:
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.AlterReplicaLogDirsResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.CreateTopicsResponse:
		return r.Topics[0].ErrorCode
	case *kmsg.DeleteRecordsResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.EndTxnResponse:
		return r.ErrorCode
	case *kmsg.FetchResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.FindCoordinatorResponse:
		return r.ErrorCode
	case *kmsg.IncrementalAlterConfigsResponse:
		return r.Resources[0].ErrorCode
	case *kmsg.InitProducerIDResponse:
		return r.ErrorCode
	case *kmsg.ListOffsetsResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.MetadataResponse:
		return r.ErrorCode
	case *kmsg.OffsetCommitResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.OffsetFetchResponse:
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.ProduceResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.ShareAcknowledgeResponse:
		if len(r.Topics) == 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.ShareFetchResponse:
		if len(r.Topics) == 0 {
			return r.ErrorCode
		}
		return r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.ShareGroupHeartbeatResponse:
		return r.ErrorCode
	case *kmsg.TxnOffsetCommitResponse:
		return r.Topics[0].Partitions[0].ErrorCode
	}
	panic(fmt.Sprintf("unexpected response %T", resp))
}
