package replica

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// Apply reconciles this broker's partitions with the metadata image and then publishes the image. An image that is not
// newer than the last one is ignored. A log that cannot be opened affects only its own partition, for which Get returns
// KAFKA_STORAGE_ERROR.
func (s *Set) Apply(image *metadata.Image) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	last := s.Image()
	if last != nil && image.Revision() <= last.Revision() {
		return
	}
	for _, d := range s.opts.Dirs {
		if image.Format() >= metadata.Format6 {
			d.UseLineages()
		}
		if image.Format() >= metadata.Format7 {
			d.UseJournal()
		}
	}
	if !s.started {
		s.started = true
		s.findLogs(image)
	}
	s.remove(image)

	defaultsChanged := last == nil || s.brokerConfigsChanged(last, image)
	var work []openTask
	for t := range image.Topics() {
		s.mu.RLock()
		h := s.topics[t.Name]
		s.mu.RUnlock()
		if h != nil && h.topic == t && !defaultsChanged {
			continue
		}
		if h != nil {
			s.stopOldGenerations(t, h)
		}
		work = append(work, s.planOpens(image, t, h)...)
	}
	s.open(image, work)
	s.applyStates(image, defaultsChanged)
	s.publish(image)

	s.resumeMoves()
	deletionsChanged := last == nil || last.Deletions() != image.Deletions()
	if deletionsChanged && image.Deletions().Len() > 0 {
		for _, d := range s.opts.Dirs {
			d.DeleteStraysLater(s.wasDeleted)
		}
	}
}

// brokerConfigsChanged reports whether the dynamic broker configuration differs between two images. Topics inherit
// these settings.
func (s *Set) brokerConfigsChanged(a, b *metadata.Image) bool {
	nodeID := fmt.Sprint(s.opts.NodeID)
	return !maps.Equal(a.BrokerConfigs(""), b.BrokerConfigs("")) ||
		!maps.Equal(a.BrokerConfigs(nodeID), b.BrokerConfigs(nodeID))
}

// openTask describes a log to open or create.
type openTask struct {
	hosted    *hostedTopic
	topic     *metadata.Topic
	partition int32
	settings  *Settings
	dir       *logstore.Dir
	create    bool // the log is new, so an existing directory with its name belongs to an earlier topic
}

// createError wraps the error of an openTask with create set, so that the retry also creates the log.
type createError struct{ error }

func (e createError) Unwrap() error { return e.error }

// planOpens updates h, the registry entry for topic t, or creates the entry if h is nil. It returns the logs that still
// need to be opened.
func (s *Set) planOpens(image *metadata.Image, t *metadata.Topic, h *hostedTopic) (work []openTask) {
	settings := s.opts.Settings(image, t)
	s.mu.Lock()
	defer s.mu.Unlock()
	if h == nil {
		h = &hostedTopic{topicShared: s.newTopicShared(t.Name), id: t.ID}
		s.topics[t.Name] = h
	}
	if more := len(t.Partitions) - len(h.partitions); more > 0 {
		h.partitions = append(h.partitions, make([]*Partition, more)...)
		h.failed = append(h.failed, make([]error, more)...)
		h.dirs = append(h.dirs, make([]*logstore.Dir, more)...)
	}
	for n, state := range t.Partitions {
		if h.partitions[n] != nil || !slices.Contains(state.Replicas, s.opts.NodeID) {
			continue
		}
		_, createFailed := h.failed[n].(createError)
		isNew := s.logDirs[topicPartition{t.Name, int32(n)}] == nil
		h.dirs[n] = s.dirFor(image, t.Name, int32(n))
		work = append(work, openTask{
			hosted:    h,
			topic:     t,
			partition: int32(n),
			settings:  &settings,
			dir:       h.dirs[n],
			create:    isNew || createFailed,
		})
	}
	return work
}

// dirFor returns the log directory of a partition, assigning one if the partition has no log yet. Like Kafka, it
// prefers the directory requested through Move, and otherwise the one with the fewest partitions. It avoids offline and
// cordoned directories, and those without a cluster ID, which may be the mount point of a missing disk. The caller must
// hold mu.
func (s *Set) dirFor(image *metadata.Image, topic string, partition int32) *logstore.Dir {
	tp := topicPartition{topic, partition}
	if d := s.logDirs[tp]; d != nil {
		return d
	}

	penalty := func(d *logstore.Dir) int {
		switch {
		case d.Offline() != nil:
			return 3
		case d.ClusterID() == "":
			return 2
		case s.opts.Cordoned != nil && s.opts.Cordoned(image, d.Path()):
			return 1
		}
		return 0
	}
	d := slices.MinFunc(s.opts.Dirs, func(a, b *logstore.Dir) int {
		return cmp.Or(penalty(a)-penalty(b), s.partitionCount[a]-s.partitionCount[b])
	})
	if preferred := s.preferredDirs[tp]; preferred != nil && penalty(preferred) == penalty(d) {
		d = preferred
	}

	delete(s.preferredDirs, tp)
	s.logDirs[tp] = d
	s.partitionCount[d]++
	return d
}

// open opens the logs and registers their partitions, using up to SetOptions.RecoveryThreads goroutines per directory.
func (s *Set) open(image *metadata.Image, work []openTask) {
	if len(work) == 0 {
		return
	}
	threads := max(s.opts.RecoveryThreads(image), 1)
	byDir := make(map[*logstore.Dir][]openTask)
	for _, task := range work {
		byDir[task.dir] = append(byDir[task.dir], task)
	}
	var wg sync.WaitGroup
	defer s.reportOpened(image, work)
	for _, list := range byDir {
		logsPerThread := (len(list) + threads - 1) / threads
		for part := range slices.Chunk(list, logsPerThread) {
			wg.Go(func() {
				for _, task := range part {
					s.openOne(task)
				}
			})
		}
	}
	opened := make(chan struct{})
	go func() {
		wg.Wait()
		close(opened)
	}()
	s.waitForLogs(image, opened)
}

// reportOpened passes the successfully opened logs to SetOptions.Opened.
func (s *Set) reportOpened(image *metadata.Image, work []openTask) {
	var logs []*logstore.Log
	for _, task := range work {
		if p := task.hosted.partitions[task.partition]; p != nil {
			logs = append(logs, p.Log())
		}
	}
	if len(logs) > 0 && s.opts.Opened != nil {
		s.opts.Opened(image, logs)
	}
}

// openOrCreate opens or creates a log. If an earlier topic's directory occupies the name of a new log, that directory
// is renamed to a stray, which belongs to no replica.
func (s *Set) openOrCreate(task openTask) (*logstore.Log, error) {
	if !task.create {
		if err := s.checkSoleLog(task); err != nil {
			return nil, err
		}
		return s.openLog(task)
	}

	if !s.isOnHold(task.topic, task.partition) {
		name := logstore.FoundLog{Topic: task.topic.Name, Partition: task.partition, TopicID: task.topic.ID}
		renamed, err := task.dir.FreeName(name)
		if renamed {
			task.dir.DeleteStraysLater(s.wasDeleted)
		}
		if err != nil {
			return nil, createError{err}
		}
	}
	log, err := s.openLog(task)
	if err != nil {
		return nil, createError{err}
	}
	return log, nil
}

// openOne opens one log and registers either its partition or the error.
func (s *Set) openOne(task openTask) {
	log, err := s.openOrCreate(task)
	if err != nil {
		s.recordOpenError(task, err)
		return
	}

	s.mu.Lock()
	p := task.hosted.newPartition(task.partition, log, task.settings.MinInsyncReplicas)
	p.generation = task.topic.Partitions[task.partition].History
	p.limitRemoval(task.topic.Partitions[task.partition].Copy)
	task.hosted.partitions[task.partition] = p
	task.hosted.failed[task.partition] = nil
	s.changes.unsettled.Store(true) // the new partition needs an ISR check
	newest := s.newestRoles
	s.mu.Unlock()
	if newest == nil {
		return
	}

	// Apply the role now rather than after the remaining logs are open.
	if t, ok := newest.Topic(task.topic.Name); ok && t.ID == task.topic.ID && int(task.partition) < len(t.Partitions) {
		s.applyRole(newest, p, &t.Partitions[task.partition])
	}
}

// recordOpenError marks the partition as offline, and schedules a retry if the error is transient.
func (s *Set) recordOpenError(task openTask, err error) {
	transient := logstore.IsTransient(err)
	if transient {
		s.needsRetry.Store(true)
	}

	repeated := transient && logstore.IsTransient(task.hosted.failed[task.partition])
	alreadyLogged := repeated || errors.Is(err, logstore.ErrOffline) || errors.Is(err, errOnHold)
	if !alreadyLogged {
		s.opts.Logger.Error("failed to open log; partition is offline",
			"topic", task.topic.Name, "partition", task.partition, "dir", task.dir.Path(), "err", err)
	}

	s.mu.Lock()
	task.hosted.failed[task.partition] = err
	s.mu.Unlock()
}

// applyStates applies the new state and configuration to every partition of each changed topic.
func (s *Set) applyStates(image *metadata.Image, defaultsChanged bool) {
	for t := range image.Topics() {
		s.mu.RLock()
		h := s.topics[t.Name]
		s.mu.RUnlock()
		if h.topic == t && !defaultsChanged {
			continue
		}
		settings := s.opts.Settings(image, t)
		for n, p := range h.partitions {
			if p == nil {
				continue
			}
			p.configure(settings.Log, settings.MinInsyncReplicas)
			p.limitRemoval(t.Partitions[n].Copy)
			s.applyRole(image, p, &t.Partitions[n])
		}
		s.mu.Lock()
		h.topic = t
		s.mu.Unlock()
	}
}
