package members

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/groupcheck"
)

// lockDuration is the time after which the group takes a record away from a member that has not acknowledged it.
const lockDuration = 2 * time.Second

// shares owns the share group of a run, and the producer of the records that the group reads.
type shares struct {
	run   *Run
	name  string
	topic *topic

	mu      sync.Mutex
	history groupcheck.Shares
	records int64 // number of records that the brokers have stored
}

// readFromStart lets the group begin with the first record of the topic. By default, a share group begins at the end.
func (s *shares) readFromStart() error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, s.name
	r.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}}
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(s.run.ctx, s.run.cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// write writes about 200 records per second until ctx ends. Then it waits until each record is stored or has failed.
func (s *shares) write(ctx context.Context) {
	var unacknowledged sync.WaitGroup
	defer unacknowledged.Wait()
	for n := 0; ctx.Err() == nil; n++ {
		unacknowledged.Add(1)
		s.run.cl.Produce(s.run.ctx, &kgo.Record{Topic: s.topic.name, Value: strconv.AppendInt(nil, int64(n), 10)}, func(r *kgo.Record, err error) {
			defer unacknowledged.Done()
			if err != nil {
				if s.run.ctx.Err() == nil {
					s.run.opts.Errorf("record %s: %v", r.Value, err)
				}
				return
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.records++
			s.history.Ends[r.Partition] = max(s.history.Ends[r.Partition], r.Offset+1)
		})
		s.run.rest(ctx, 5*time.Millisecond)
	}
}

// finish waits until the members have accepted or rejected all records.
func (s *shares) finish() error {
	for began := time.Now(); ; sleep(s.run.ctx, 20*time.Millisecond) {
		lag, err := s.lag()
		if err == nil && lag == 0 {
			return nil
		}
		if time.Since(began) > settleLimit || s.run.ctx.Err() != nil {
			return fmt.Errorf("share group %s still needs %d records %v after the last fault; error: %v", s.name, lag, settleLimit, err)
		}
	}
}

// lag returns the number of records that no member has accepted or rejected yet.
func (s *shares) lag() (lag int64, err error) {
	ctx, cancel := context.WithTimeout(s.run.ctx, 5*time.Second)
	defer cancel()
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	g := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	g.GroupID = s.name
	req.Groups = append(req.Groups, g)
	resp, err := req.RequestWith(ctx, s.run.cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.Groups[0].ErrorCode)
	}
	if err != nil {
		return 0, err
	}
	if len(resp.Groups[0].Topics) != 1 || len(resp.Groups[0].Topics[0].Partitions) != partitions {
		return 0, errors.New("the group does not have all partitions")
	}
	for _, p := range resp.Groups[0].Topics[0].Partitions {
		if p.ErrorCode != 0 || p.Lag < 0 {
			return 0, fmt.Errorf("partition %d: lag %d, error %v", p.Partition, p.Lag, kerr.ErrorForCode(p.ErrorCode))
		}
		lag += p.Lag
	}
	return lag, nil
}

func (s *shares) summary() string {
	delivered := int64(0)
	for _, d := range s.history.Deliveries {
		delivered += d.Last - d.First + 1
	}
	return fmt.Sprintf("%d records, delivered %d times", s.records, delivered)
}
