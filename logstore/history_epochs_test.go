//go:build long

package logstore

// nextEpoch takes a leader epoch that no batch has had. It can be lower than those of truncated batches, as for a follower that has led.
func (h *history) nextEpoch() {
	if h.usedEpochs == nil {
		h.epoch++
		return
	}
	h.epoch, _ = h.log.LatestEpoch()
	for _, b := range append(h.fileBatches(), h.batches...) {
		h.epoch = max(h.epoch, b.LeaderEpoch())
	}
	for h.epoch += 1 + h.rng.Int32N(20); h.usedEpochs[h.epoch]; {
		h.epoch++
	}
	h.usedEpochs[h.epoch] = true
}

// electionStep sometimes changes the leader, or leads for a while without a write.
func (h *history) electionStep() {
	if h.usedEpochs == nil {
		return
	}
	switch h.rng.IntN(15) {
	case 0:
		h.nextEpoch()
	case 1:
		h.note("lead without a write, flush, and follow again")
		h.fatalIf(h.log.AssignEpochStart(h.epoch+100, h.end))
		h.flush()
		h.fatalIf(h.log.TruncateTo(h.end))
	}
}
