package fetcher

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/broker/throttle"
)

// advancing is a replica that counts bytes as records.
type advancing struct {
	upToDate
	end int64
}

func (r *advancing) NextFetch() (Position, bool) { return Position{Offset: r.end}, true }
func (r *advancing) AppendFetched(_ int32, records []byte, _, _ int64) error {
	r.end += int64(len(records))
	return nil
}

// TestFetchSize lets partitions fall behind, and looks at the size that each asks for after some answers.
func TestFetchSize(t *testing.T) {
	const mib, far = 1 << 20, 20 * time.Millisecond
	records := make([]byte, 10*mib)
	for _, c := range []struct {
		name              string
		roundTrip, perMiB time.Duration
		partitions        int32
		fixed, metered    bool
		wantMiB           float64
	}{
		{"far", far, time.Millisecond, 1, false, false, 8},
		{"four partitions share", far, time.Millisecond, 4, false, false, 2},
		{"never below the default", far, time.Millisecond, 10, false, false, 1},
		{"near", 200 * time.Microsecond, time.Millisecond, 1, false, false, 1},
		{"far and slow", far, far, 1, false, false, 3},
		{"very far and slow", time.Second, time.Second, 1, false, false, 1},
		{"the user's limit", far, time.Millisecond, 1, true, false, 1},
		{"throttled", far, time.Millisecond, 1, false, true, 1},
	} {
		s := NewSession(self, Limits{PartitionMaxBytes: mib, MaxBytes: 10 * mib, Grow: !c.fixed}, throttle.NewQuota(throttle.Unlimited))
		for i := range c.partitions {
			s.assign(partitionKey{partition: i}, assignment{metered: c.metered, open: func() (Replica, error) { return new(advancing), nil }})
		}
		now, asked := time.Unix(0, 0), 0.0
		for round := range 10 {
			req, _ := s.Request(now, 1)
			now = now.Add(c.roundTrip)
			var topic kmsg.FetchResponseTopic
			for _, p := range req.Topics[0].Partitions {
				a := kmsg.NewFetchResponseTopicPartition()
				a.Partition, a.RecordBatches = p.Partition, records[:p.PartitionMaxBytes]
				if round == 0 {
					a.RecordBatches = records[:100]
				}
				now, asked = now.Add(c.perMiB*time.Duration(len(a.RecordBatches))/mib), float64(p.PartitionMaxBytes)/mib
				topic.Partitions = append(topic.Partitions, a)
			}
			if _, err := s.Receive(now, &kmsg.FetchResponse{SessionID: 1, Topics: []kmsg.FetchResponseTopic{topic}}); err != nil {
				t.Fatal(err)
			}
		}
		if asked < c.wantMiB*0.99 || asked > c.wantMiB*1.01 {
			t.Errorf("%s: a partition asks for %.2f MiB, want %v", c.name, asked, c.wantMiB)
		}
	}
}
