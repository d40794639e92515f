package replica

import (
	"fmt"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// A crash at the end of a directory move leaves a log in both directories (see logstore/future.go). Either one may be
// missing acknowledged records, so the partition remains offline until the two have been compared.

// duplicate is a second log that could not be compared with the first.
type duplicate struct {
	dir *logstore.Dir
	err error
}

// chooseLog compares a partition's log with a duplicate in d and keeps the newer one. The older one becomes a stray,
// which stays on disk but is not served. The caller must hold applyMu.
func (s *Set) chooseLog(tp topicPartition, cfg logstore.Config, t *metadata.Topic, d *logstore.Dir) {
	s.mu.RLock()
	first := s.logDirs[tp]
	s.mu.RUnlock()
	newer, older, err := compareLogs(tp, cfg, t.ID, [2]*logstore.Dir{first, d})
	if err == nil {
		// After a kill, records that are durable in the older log may be only in the page cache of the newer one.
		err = newer.SyncRecords()
	}
	if err != nil {
		if s.duplicates == nil {
			s.duplicates = make(map[Key]duplicate)
		}
		err = fmt.Errorf("cannot choose between duplicate logs in %s and %s: %w", first.Path(), d.Path(), err)
		s.duplicates[Key{t.ID, tp.partition}] = duplicate{dir: d, err: err}
		return
	}
	s.mu.Lock()
	s.partitionCount[first]--
	s.logDirs[tp] = newer.Dir()
	s.partitionCount[newer.Dir()]++
	s.mu.Unlock()

	if err := retireDuplicate(newer, older); err != nil {
		s.opts.Logger.Error("failed to clean up after interrupted directory move",
			"topic", tp.topic, "partition", tp.partition, "err", err)
	}
}

// retireDuplicate turns the older log into a stray and marks the newer one as current.
func retireDuplicate(newer, older *logstore.Log) error {
	if err := older.Dir().CloseAsStray(older); err != nil {
		return err
	}
	return newer.SetReplaced(false)
}

// compareLogs opens both logs of a partition and determines which is newer. The higher mirror generation wins (see
// mirror_generation.go). Within one generation, the newer log inherits the higher log start offset, so that deleted
// records do not reappear.
func compareLogs(tp topicPartition, cfg logstore.Config, id TopicID, dirs [2]*logstore.Dir) (
	newer, older *logstore.Log, err error,
) {
	var logs [2]*logstore.Log
	var generations [2]int64
	for i, d := range dirs {
		logs[i], err = d.Open(tp.topic, tp.partition, id, cfg)
		if err != nil {
			return nil, nil, err
		}
		generations[i], err = logs[i].History()
		if err != nil {
			return nil, nil, err
		}
	}

	newer, older = logs[0], logs[1]
	sameGeneration := generations[0] == generations[1]
	if generations[1] > generations[0] || (sameGeneration && logs[1].IsNewerThan(logs[0])) {
		newer, older = logs[1], logs[0]
	}
	if !sameGeneration {
		return newer, older, nil
	}
	if err := inheritStart(newer, older); err != nil {
		return nil, nil, err
	}
	return newer, older, nil
}

// retryDuplicates retries the comparisons that failed. The caller must hold applyMu.
func (s *Set) retryDuplicates() {
	image := s.Image()
	pending := s.duplicates
	s.duplicates = nil
	for key, second := range pending {
		if t, ok := image.TopicByID(key.Topic); ok {
			s.chooseLog(topicPartition{t.Name, key.Partition}, s.opts.Settings(image, t).Log, t, second.dir)
		}
	}
}

// checkSoleLog returns an error if another directory may have a newer log than the one to open.
func (s *Set) checkSoleLog(task openTask) error {
	if second, ok := s.duplicates[Key{task.topic.ID, task.partition}]; ok {
		return second.err
	}
	for _, d := range s.opts.Dirs {
		if d.Offline() == nil {
			continue
		}
		if replaced, err := task.dir.Replaced(task.topic.Name, task.partition); err != nil || !replaced {
			return err
		}
		return fmt.Errorf("an interrupted move may have left newer records in the offline directory %s", d.Path())
	}
	return nil
}
