package api

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
	"blumfeld/security/token"
)

// DescribeDelegationToken (key 41), versions 0 to 3. Implements KIP-48 and KIP-373. A null owner list selects all
// tokens, and an empty list none. As in Kafka, the response includes the HMACs, so anyone who may describe a token can
// authenticate with it.

func describeDelegationToken(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.DescribeDelegationTokenRequest)
	out := in.ResponseKind().(*kmsg.DescribeDelegationTokenResponse)

	rules := d.Config.TokenRules()
	if err := checkTokenRequester(r); err != nil {
		out.ErrorCode = code(err)
		return respond(out)
	}
	if rules.Secret == "" {
		out.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
		return respond(out)
	}

	owners := make(map[string]bool)
	for _, o := range in.Owners {
		owners[o.PrincipalType+":"+o.PrincipalName] = true
	}
	d.awaitCurrentMetadata(ctx) // best effort: include changes just made through another broker
	tokens := maps.Collect(d.Controller.Image().Tokens().All())
	for _, id := range slices.Sorted(maps.Keys(tokens)) {
		t := tokens[id]
		requested := in.Owners == nil || owners[t.Owner] || owners[t.Requester] ||
			slices.ContainsFunc(t.Renewers, func(p string) bool { return owners[p] })
		if requested && mayDescribeToken(r, id, t) {
			out.TokenDetails = append(out.TokenDetails, tokenDetail(id, rules.HMAC(id), t))
		}
	}
	return respond(out)
}

// mayDescribeToken reports whether the client is the token's owner, requester or renewer, or is authorized by an ACL.
func mayDescribeToken(r *Request, id string, t token.Token) bool {
	return t.Names(r.Principal) ||
		r.May(acl.Describe, acl.Resource{Type: acl.TokenType, Name: id}) ||
		r.May(acl.DescribeTokens, acl.Resource{Type: acl.UserType, Name: t.Owner})
}

func tokenDetail(id string, hmac []byte, t token.Token) kmsg.DescribeDelegationTokenResponseTokenDetail {
	o := kmsg.DescribeDelegationTokenResponseTokenDetail{
		TokenID:         id,
		HMAC:            hmac,
		IssueTimestamp:  t.Issued,
		ExpiryTimestamp: t.Expires,
		MaxTimestamp:    t.Max,
	}
	o.PrincipalType, o.PrincipalName, _ = strings.Cut(t.Owner, ":")
	o.TokenRequesterPrincipalType, o.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	for _, renewer := range t.Renewers {
		kind, name, _ := strings.Cut(renewer, ":")
		o.Renewers = append(o.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{
			PrincipalType: kind,
			PrincipalName: name,
		})
	}
	return o
}
