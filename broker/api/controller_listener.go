package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
)

// A controller listener serves admin clients (KIP-919) using the broker's handlers.
//
// Deviation: any controller executes these requests. In Kafka, all but the active one return NOT_CONTROLLER.

// adminAPIs returns the entries of Table that are also served on a controller listener.
func adminAPIs() (table []API) {
	keys := []kmsg.Key{
		kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions,
		kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.DeleteACLs,
		kmsg.DescribeConfigs, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.AlterClientQuotas,
		kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken, kmsg.DescribeDelegationToken,
		kmsg.ElectLeaders, kmsg.AlterPartitionAssignments, kmsg.ListPartitionReassignments,
		kmsg.DescribeUserSCRAMCredentials, kmsg.AlterUserSCRAMCredentials,
		kmsg.UpdateFeatures, kmsg.UnregisterBroker,
	}
	for _, a := range Table() {
		if slices.Contains(keys, kmsg.Key(a.Key)) {
			table = append(table, forControllerListener(a))
		}
	}
	return table
}

// forControllerListener wraps a handler to run without the local replicas, because the node may not be a broker or may
// still be opening its logs.
//
// A client that is not a node must be a super user or be allowed by an explicit ACL. It might have no credentials for
// any broker listener, yet could use these APIs to grant itself a node's privileges.
func forControllerListener(a API) API {
	handle := a.Handle
	a.Handle = func(ctx context.Context, d *Deps, r *Request) Reply {
		view := *d
		view.Partitions = nil
		if rejection := d.checkNode(r); rejection != nil {
			if d.Policy == nil || r.Principal == acl.Anonymous {
				d.Logger.Warn("access denied: the controller listener serves only nodes and users with ACLs",
					"listener", r.Listener, "host", r.ClientHost, "err", rejection)
				d.recordDenial(r.actor(), acl.ClusterAction, acl.Cluster())
				return respond(denyRequest(r.Body, kerr.ClusterAuthorizationFailed))
			}
			view.Policy = &acl.Policy{SuperUsers: d.Policy.SuperUsers}
		}
		return handle(ctx, &view, r)
	}
	return a
}

// checkNode returns an error unless the sender on a controller listener is a node, and may thus access the metadata
// store.
func (d *Deps) checkNode(r *Request) error {
	if d.CheckNode == nil {
		return nil
	}
	return d.CheckNode(r.Listener, r.Identity, r.ClientHost)
}

// ForControllers reports whether a listener serves ControllerTable.
func (d *Deps) ForControllers(listener string) bool {
	if listener == "" {
		return false
	}
	return listener == d.ControllerListener || slices.Contains(d.FurtherControllerListeners, listener)
}
