package leader

import (
	"blumfeld/broker/share"
	"blumfeld/broker/share/deadletter"
)

// startDeadLetterWrite writes any pending dead letters in the background. The caller must hold mu, and no state write
// may be in progress.
func (p *Partition) startDeadLetterWrite() {
	if p.writingLetters || p.err != nil {
		return
	}
	c := p.leader.Config(p.key.Group)
	if letters := p.window.Letters(&c.Config); len(letters) > 0 {
		p.writingLetters = p.leader.run(func() { p.writeLetters(letters) })
	}
}

// writeLetters writes dead letters and archives their records. If the dead letters cannot be written, the group goes on without them, as in
// Kafka.
func (p *Partition) writeLetters(letters []share.Letter) {
	err := p.leader.DeadLetters.Write(p.ctx, deadletter.Letters{Group: p.key.Group, From: p.replica, Epoch: p.epoch, Records: letters})
	if p.ctx.Err() != nil {
		return // the next leader writes them
	}
	if p.replica.CheckLeader(p.epoch) != nil {
		p.end(errReplaced)
		return
	}
	count := int64(0)
	for _, l := range letters {
		count += l.Last - l.First + 1
	}
	if err == nil {
		p.leader.Buried.Add(count)
	} else {
		p.leader.Lost.Add(count)
		p.leader.Logger.Error("failed to write dead letters; archiving the share group's records without them",
			"group", p.key.Group, "topic", p.replica.Topic(), "partition", p.key.Partition,
			"first", letters[0].First, "last", letters[len(letters)-1].Last, "records", count, "err", err)
	}
	c := p.leader.Config(p.key.Group)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writingLetters = false
	if p.err == nil {
		p.window.Bury(letters)
		p.offer(&c.Config)
		p.save() // even without a change, because saving also starts the next dead letters
	}
}
