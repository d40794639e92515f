package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"blumfeld/broker/config"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/internal/doctor"
	"blumfeld/internal/doctor/evidence"
	"blumfeld/internal/fault/injector"
	"blumfeld/internal/kafka/rpc"
	"blumfeld/internal/queue"
	"blumfeld/security/acl"
)

// KeepEvidence starts recording the observations of client behavior ("evidence") that the doctor (`blumfeld doctor`)
// analyzes. Reports include client metrics if CollectClientMetrics was called first.
func (d *Deps) KeepEvidence() {
	d.Evidence = &evidence.Ledger{NodeID: d.NodeID, Image: d.Partitions.Image}
	reporter := evidence.Reporter{
		Ledger: d.Evidence,
		Set:    d.Partitions,
		Groups: d.Groups,
		Now:    d.Now,
		Caller: func(permissions rpc.Rights) acl.Client { return permissions.(*Access).client },
	}
	if d.ClientMetrics != nil {
		reporter.Pushed = d.ClientMetrics.Report
	}
	if d.Shares != nil {
		reporter.Queues = d.queueEvidence()
	}
	d.Operations[rpc.ReportEvidence] = reporter.Serve
}

func (d *Deps) queueEvidence() *evidence.Queues {
	return &evidence.Queues{
		Statuses: d.Shares.Queues,
		Settings: func(group string) (queue.Rules, int) {
			c := d.Shares.Config(group)
			return c.Queue, int(c.MaxDeliveries)
		},
		RetentionMs: func(t *metadata.Topic) int64 {
			values := dynamicConfig(d)
			if !slices.Contains(config.TopicCleanupPolicy.Of(values, t.Configs), "delete") {
				return -1
			}
			return config.TopicRetentionMs.Of(values, t.Configs)
		},
	}
}

// OpenEvidence starts recording evidence for a connection accepted at the given local address. It returns nil for
// connections from other nodes.
func (d *Deps) OpenEvidence(r *Request, local string) *evidence.Conn {
	if d == nil || r.Node || r.proxy != nil || r.onControllerListener() {
		return nil
	}
	client := doctor.Client{ID: r.ClientID, Host: r.ClientHost, User: r.Principal, Software: r.Software.name}
	return d.Evidence.Open(client, r.Listener, local)
}

// recordAppend records a successful append for the doctor.
func (o *produceOp) recordAppend(w *partitionWrite, p *pendingAppend) {
	if p.Appended.Duplicate {
		return
	}
	writeTimes := p.Partition.Trail()
	writeTimes.Add(o.r.Received, doctor.WriteTimeEvery, p.Appended.BaseOffset, p.Appended.LastOffset+1)
	o.r.Evidence.Wrote(o.in, p.Partition.Topic(), w.records, o.r.Received)
}

// recordRejection records a rejected batch for the doctor. The error must already be set in w.out.
func (o *produceOp) recordRejection(w *partitionWrite, err error) {
	if err == replica.ErrMirrored {
		o.r.Evidence.WritesToMirror(w.topic, o.r.Received)
	} else if !isInjected(err) {
		o.r.Evidence.Refused(o.in, w.topic, w.records, w.out, o.r.Received)
	}
}

// recordTopics periodically records which topics a consumer fetches, including the idle ones in its session.
func (o *fetchOp) recordTopics() {
	if o.fromFollower() {
		return
	}
	if sampleDue := o.r.Evidence.Fetches(o.r.Received); !sampleDue {
		return
	}
	// Larger sessions are sampled: map iteration visits different partitions each time.
	const maxPartitions = 1000
	last := ""
	n := 0
	record := func(topic string) (more bool) {
		if topic != last && topic != "" {
			o.r.Evidence.Reads(topic, o.readCommitted, o.r.Received)
		}
		last = topic
		n++
		return n < maxPartitions
	}

	for i := range o.wanted {
		if more := record(o.wanted[i].topic); !more {
			return
		}
	}
	if s := o.session; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, p := range s.byKey {
			if more := record(p.topic); !more {
				return
			}
		}
	}
}

// recordResults records which topics returned records to a consumer, and where records were deleted before it read
// them.
func (o *fetchOp) recordResults() {
	emptyResponse := o.bytes == 0 && o.failed == 0
	if o.fromFollower() || o.r.Evidence == nil || emptyResponse {
		return
	}
	last := ""
	for i := range o.wanted {
		w, f := &o.wanted[i], &o.reads[i]
		if f.result.Slice.Len() > 0 && w.topic != last {
			last = w.topic
			o.r.Evidence.Receives(w.topic, o.r.Received)
			continue
		}

		// A gap of one offset is ignored, because it may be only a transaction marker.
		start := f.result.Offsets.LogStart
		missedRecords := 0 <= w.offset && w.offset < start-1
		if missedRecords && errors.Is(f.err, kerr.OffsetOutOfRange) {
			o.r.Evidence.Overtaken(w.topic, w.partition, w.offset, start, o.r.Received)
		}
	}
}

// isInjected reports whether err was caused by a fault rule rather than by the application.
func isInjected(err error) bool {
	_, ok := errors.AsType[*injector.Error](err)
	return ok
}
