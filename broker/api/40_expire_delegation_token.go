package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/security/token"
)

// ExpireDelegationToken (key 40), versions 0 to 2. Implements KIP-48. A negative period deletes the token. As in
// Kafka, sessions already authenticated with the token keep their original lifetime.

func expireDelegationToken(ctx context.Context, d *Deps, r *Request) Reply {
	in := r.Body.(*kmsg.ExpireDelegationTokenRequest)
	out := in.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
	period := in.ExpiryPeriodMillis
	expire := func(rules token.Rules, t token.Token, now int64) (token.Token, error) {
		return rules.Expire(t, r.Principal, period, now)
	}
	change := tokenChange{hmac: in.HMAC, remove: period < 0, apply: expire}
	out.ExpiryTimestamp, out.ErrorCode = alterToken(ctx, d, r, change)
	return respond(out)
}
