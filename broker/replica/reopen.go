package replica

import "blumfeld/logstore"

// Reopen retries opening the logs that failed with a transient error, such as a full disk. It also retries failed
// deletions, mirror resets and pending elections.
func (s *Set) Reopen() {
	if !s.needsRetry.Swap(false) {
		return
	}
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.retryDeletions()
	s.retryDuplicates()
	s.retryElections()
	s.retryMirrorResets()
	s.reopenLocked(func(err error) bool { return logstore.IsTransient(err) || err == errRenewing })
	s.resumeMoves()
}

// reopenLocked opens the logs whose last error satisfies shouldRetry. The caller must hold applyMu.
func (s *Set) reopenLocked(shouldRetry func(error) bool) {
	image := s.Image()
	var work []openTask
	for t := range image.Topics() {
		s.mu.RLock()
		h := s.topics[t.Name]
		s.mu.RUnlock()
		for _, task := range s.planOpens(image, t, h) {
			if shouldRetry(h.failed[task.partition]) {
				work = append(work, task)
			}
		}
	}
	s.open(image, work)
	for _, task := range work {
		if p := task.hosted.partitions[task.partition]; p != nil {
			s.applyRole(image, p, &task.topic.Partitions[task.partition])
		}
	}
}
