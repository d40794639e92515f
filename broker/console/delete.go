package console

import (
	"context"

	"blumfeld/internal/kafka/rpc"
)

type deletePage struct {
	topicPage
	Readers []*group
	Tier    *rpc.TierOfTopic
}

// readDelete is the page that shows what deleteTopic would delete, and asks the user to confirm.
func readDelete(ctx context.Context, v *visit) (any, error) {
	t, err := v.topic(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	v.title = "Delete " + t.Name
	v.addSizes(ctx, t)
	return &deletePage{topicPage{t, ""}, v.admin.Readers(ctx, t), v.tier(ctx, t)}, nil
}

func deleteTopic(ctx context.Context, v *visit) (any, error) {
	topics, err := v.admin.Topics(ctx, v.form.Get("name"))
	if err != nil {
		return nil, err
	}
	return redirectTo("topics"), v.admin.DeleteTopic(ctx, topics[0])
}
