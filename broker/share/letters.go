package share

// Letter is a range of records that need dead letters, one for each record.
type Letter struct {
	First, Last int64
	Count       int16 // how often the records were delivered
	Rejected    bool  // a member has rejected the records; if false, they were delivered too often
}

// Letters returns the records that are Archiving in the Window and also in the stored state, in the order of their offsets. The caller
// writes their dead letters and then calls Bury. It must not call Letters before the result of the last call of Changes is stored.
// Otherwise the next leader could deliver a record that already has a dead letter.
func (w *Window) Letters(c *Config) (letters []Letter) {
	if !w.hasLetters {
		return nil
	}
	w.hasLetters = false
	for i := range w.runs {
		r := &w.runs[i]
		w.hasLetters = w.hasLetters || r.state == Archiving
		if r.state == Archiving && !r.unsaved {
			// A new leader does not know `rejected`. So the number of deliveries has to tell the reason, as in Kafka.
			letters = append(letters, Letter{w.first(i), r.end - 1, r.count, r.rejected || r.count < c.MaxDeliveries})
		}
	}
	return letters
}

// Bury completes dead-lettering: it moves the given records from Archiving to Archived. Call it after their dead
// letters were written, or after giving up on the write.
func (w *Window) Bury(letters []Letter) {
	for _, l := range letters {
		w.update(l.First, l.Last+1, func(p *progress) {
			if p.state == Archiving {
				*p = progress{state: Archived, count: p.count, unsaved: true}
			}
		})
	}
}
