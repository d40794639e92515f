package offsetlog

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/controller/group"
	"blumfeld/controller/store"
)

// describeValue describes a GroupMetadataValue in one line.
func describeValue(t *testing.T, b []byte) string {
	t.Helper()
	var v kmsg.GroupMetadataValue
	if err := v.ReadFrom(b); err != nil {
		t.Fatal(err)
	}
	line := fmt.Sprintf("v%d %s generation %d", v.Version, v.ProtocolType, v.Generation)
	if v.Leader != nil {
		line += fmt.Sprintf(" %s led by %s", *v.Protocol, *v.Leader)
	}
	for _, m := range v.Members {
		line += fmt.Sprintf(", %s %s %s %d %d, %d bytes, %.3s", m.MemberID, m.ClientID, m.ClientHost, m.RebalanceTimeoutMillis, m.SessionTimeoutMillis, len(m.Subscription), m.Assignment)
	}
	return line
}

// TestRecordsOfClassicGroup follows a group until its deletion. In between, the store loses the group.
func TestRecordsOfClassicGroup(t *testing.T) {
	b := newBroker(t, 1)
	b.start()
	member := b.stableGroup("g", "t")
	commit := group.CommitRequest{Group: "g", MemberID: member, Generation: 1, Offsets: []group.OffsetToCommit{{Topic: "t", Offset: 5}}}
	if err := await(t, b.groups.Commit(commit)).Errs[0]; err != nil {
		t.Fatal(err)
	}
	b.restart() // appends nothing
	b.stop()
	if _, _, err := b.store.Txn(t.Context(), nil, []store.Op{store.DeletePrefix("groups/p/")}); err != nil {
		t.Fatal(err)
	}
	b.start()
	if d := b.groups.Describe("g"); d.State != "Empty" || d.ProtocolType != "consumer" {
		t.Errorf("the lost group is %+v, want an Empty group of consumers", d)
	}
	if err := await(t, b.groups.Delete([]string{"g"}))["g"]; err != nil {
		t.Fatal(err)
	}
	b.advance(0)
	var got []string
	for _, batch := range batches(t, b.partition(0).Log(), 0) {
		for rec := range batch.Records() {
			switch {
			case string(rec.Key) != "\x00\x02\x00\x01g":
				got = append(got, fmt.Sprint("offset ", rec.Value != nil))
			case rec.Value == nil:
				got = append(got, "tombstone")
			default:
				got = append(got, describeValue(t, rec.Value))
			}
		}
	}
	want := []string{
		"v3  generation 0", // as in Kafka, a new group has an empty record
		"v3 consumer generation 1 range led by client-1, client-1 client /127.0.0.1 60000 10000, 17 bytes, all", "offset true",
		"v3 consumer generation 0", "offset false", "tombstone",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has\n%q\nwant\n%q", got, want)
	}
}

func TestValueOfLargeGroup(t *testing.T) {
	const empty = "v3 consumer generation 1"
	for _, c := range []struct {
		maxBytes int
		clientID string
		want     string
	}{
		{2200, "c", empty + " range led by m, m c h 0 0, 1000 bytes, aaa"},
		{2000, "c", empty + " range led by m, m c h 0 0, 0 bytes, aaa"},
		{1000, "c", empty},
		{1 << 20, strings.Repeat("c", math.MaxInt16+1), empty},
	} {
		value := groupValue(&group.Snapshot{ProtocolType: "consumer", Generation: 1, Protocol: "range", Leader: "m", Members: []group.ClassicMember{{
			ID: "m", ClientID: c.clientID, ClientHost: "h", Assignment: []byte(strings.Repeat("a", 1000)),
			Protocols: []group.Protocol{{Name: "other"}, {Name: "range", Metadata: make([]byte, 1000)}},
		}}}, c.maxBytes)
		if got := describeValue(t, value); got != c.want || len(value) > c.maxBytes {
			t.Errorf("value of at most %d bytes: %.100s in %d bytes, want %s", c.maxBytes, got, len(value), c.want)
		}
	}
}
