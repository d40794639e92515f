package settings

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/api"
	"blumfeld/broker/config"
	"blumfeld/controller"
	"blumfeld/controller/group"
	"blumfeld/controller/metadata"
	"blumfeld/controller/store"
)

// guardOrdering returns a guard that allows a change of share.ordering only while the group has no members. Members
// could hold several records of one key when the order begins, or rely on an order that has ended.
func guardOrdering(s store.Store, v config.Values) controller.ConfigGuard {
	return func(
		ctx context.Context, image *metadata.Image, r metadata.ConfigResource, configs map[string]string,
	) ([]store.Cond, error) {
		if r.Type != metadata.ResourceGroup {
			return nil, nil
		}
		if config.ShareOrdering.Of(v, configs) == config.ShareOrdering.Of(v, image.GroupConfigs(r.Name)) {
			return nil, nil
		}

		key := config.ShareOrdering.Name()
		members, unchanged, err := group.StoredShareMembers(ctx, s, api.OffsetsPartition(v, image, r.Name), r.Name)
		if err != nil {
			return nil, &controller.Error{Code: kerr.RequestTimedOut, Message: fmt.Sprintf(
				"%s cannot be changed now, because the group's members could not be read: %v.", key, err)}
		}
		if members > 0 {
			return nil, &controller.Error{Code: kerr.NonEmptyGroup, Message: fmt.Sprintf(
				"%s can be changed only while the group has no members, but it has %d. Stop its consumers first.",
				key, members)}
		}
		return []store.Cond{unchanged}, nil
	}
}
