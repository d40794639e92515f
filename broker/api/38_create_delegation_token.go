package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/acl"
	"blumfeld/security/token"
)

// CreateDelegationToken (key 38), versions 0 to 3. Implements KIP-48, KIP-373 (owners, version 3).
//
// Deviations: a null owner type is treated as empty, whereas Kafka returns UNKNOWN_SERVER_ERROR (a
// NullPointerException). The size and number of tokens are limited; in Kafka they are not.

func createDelegationToken(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.CreateDelegationTokenRequest)
	out := in.ResponseKind().(*kmsg.CreateDelegationTokenResponse)

	t := token.Token{Owner: acl.Anonymous, Requester: acl.Anonymous}
	if r.Principal != "" {
		t.Owner, t.Requester = r.Principal, r.Principal
	}
	if name := valueOf(in.OwnerPrincipalName); name != "" {
		t.Owner = valueOf(in.OwnerPrincipalType) + ":" + name
	}

	out.PrincipalType, out.PrincipalName, _ = strings.Cut(t.Owner, ":")
	out.TokenRequesterPrincipalType, out.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	for _, renewer := range in.Renewers {
		t.Renewers = append(t.Renewers, "User:"+renewer.PrincipalName)
	}
	if err := checkCreateToken(r, in, t); err != nil {
		out.ErrorCode = code(err)
		out.IssueTimestamp, out.ExpiryTimestamp, out.MaxTimestamp = -1, -1, -1
		return respond(out)
	}

	rules := tokenRules(d)
	if rules.Secret == "" {
		out.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
		return respond(out)
	}

	ctx, cancel := withDefaultTimeout(ctx, d)
	defer cancel()
	t = rules.Issue(t, in.MaxLifetimeMillis, d.Now().UnixMilli())
	id, err := d.Controller.CreateToken(ctx, t)
	if err != nil {
		out.ErrorCode = code(err)
		return respond(out)
	}

	out.TokenID = id
	out.HMAC = rules.HMAC(id)
	out.IssueTimestamp = t.Issued
	out.ExpiryTimestamp = t.Expires
	out.MaxTimestamp = t.Max
	return respond(out)
}

// checkCreateToken authorizes the creation of t and validates its renewers.
func checkCreateToken(r *Request, in *kmsg.CreateDelegationTokenRequest, t token.Token) error {
	if err := checkTokenRequester(r); err != nil {
		return err
	}
	if t.Owner != t.Requester {
		if err := r.Check(acl.CreateTokens, acl.Resource{Type: acl.UserType, Name: t.Owner}); err != nil {
			return err
		}
	}
	for _, renewer := range in.Renewers {
		if renewer.PrincipalType != "User" {
			return kerr.InvalidPrincipalType
		}
	}
	return nil
}

// checkTokenRequester is the first check of every delegation token API. The client must have authenticated by some
// means other than a token, or a stolen token could be used to extend access indefinitely.
func checkTokenRequester(r *Request) error {
	if r.ByToken || r.Principal == "" || r.Principal == acl.Anonymous {
		return kerr.DelegationTokenRequestNotAllowed
	}
	return nil
}
