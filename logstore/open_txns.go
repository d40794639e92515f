package logstore

import "math"

// FirstOpenTxn returns the first offset of the oldest transaction without a marker.
func (l *Log) FirstOpenTxn() (offset int64, ok bool) {
	offset = l.firstUndecided.Load()
	return offset, offset != math.MaxInt64
}

// OpenTxn returns the first offset of a producer's transaction without a marker.
func (l *Log) OpenTxn(producerID int64) (offset int64, ok bool) {
	if !l.hold() {
		return 0, false // a log with an open transaction stays loaded
	}
	defer l.release()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.OpenTxn(producerID)
}
