package api

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/internal/audit"
	"blumfeld/internal/kafka/rpc"
)

// ServeAuditLog adds the extension RPC that reads the audit log.
func (d *Deps) ServeAuditLog() { d.Operations[rpc.ReadAudit] = d.readAudit }

// readsAudit is the rule for ReadAudit. A node that relays a request to a controller has already authorized its client.
func readsAudit(d *Deps, r *Request) error {
	if !r.onControllerListener() {
		return altersCluster(d, r)
	}
	if d.checkNode(r) != nil {
		return fmt.Errorf("connect to a broker to read the audit log: %w", kerr.ClusterAuthorizationFailed)
	}
	return nil
}

func (d *Deps) readAudit(ctx context.Context, c rpc.Call, _ rpc.Rights) (any, []byte, error) {
	var request audit.Request
	if err := json.Unmarshal(c.Args, &request); err != nil {
		return nil, nil, err
	}
	if request.Controller != nil {
		response, err := d.relayAuditRead(ctx, *request.Controller, request.Query)
		return response, nil, err
	}

	response, err := d.AuditLog.Read(ctx, request.Query)
	for _, v := range d.Controller.Voters() {
		response.Voters = append(response.Voters, v.NodeID)
	}
	return response, nil, err
}

func (d *Deps) relayAuditRead(ctx context.Context, voter int32, q audit.Query) (response audit.Response, err error) {
	if d.AskVoter == nil {
		return response, fmt.Errorf("node %d is not a controller of this cluster", voter)
	}
	send := func(in kmsg.Request) (kmsg.Response, error) { return d.AskVoter(ctx, voter, in) }
	_, err = rpc.New(rpc.ReadAudit, 0, audit.Request{Query: q}, nil).Do(send, &response)
	return response, err
}
