package registry

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/peer"
	"blumfeld/broker/registry/journal"
	"blumfeld/internal/kafka/rpc"
)

// answer is the result of all operations. Its data are the batches of the page, or the body of the response.
type answer struct {
	Page   journal.Page
	Status int
}

// Operations returns the handlers for the calls of other brokers.
func (s *Service) Operations() map[rpc.Op]rpc.Handler {
	return map[rpc.Op]rpc.Handler{rpc.ReadSchemas: s.serveRead, rpc.WriteSchemas: s.serveWrite, rpc.ImportSchemas: s.serveImport}
}

func (s *Service) serveRead(ctx context.Context, c rpc.Call, _ rpc.Rights) (any, []byte, error) {
	var r journal.Request
	if err := json.Unmarshal(c.Args, &r); err != nil {
		return nil, nil, err
	}
	page, err := s.journal.Serve(ctx, r)
	return answer{Page: page}, page.Batches, err
}

func (s *Service) serveWrite(ctx context.Context, c rpc.Call, rights rpc.Rights) (any, []byte, error) {
	f := &forwarded{rights: rights}
	if err := json.Unmarshal(c.Args, f); err != nil {
		return nil, nil, err
	}
	if c.For != nil { // older brokers send no Actor, and only this identity has been authorized
		f.Actor = withVisitor(f.Actor, *c.For)
	}
	status, response, err := s.serveForwarded(ctx, f, c.Data)
	return answer{Status: status}, response, err
}

// Answer answers a message in the old form, with all rights of the visitor that it names.
//
// Deprecated: it does not know the sender, so no message from the network may reach it. The broker uses Operations.
func (s *Service) Answer(ctx context.Context, message []byte) []byte {
	switch c, err := rpc.ParseOldForm(message); {
	case err != nil:
		return rpc.Result(nil, nil, err)
	case c.Op == rpc.ReadSchemas:
		return rpc.Result(s.serveRead(ctx, c, nil))
	default:
		return rpc.Result(s.serveWrite(ctx, c, s.o.RightsOf(*c.For)))
	}
}

// ask makes a call to the leader. Unless the error is `again`, it is unknown whether that broker has acted.
func (s *Service) ask(ctx context.Context, broker int32, lane peer.Lane, c rpc.Call) (a answer, data []byte, err error) {
	data, err = c.Do(func(in kmsg.Request) (kmsg.Response, error) {
		out, err := s.o.Brokers.Ask(ctx, broker, lane, in, in.GetVersion())
		return out.Body, err // not released, because the caller keeps the data
	}, &a)
	if _, refused := errors.AsType[rpc.RejectedError](err); refused {
		err = again{fmt.Errorf("broker %d, the leader of _schemas: %v", broker, err)}
	} else if err != nil {
		err = fmt.Errorf("broker %d, the leader of _schemas, is not responding: %w", broker, err)
	}
	return a, data, err
}

// fetch is journal.Options.Fetch.
func (s *Service) fetch(ctx context.Context, broker int32, r journal.Request) (journal.Page, error) {
	a, data, err := s.ask(ctx, broker, peer.SchemaReadLane, rpc.New(rpc.ReadSchemas, 0, r, nil))
	a.Page.Batches = data
	return a.Page, err
}
