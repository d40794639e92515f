package rpc

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FindMirror asks any broker which mirror keeps a topic read-only. The data of the call is the topic, and that of the result the mirror.
const FindMirror Op = "mirror.find"

// MirrorOf makes this call. It returns "" also if the broker does not tell.
func MirrorOf(ctx context.Context, send func(context.Context, kmsg.Request) (kmsg.Response, error), topic string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	name, _ := New(FindMirror, 0, nil, []byte(topic)).Do(func(in kmsg.Request) (kmsg.Response, error) { return send(ctx, in) }, new(struct{}))
	return string(name)
}
