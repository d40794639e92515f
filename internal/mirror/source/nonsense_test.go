//go:build synctests

package source

import (
	"context"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// scramble draws from few values, so that the parts of an answer often refer to each other and to the question.
func scramble(r *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name != "Version" && name != "UnknownTags" && (name != "ErrorCode" && name != "ClusterID" && name != "Brokers" || r.IntN(10) == 0) {
				scramble(r, v.Field(i))
			}
		}
	case reflect.Slice:
		n := r.IntN(4)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			scramble(r, v.Index(i))
		}
	case reflect.Pointer:
		if r.IntN(3) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			scramble(r, v.Elem())
		}
	case reflect.Array:
		v.Index(0).SetUint(r.Uint64N(3))
	case reflect.String:
		v.SetString([]string{"", "a", "a", "b"}[r.IntN(4)])
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{-1 << 31, -1, 0, 1, 1, 1, 1, 2, 3, 16}[r.IntN(10)])
	}
}

// kgo works on answers in its own goroutines, where a panic would end the broker.
func TestWellFormedNonsense(t *testing.T) {
	for seed := range uint64(30) {
		inWorld(t, func(w *world) {
			r := rand.New(rand.NewPCG(seed, 0))
			b := &broker{cluster: "theirs", spoil: func(out kmsg.Response) {
				if out.Key() != int16(kmsg.ApiVersions) {
					scramble(r, reflect.ValueOf(out).Elem())
				}
			}}
			if seed%3 == 0 {
				b.versions = kversion.V2_6_0()
			}
			w.start(1, b)
			c := w.open(nil)
			ctx, cancel := context.WithTimeout(w.Context(), time.Hour)
			defer cancel()
			for range 3 {
				c.Metadata(ctx, nil)
				c.Admin().ListGroups(ctx)
				c.Admin().FetchManyOffsets(ctx, "a", "b")
				c.RequestSharded(ctx, &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "a", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "a"}}}}})
				c.Request(ctx, &kmsg.FindCoordinatorRequest{CoordinatorKey: "a"})
				c.Request(ctx, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a"}}})
				c.RequestSharded(ctx, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "a"}}})
				c.Request(ctx, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "a"}}})
				c.RequestSharded(ctx, kmsg.NewPtrListTransactionsRequest())
				c.Request(ctx, kmsg.NewPtrDescribeACLsRequest())
				c.Request(ctx, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
			}
			if ctx.Err() != nil {
				w.Errorf("seed %d: the requests do not end", seed)
			}
		})
	}
}
