package api

// replicasMaybeStale reports whether this broker has lost contact with the cluster, so that its replicas may be stale.
func (d *Deps) replicasMaybeStale() bool { return d.Partitions.Unsure() }

// rejectStaleReads redirects a consumer away from replicas that may be stale. It runs after the fetch has waited, so
// that a consumer that finds no other leader does not spin. Idle partitions that the session skips are covered at the
// next periodic recheck of their replica.Watch.
//
// Deviation: an isolated Kafka broker keeps returning empty responses.
func (o *fetchOp) rejectStaleReads() {
	if o.fromFollower() || !o.d.replicasMaybeStale() {
		return
	}
	for i := range o.reads {
		f := &o.reads[i]
		if f.partition == nil {
			continue
		}
		offsets := f.partition.Log().Offsets()
		end := offsets.HighWatermark
		if o.readCommitted {
			end = offsets.LastStable
		}
		atEnd := o.wanted[i].offset >= end
		err := o.d.Partitions.CheckRead(f.partition, atEnd)
		if err == nil {
			continue
		}

		// Replace any earlier error too. OFFSET_OUT_OF_RANGE would make a consumer that has already read from the new
		// leader reset its position.
		o.bytes -= f.result.Slice.Len()
		o.fail(f, err)
	}
}
