package api

import (
	"context"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/protocol"
)

// ApiVersions (key 18), versions 0 to 5. Implements KIP-511 (client software, version 3), KIP-584 (features, version 3)
// and KIP-1242 (expected cluster and node, version 5). A request with an unsupported version never reaches the handler;
// the connection responds with UnsupportedApiVersions.
//
// Clients select their transaction and group protocols from the finalized features (transaction.version, group.version,
// share.version), so the response must list only features that the cluster supports.

// softwareName matches a valid client software name or version (KIP-511).
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

func apiVersions(_ context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.ApiVersionsRequest)
	out := in.ResponseKind().(*kmsg.ApiVersionsResponse)
	if err := checkClient(d, in); err != nil {
		out.ErrorCode = code(err)
		return respond(out)
	}
	if message, ok := protocol.RegistryMessage(&in.UnknownTags); ok {
		// The tagged field carries an extension RPC (see operations.go) in its legacy encoding.
		return serveCall(d, r, message, rpc.ParseOldForm, func(result []byte, rejection error) kmsg.Response {
			out.ErrorCode = code(rejection)
			protocol.SetRegistryMessage(&out.UnknownTags, result)
			return out
		})
	}

	if r.proxy != nil {
		protocol.ConfirmVisitor(out) // acknowledge the proxied user; see Proxy
	}
	table := Table()
	if d.ForControllers(r.Listener) {
		table = ControllerTable()
	}

	out.ApiKeys = d.withoutIdleTelemetry(advertised(d.Enabled(table)))
	image := d.Controller.Image()
	out.SupportedFeatures = supportedFeatures(d.Controller.SupportedFeatures(), r.Version)
	out.FinalizedFeaturesEpoch = image.FeaturesEpoch()
	for _, l := range image.Features() {
		f := kmsg.NewApiVersionsResponseFinalizedFeature()
		f.Name = l.Name
		f.MaxVersionLevel = l.Level
		f.MinVersionLevel = l.Level
		out.FinalizedFeatures = append(out.FinalizedFeatures, f)
	}
	return respond(out)
}

// checkClient returns INVALID_REQUEST if the client software name or version is malformed, or if only one of the
// cluster ID and node ID is set. It returns REBOOTSTRAP_REQUIRED if the client expected a different broker, for example
// because an address was reused.
func checkClient(d *Deps, in *kmsg.ApiVersionsRequest) error {
	if in.Version < 3 {
		return nil
	}
	if !softwareName.MatchString(in.ClientSoftwareName) || !softwareName.MatchString(in.ClientSoftwareVersion) {
		return kerr.InvalidRequest
	}
	acceptsAnyNode := in.ClusterID == nil && in.NodeID == -1
	if in.Version < 5 || acceptsAnyNode {
		return nil
	}
	switch {
	case in.ClusterID == nil || in.NodeID == -1:
		return kerr.InvalidRequest
	case *in.ClusterID != d.Controller.Image().ClusterID() || in.NodeID != d.NodeID:
		return kerr.RebootstrapRequired
	}
	return nil
}

// supportedFeatures converts features for a response. Before version 4 it omits those with a minimum level of 0, which
// older clients reject as malformed (KAFKA-17011).
func supportedFeatures(features []controller.Feature, version int16) (out []kmsg.ApiVersionsResponseSupportedFeature) {
	for _, f := range features {
		if f.Min == 0 && version < 4 {
			continue
		}
		o := kmsg.NewApiVersionsResponseSupportedFeature()
		o.Name = f.Name
		o.MinVersion = f.Min
		o.MaxVersion = f.Max
		out = append(out, o)
	}
	return out
}

// UnsupportedApiVersions returns the response to an ApiVersions request of an unsupported version. It is a version 0
// response with UNSUPPORTED_VERSION that lists only the version range of ApiVersions itself, so that the client can
// retry (KIP-511).
func UnsupportedApiVersions() *kmsg.ApiVersionsResponse {
	out := kmsg.NewPtrApiVersionsResponse()
	out.Version = 0
	out.ErrorCode = kerr.UnsupportedVersion.Code
	for _, k := range advertised(Table()) {
		if k.ApiKey == out.Key() {
			out.ApiKeys = append(out.ApiKeys, k)
		}
	}
	return out
}

func advertised(table []API) []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, 0, len(table))
	for _, a := range table {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey = a.Key
		k.MinVersion = a.Min
		k.MaxVersion = a.Max
		keys = append(keys, k)
	}
	return keys
}
