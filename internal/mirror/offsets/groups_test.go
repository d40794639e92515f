package offsets

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/metadata"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/mirror"
	"blumfeld/internal/mirror/manager"
)

func TestOffsetsStayWithinTheCopy(t *testing.T) {
	for theirs, want := range map[position]position{
		{5, 2, "m"}: {5, 2, "m"}, {5, -1, ""}: {5, -1, ""}, {5, -7, ""}: {5, -1, ""},
		{10, 1 << 30, ""}: {10, 3, ""}, {11, 4, "m"}: {10, 3, "m"}, {11, -1, ""}: {10, 3, ""},
	} {
		if got := theirs.within(mirror.Progress{End: 10, EndEpoch: 3}); got != want {
			t.Errorf("%v becomes %v, want %v", theirs, got, want)
		}
	}
}

func TestChoiceOfGroups(t *testing.T) {
	var spec mirror.Spec
	spec.Groups, spec.ExcludeGroups = mirror.Patterns{"app*", "job[1]"}, mirror.Patterns{"*-test"}
	for name, want := range map[string]bool{"app": true, "app/a": true, "job[1]": true, "app/a-test": false, "other": false} {
		if chosen(spec, name) != want {
			t.Errorf("%s is chosen: %v", name, !want)
		}
	}
}

// A coordinator of format 5 can know only the field `write`, and commits all that is in it.
func TestOlderCoordinatorGetsOnlyCommits(t *testing.T) {
	c := &Coordinators{
		NodeID: 1, PartitionOf: func(string, int) int32 { return 0 },
		Topic: func(context.Context) (*metadata.Topic, error) {
			return &metadata.Topic{Partitions: []metadata.PartitionState{{Leader: 2}}}, nil
		},
		Call: func(_ context.Context, _ int32, call rpc.Call) ([]byte, error) {
			var known struct{ Write json.RawMessage }
			err := json.Unmarshal(call.Data, &known)
			return known.Write, err
		},
	}
	done, err := c.write(t.Context(), []entry{{Topic: "deleted", Delete: true}, {Topic: "committed"}, {Topic: "shared", Share: true}}, false)
	if err != nil || len(done) != 1 || done[0].Topic != "committed" {
		t.Errorf("it has taken %+v, %v", done, err)
	}
}

func TestBadOffsetsOfASource(t *testing.T) {
	type partitions = []kmsg.OffsetFetchResponseGroupTopicPartition
	g := kmsg.OffsetFetchResponseGroup{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{
		{Topic: "other", Partitions: partitions{{Offset: 1}}},
		{Topic: "t", Partitions: partitions{{Partition: -1}, {Partition: 1, Offset: -5}, {Partition: 2, Metadata: new(strings.Repeat("x", 1<<15))}, {Offset: 4}}},
	}}
	v := newView(&manager.Job{Topics: []string{"t"}})
	if err := v.take(g); err == nil || len(v.source) != 1 {
		t.Errorf("took %v with the error %v, want one offset and an error", v.source, err)
	}
	v.room = 10
	if err := v.take(g); !errors.Is(err, errTooMany) {
		t.Errorf("without room: %v", err)
	}
}
