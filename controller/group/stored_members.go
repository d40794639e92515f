package group

import (
	"context"
	"strings"

	"blumfeld/controller/store"
)

// StoredShareMembers counts the members of a share group in the store. It works on any node, because a coordinator
// persists a member before it responds to the member. The returned condition fails once another member has joined.
func StoredShareMembers(
	ctx context.Context, s store.Store, partition int32, group string,
) (members int, unchanged store.Cond, err error) {
	prefix := groupPrefix(partition, group)
	kvs, _, err := s.Range(ctx, prefix)
	if err != nil {
		return 0, store.Cond{}, err
	}
	for _, kv := range kvs {
		if strings.HasPrefix(kv.Key, prefix+shareName) {
			members++
		}
	}
	// Every write of a group's members also writes its head.
	return members, store.IfRevision(prefix+headName, headOf(prefix, kvs).ModRevision), nil
}
