package inventory

import (
	"errors"
	"slices"
	"sync"

	"blumfeld/broker/disks"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
)

// Opening says how the logs are opened. Without a function Config they stay closed, and count as whole.
type Opening struct {
	Config  func(*metadata.Topic) logstore.Config
	Threads int // for each directory
}

// survey has the facts of a start, and the decision about them.
type survey struct {
	disks.Decision
	facts    disks.Facts
	replicas []place // for each of facts.Replicas
	index    map[replica.Key]int
	found    map[*logstore.Dir][]logstore.FoundLog
}

// place is a partition with a replica on this broker.
type place struct {
	replica.Key
	topic *metadata.Topic
}

// survey collects the facts and decides. image is nil if the metadata is lost.
func (v *Inventory) survey(image *metadata.Image, o Opening) *survey {
	s := &survey{found: make(map[*logstore.Dir][]logstore.FoundLog)}
	if image != nil {
		node, _ := image.Node(v.o.NodeID)
		s.facts.Registered = node.Directories
		s.addReplicas(image, v.o.NodeID)
		for i, d := range v.dirs {
			s.addTraces(image, i, d)
			if image.Format() >= metadata.Format6 { // before a log is recovered
				d.UseLineages()
			}
		}
		if o.Config != nil {
			s.openLogs(v.dirs, o)
		}
	}
	for _, d := range v.dirs { // last, because a directory can fail while it is read
		s.facts.Dirs = append(s.facts.Dirs, disks.Dir{
			Path: d.Path(), Offline: d.offline(), ID: d.id, Stamp: d.stamp, Metadata: d.Dir == v.o.Metadata,
			Empty: len(s.found[d.Dir]) == 0, Named: d.ClusterID() != "", Count: d.count,
		})
	}
	for i := range s.facts.Replicas {
		r := &s.facts.Replicas[i]
		r.Logs = slices.DeleteFunc(r.Logs, func(l disks.Log) bool { return s.facts.Dirs[l.Dir].Offline })
	}
	s.findReplaced(v.dirs)
	s.Decision = disks.Decide(s.facts)
	for i, p := range s.replicas {
		if s.Replicas[i].State == disks.Lost && p.topic.Partitions[p.Partition].Copy.Awaits(v.o.NodeID) { // the evidence is about a former history
			s.Replicas[i] = disks.Verdict{State: disks.New}
		}
	}
	return s
}

func (s *survey) addReplicas(image *metadata.Image, me int32) {
	count := 0
	for t := range image.Topics() {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, me) {
				count++
			}
		}
	}
	s.index, s.replicas, s.facts.Replicas = make(map[replica.Key]int, count), make([]place, 0, count), make([]disks.Replica, 0, count)
	for t := range image.Topics() {
		for n, p := range t.Partitions {
			if slices.Contains(p.Replicas, me) {
				key := replica.Key{Topic: t.ID, Partition: int32(n)}
				s.index[key] = len(s.replicas)
				s.replicas = append(s.replicas, place{key, t})
				s.facts.Replicas = append(s.facts.Replicas, disks.Replica{Awaited: slices.Contains(p.Awaited, me)})
			}
		}
	}
}

// findReplaced notes which logs a move may have replaced. That matters only while a registered directory is absent.
func (s *survey) findReplaced(dirs []*directory) {
	absent := func(known metadata.Directory) bool {
		return !slices.ContainsFunc(dirs, func(d *directory) bool { return d.id == known.ID })
	}
	if !slices.ContainsFunc(s.facts.Registered, absent) {
		return
	}
	for i, p := range s.replicas {
		for k := range s.facts.Replicas[i].Logs {
			log := &s.facts.Replicas[i].Logs[k]
			replaced, err := dirs[log.Dir].Replaced(p.topic.Name, p.Partition)
			log.Replaced = replaced || err != nil
		}
	}
}

// addTraces adds what one directory knows about the replicas.
func (s *survey) addTraces(image *metadata.Image, at int, d *directory) {
	s.found[d.Dir] = d.Logs()
	taken := make(map[int]bool) // replicas whose folder name belongs to another topic
	for _, f := range s.found[d.Dir] {
		t, ok := image.Topic(f.Topic)
		if !ok {
			continue
		}
		key := replica.Key{Topic: t.ID, Partition: f.Partition}
		i, hosted := s.index[key]
		e, listed := d.entries[key]
		if hosted && (f.TopicID == t.ID || f.TopicID == [16]byte{} && (listed || !d.listed && d.hasFlushed(f))) {
			// Without the list, only the cluster remembers a loss, and nothing shows that the files are back.
			old := e.loss().Cause == disks.OldCopy || !listed && s.facts.Replicas[i].Awaited && d.Rebuilt()
			s.facts.Replicas[i].Logs = append(s.facts.Replicas[i].Logs, disks.Log{Dir: at, Old: old})
		} else if hosted {
			taken[i] = true
		}
	}
	if slices.ContainsFunc(s.facts.Replicas, func(r disks.Replica) bool { return len(r.Logs) == 0 }) {
		for _, f := range d.Futures() {
			if i, ok := s.index[replica.Key{Topic: f.TopicID, Partition: f.Partition}]; ok {
				s.facts.Replicas[i].Listed = true
			}
		}
	}
	for i, p := range s.replicas {
		r := &s.facts.Replicas[i]
		e, listed := d.entries[p.Key]
		if e.loss().Cause != "" {
			r.Loss = e.loss()
		}
		if len(r.Logs) > 0 {
			continue
		}
		// An older version of the program has listed no logs, but its checkpoints name the flushed ones.
		start, end := d.Flushed(p.topic.Name, p.Partition)
		if listed || !d.listed && !taken[i] && end > 0 {
			r.Listed, r.Start, r.End = true, start, end
		}
	}
}

// openLogs opens the logs of the replicas, and notes what they lack.
func (s *survey) openLogs(dirs []*directory, o Opening) {
	type job struct {
		place
		config *logstore.Config
		log    *disks.Log
	}
	jobs := make([][]job, len(dirs))
	for at, d := range dirs {
		jobs[at] = make([]job, 0, len(s.found[d.Dir]))
	}
	var config *logstore.Config
	for i, p := range s.replicas {
		if i == 0 || p.topic != s.replicas[i-1].topic {
			config = new(o.Config(p.topic))
		}
		for k, l := range s.facts.Replicas[i].Logs {
			jobs[l.Dir] = append(jobs[l.Dir], job{p, config, &s.facts.Replicas[i].Logs[k]})
		}
	}
	var running sync.WaitGroup
	for at, d := range dirs {
		ids := make(map[logstore.FoundLog]*[16]byte) // of the folders without a topic id; the set must see the id that such a folder gets
		for i, f := range s.found[d.Dir] {
			if f.TopicID == [16]byte{} {
				ids[f] = &s.found[d.Dir][i].TopicID
			}
		}
		for part := range slices.Chunk(jobs[at], len(jobs[at])/max(o.Threads, 1)+1) {
			running.Go(func() {
				for _, j := range part {
					f := logstore.FoundLog{Topic: j.topic.Name, Partition: j.Partition, TopicID: j.Topic}
					id := ids[logstore.FoundLog{Topic: f.Topic, Partition: f.Partition}]
					_, err := d.openListed(f, id != nil, *j.config)
					if short, ok := errors.AsType[*logstore.Shortfall](err); ok {
						j.log.Lacks, j.log.Prefix = short.Reason, short.Prefix
					} else if j.log.Unchecked = err != nil; id != nil {
						*id = j.Topic
					}
				}
			})
		}
	}
	running.Wait()
}

// openListed opens a log if it is whole. `anonymous` says that its folder has no topic id, and that f has the id from the directory's list.
func (d *directory) openListed(f logstore.FoundLog, anonymous bool, config logstore.Config) (*logstore.Log, error) {
	if !anonymous {
		return d.OpenFound(f, config)
	}
	if !d.hasFlushed(f) && !d.HadCleanShutdown() {
		return d.Open(f.Topic, f.Partition, f.TopicID, config) // a power failure can take the id before the first flush
	}
	return d.OpenWhole(f.Topic, f.Partition, f.TopicID, config)
}

func (d *directory) hasFlushed(f logstore.FoundLog) bool {
	_, end := d.Flushed(f.Topic, f.Partition)
	return end > 0
}
