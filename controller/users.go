package controller

import (
	"context"
	"maps"
	"slices"

	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// AlterUsers changes the credentials of some users, and returns an error or nil for each. `alter` gets a copy of the credentials of user i, and
// can be called several times. A user without credentials does not exist, and its delegation tokens end with it.
func (c *Controller) AlterUsers(ctx context.Context, names []string, alter func(i int, u metadata.User) error) (errs []error, rev int64) {
	if len(names) == 0 {
		return nil, 0
	}
	if err := c.writeSecret(ctx); err != nil {
		return slices.Repeat([]error{err}, len(names)), 0
	}
	errs = make([]error, len(names))
	deleted := make([]bool, len(names))
	rev = c.updateForClient(ctx, len(names), func(img *metadata.Image, i int) *change {
		old, rev := img.Users().Get(names[i])
		u, key := make(metadata.User), metadata.UserKey(names[i])
		maps.Copy(u, old)
		if errs[i] = checkSecurityFormat(img); errs[i] == nil {
			errs[i] = alter(i, u)
		}
		if errs[i] != nil {
			return nil
		}
		ops := []store.Op{store.Put(key, metadata.EncodeUser(u))}
		if deleted[i] = len(u) == 0; deleted[i] {
			ops = append(tokenDeletions(img, names[i]), store.Delete(key))
		}
		return &change{conds: []store.Cond{store.IfRevision(key, rev)}, ops: ops}
	}, func(i int, err error) { errs[i] = err })
	for i, name := range names {
		if deleted[i] && errs[i] == nil {
			errs[i] = c.deleteRemainingTokens(ctx, name, rev)
		}
	}
	return errs, rev
}
