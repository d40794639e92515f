package balance

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/admin/placement"
	"blumfeld/broker/peer"
	"blumfeld/controller"
	"blumfeld/controller/metadata"
)

// Describe asks brokers for their log directories. The result has nil for a broker that does not answer, and the error says why.
type Describe func(ctx context.Context, brokers []int32) ([]*kmsg.DescribeLogDirsResponse, error)

const describeTimeout = 5 * time.Second

// DescribeOver returns a Describe that asks all brokers at once. It is needed rarely, so it keeps no connection.
func DescribeOver(nodes peer.Nodes) Describe {
	return func(ctx context.Context, brokers []int32) ([]*kmsg.DescribeLogDirsResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, describeTimeout)
		defer cancel()
		answers, errs := make([]*kmsg.DescribeLogDirsResponse, len(brokers)), make([]error, len(brokers))
		var asking sync.WaitGroup
		for i, id := range brokers {
			asking.Go(func() { answers[i], errs[i] = describe(ctx, nodes, id) })
		}
		asking.Wait()
		return answers, cmp.Or(errs...)
	}
}

func describe(ctx context.Context, nodes peer.Nodes, id int32) (*kmsg.DescribeLogDirsResponse, error) {
	if _, err := nodes.BrokerAddress(id); err != nil { // a node that is only a controller need not know the brokers' listener
		b, _ := nodes.Image().Broker(id)
		nodes.Listener = b.InterBroker
	}
	p := nodes.Broker(id)
	defer p.Close()
	req := &kmsg.DescribeLogDirsRequest{Version: 5}
	req.UnknownTags.Set(controller.SizesTag, nil)
	answer, err := p.Do(ctx, req, 4)
	if err != nil {
		return nil, err
	}
	out := answer.Body.(*kmsg.DescribeLogDirsResponse) // not released, because the caller keeps it
	if err := kerr.ErrorForCode(out.ErrorCode); err != nil {
		return nil, fmt.Errorf("broker %d: %w", id, err)
	}
	return out, nil
}

// peakHalfLife says how slowly the balancing believes that a log has shrunk. Retention and compaction cut a log, and then it grows again.
// Replicas must not follow these teeth.
const peakHalfLife = 6 * time.Hour

type place struct {
	topic     string
	partition int32
}

type size struct{ now, peak int64 }

type disks struct {
	room placement.Room
	has  map[place]bool // only if a directory is offline: the logs in the others
}

// sizes has the last answers of the brokers.
type sizes struct {
	at      time.Time
	err     error          // why a broker is missing
	logs    map[place]size // of the longest replica
	brokers map[int32]disks
	full    []int32 // see placement.LackRoom
}

func (s *sizes) due(v *view) bool {
	age := v.now.Sub(s.at)
	return s.logs == nil || s.at.Before(v.changed) || age < 0 || age >= idlePause || age >= waitingPause && (v.waits() || !s.complete(v) || len(s.full) > 0)
}

// complete reports whether all active brokers have answered.
func (s *sizes) complete(v *view) bool {
	return !slices.ContainsFunc(v.img.Brokers(), func(b metadata.Broker) bool {
		_, answered := s.brokers[b.ID]
		return v.img.Active(b.ID) && !answered
	})
}

// lacks reports whether a replica may be in an offline directory.
func (s *sizes) lacks(broker int32, p place) bool {
	has := s.brokers[broker].has
	return has != nil && !has[p]
}

func (s *sizes) measure(ctx context.Context, ask Describe, v *view) {
	var ids []int32
	for _, b := range v.img.Brokers() {
		if v.img.Active(b.ID) {
			ids = append(ids, b.ID)
		}
	}
	old, fade := s.logs, math.Exp2(-max(v.now.Sub(s.at).Seconds(), 0)/peakHalfLife.Seconds())
	answers, err := ask(ctx, ids)
	*s = sizes{at: v.now, err: err, logs: make(map[place]size, len(old)), brokers: make(map[int32]disks)}
	for i, out := range answers {
		if out != nil {
			s.add(ids[i], out.Dirs)
		}
	}
	for p, now := range s.logs {
		s.logs[p] = size{now.now, max(now.now, int64(float64(old[p].peak)*fade))}
	}
	if !v.moving && !v.awaited && s.complete(v) {
		s.full = placement.LackRoom(v.cluster(s, v.Automatic))
	}
}

func (s *sizes) add(broker int32, dirs []kmsg.DescribeLogDirsResponseDir) {
	var d disks
	if slices.ContainsFunc(dirs, func(dir kmsg.DescribeLogDirsResponseDir) bool { return dir.ErrorCode != 0 }) {
		d.has = make(map[place]bool)
	}
	var usable []placement.Disk
	for _, dir := range dirs {
		if dir.ErrorCode == 0 && !dir.IsCordoned {
			usable = append(usable, placement.Disk{Total: dir.TotalBytes, Free: dir.UsableBytes})
		}
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				at := place{t.Topic, p.Partition}
				if s.logs[at] = (size{now: max(s.logs[at].now, p.Size)}); d.has != nil {
					d.has[at] = true
				}
			}
		}
	}
	d.room = placement.RoomOn(usable)
	s.brokers[broker] = d
}
