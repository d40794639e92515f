package collector

import (
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"google.golang.org/protobuf/encoding/protowire"

	"blumfeld/internal/clientmetrics"
)

func message(id protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, id, protowire.BytesType), slices.Concat(parts...))
}

func varint(id protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, id, protowire.VarintType), n)
}

func fixed(id protowire.Number, n uint64) []byte {
	return protowire.AppendFixed64(protowire.AppendTag(nil, id, protowire.Fixed64Type), n)
}

func pair(id protowire.Number, key, value string) []byte {
	return message(id, message(1, []byte(key)), message(2, message(1, []byte(value))))
}

// point has attributes of the form key=value.
func point(value float64, attributes ...string) []byte {
	fields := fixed(4, math.Float64bits(value))
	for _, a := range attributes {
		key, value, _ := strings.Cut(a, "=")
		fields = append(fields, pair(7, key, value)...)
	}
	return message(1, fields)
}

func metric(name string, kind protowire.Number, fields ...[]byte) []byte {
	return message(1, message(2, message(2, message(1, []byte(name)), message(kind, fields...))))
}

func gauge(name string, value float64, attributes ...string) []byte {
	return metric(name, 5, point(value, attributes...))
}

func sum(name string, value float64, temporality uint64) []byte {
	return metric(name, 7, point(value), varint(2, temporality), varint(3, 1))
}

func inGroup(group string) []byte { return message(1, message(1, pair(1, "group_id", group))) }

func TestDecode(t *testing.T) {
	type series = clientmetrics.Series
	one := func(s series, value float64) push {
		return push{points: []sample{{Point: clientmetrics.Point{Series: s, Value: value}}}}
	}
	long := strings.Repeat("m", maxText+1)
	for name, c := range map[string]struct {
		data []byte
		want push
	}{
		"attributes": {gauge("m", 1.5, "z=1", "topic=t", "partition=3", "node_id=node-2", "client_id=c", "a=b"),
			one(series{Name: "m", Topic: "t", Partition: "3", Node: "2", Other: "a=b,z=1"}, 1.5)},
		"librdkafka's node": {metric("m", 5, message(1, fixed(6, math.MaxUint64), message(7, message(1, []byte("node.id")), message(2, varint(3, 7))))),
			one(series{Name: "m", Node: "7"}, -1)},
		"a sum that can fall": {metric("m", 7, point(2), varint(2, 2)), one(series{Name: "m"}, 2)},
		"no UTF-8":            {gauge("m\xff", 1, "topic=\xc3"), one(series{Name: "m?", Topic: "?"}, 1)},
		"group":               {slices.Concat(inGroup("g"), message(1, message(1, pair(1, "member_id", "x")))), push{group: "g", member: "x"}},
		"not subscribed":      {gauge("other", 1), push{}},
		"no value":            {slices.Concat(gauge("m", math.NaN()), gauge("m", math.Inf(-1)), metric("m", 5, message(1))), push{}},
		"histogram":           {metric("m", 9, point(1)), push{dropped: 1}},
		"long name":           {gauge(long, 1), push{dropped: 1}},
		"long attributes":     {gauge("m", 1, "a="+long, "b="+long), push{dropped: 1}},
		"many attributes":     {gauge("m", 1, slices.Repeat([]string{"a=b"}, maxAttributes+1)...), push{dropped: 1}},
	} {
		got, err := decode(c.data, Order{Metrics: []string{"m"}}.wants)
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestDecodeRefusesBrokenMessages(t *testing.T) {
	whole := gauge("m", 1)
	for _, data := range [][]byte{whole[:len(whole)-1], {0}, metric("m", 5, []byte{0x0a, 9}), protowire.AppendTag(nil, 1, protowire.StartGroupType)} {
		if _, err := decode(data, func(string) bool { return true }); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%x: %v", data, err)
		}
	}
}

func TestDecodeStopsKeeping(t *testing.T) {
	p, err := decode(metric("m", 5, slices.Repeat(point(1), maxDecoded+7)), func(string) bool { return true })
	if err != nil || len(p.points) != maxDecoded || p.dropped != 7 {
		t.Errorf("%d points, %d dropped, %v", len(p.points), p.dropped, err)
	}
}
