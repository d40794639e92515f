package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/token"
)

// RenewDelegationToken (key 39), versions 0 to 2. Implements KIP-48. Only the owner and the renewers may renew a
// token, regardless of ACLs.

func renewDelegationToken(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.RenewDelegationTokenRequest)
	out := in.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
	renew := func(rules token.Rules, t token.Token, now int64) (token.Token, error) {
		return rules.Renew(t, r.Principal, in.RenewTimeMillis, now)
	}
	out.ExpiryTimestamp, out.ErrorCode = alterToken(ctx, d, r, tokenChange{hmac: in.HMAC, apply: renew})
	return respond(out)
}

// tokenChange describes the renewal or expiration of a delegation token.
type tokenChange struct {
	hmac   []byte // identifies the token
	remove bool   // delete the token if apply succeeds
	apply  func(rules token.Rules, t token.Token, now int64) (token.Token, error)
}

// alterToken applies a change and returns the token's new expiry time.
func alterToken(ctx context.Context, d *Deps, r *Request, change tokenChange) (expires int64, errorCode int16) {
	if err := checkTokenRequester(r); err != nil {
		return -1, code(err)
	}
	rules := tokenRules(d)
	if rules.Secret == "" {
		return 0, kerr.DelegationTokenAuthDisabled.Code
	}

	if r.auditing != nil {
		r.auditing.resource = rules.Find(d.Controller.Image().Tokens().All(), change.hmac)
	}

	ctx, cancel := withDefaultTimeout(ctx, d)
	defer cancel()
	err := d.Controller.AlterToken(ctx, rules, change.hmac, func(t token.Token) (*token.Token, error) {
		t, err := change.apply(rules, t, d.Now().UnixMilli())
		expires = t.Expires
		if change.remove {
			return nil, err
		}
		return &t, err
	})
	if err != nil {
		return 0, code(err)
	}
	return expires, 0
}
