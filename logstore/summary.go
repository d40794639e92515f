package logstore

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"hash/fnv"
	"io/fs"
	"math"

	"blumfeld/logstore/compact"
	"blumfeld/logstore/epoch"
	"blumfeld/logstore/vfs"
)

// summary is what a sleeping log knows about itself; see sleep.go. It describes a log that was flushed and closed, and has no open transaction.
type summary struct {
	tp          topicPartition
	topicID     [16]byte
	files       uint64 // see fingerprint
	start, end  int64
	oldestTime  int64 // largestTime of the first segment
	bare        bool  // the last segment has no index files
	segments    []compact.Segment
	epochStarts []epoch.Entry
}

// storedSummary is an encoded summary. It needs a third of the memory.
type storedSummary struct {
	encoded []byte
	size    int64 // of all segments
}

func (s *summary) store() *storedSummary {
	p := append(binary.AppendUvarint(nil, uint64(len(s.tp.topic))), s.tp.topic...)
	p = binary.BigEndian.AppendUint64(append(p, s.topicID[:]...), s.files)
	add := func(numbers ...int64) {
		for _, n := range numbers {
			p = binary.AppendVarint(p, n)
		}
	}
	bare := int64(0)
	if s.bare {
		bare = 1
	}
	add(int64(s.tp.partition), s.start, s.end, s.oldestTime, bare, int64(len(s.segments)), int64(len(s.epochStarts)))
	for _, seg := range s.segments {
		add(seg.Base, seg.Bytes)
	}
	for _, e := range s.epochStarts {
		add(int64(e.Epoch), e.Start)
	}
	return &storedSummary{p, s.size()}
}

func (s *summary) size() (sum int64) {
	for _, seg := range s.segments {
		sum += seg.Bytes
	}
	return sum
}

// decode cannot fail: the bytes come from `store`, or have passed parseSummary.
func (s *storedSummary) decode() summary {
	decoded, _ := parseSummary(s.encoded)
	return decoded
}

func parseSummary(p []byte) (s summary, ok bool) {
	topic, p, ok := cutCounted(p)
	if !ok || len(p) < len(s.topicID)+8 {
		return s, false
	}
	s.tp.topic, s.topicID, s.files, p = string(topic), [16]byte(p), binary.BigEndian.Uint64(p[16:]), p[24:]
	next := func() int64 {
		v, n := binary.Varint(p)
		ok, p = ok && n > 0, p[max(n, 0):]
		return v
	}
	s.tp.partition, s.start, s.end, s.oldestTime, s.bare = int32(next()), next(), next(), next(), next() == 1
	segments, epochs := next(), next()
	if segments < 1 || epochs < 0 || max(segments, epochs) > int64(len(p)) {
		return s, false
	}
	for range segments {
		s.segments = append(s.segments, compact.Segment{Base: next(), Bytes: next()})
	}
	for range epochs {
		s.epochStarts = append(s.epochStarts, epoch.Entry{Epoch: int32(next()), Start: next()})
	}
	return s, ok && len(p) == 0 && validTopic(s.tp.topic)
}

// cutCounted splits off bytes that begin with their length.
func cutCounted(p []byte) (field, rest []byte, ok bool) {
	size, n := binary.Uvarint(p)
	if n <= 0 || size > uint64(len(p)-n) {
		return nil, nil, false
	}
	return p[n:][:size], p[n:][size:], true
}

// summaryFile has a version byte, the summaries, each after its length, and the CRC-32 of all this.
const (
	summaryFile     = "log-summary-checkpoint"
	summaryVersion  = 0
	maxSummaryBytes = 512 << 20
)

func formatSummaries(all [][]byte) []byte {
	p := []byte{summaryVersion}
	for _, s := range all {
		p = append(binary.AppendUvarint(p, uint64(len(s))), s...)
	}
	return binary.BigEndian.AppendUint32(p, crc32.ChecksumIEEE(p))
}

func splitSummaries(p []byte) (all [][]byte, ok bool) {
	end := len(p) - 4
	if end < 1 || p[0] != summaryVersion || binary.BigEndian.Uint32(p[end:]) != crc32.ChecksumIEEE(p[:end]) {
		return nil, false
	}
	for p = p[1:end]; len(p) > 0; {
		var s []byte
		if s, p, ok = cutCounted(p); !ok {
			return nil, false
		}
		all = append(all, s)
	}
	return all, true
}

// fileVersion changes when a file is written or replaced. `changed` is 0 if it is not known.
type fileVersion struct {
	changed, size int64
	inode         uint64
}

func versionOf(info vfs.Info) fileVersion { return fileVersion{info.Changed, info.Size, info.Inode} }

// fingerprint hashes what stat says about the folder of a log, its topic id, its segments, and the indexes that an append writes. The system
// changes one of these numbers when a file is written, truncated, replaced, added or removed, and a copy cannot keep them. It returns false
// if a file is missing, or if a segment has another size than in the summary.
func (s *summary) fingerprint(fsys vfs.FS, folder string) (sum uint64, idFile fileVersion, ok bool) {
	p := make([]byte, 0, 256)
	add := func(name string) (vfs.Info, error) {
		info, err := fsys.Stat(name)
		if err == nil {
			for _, n := range [...]int64{info.Size, info.ModTime.UnixNano(), info.Changed, int64(info.Inode)} {
				p = binary.BigEndian.AppendUint64(p, uint64(n))
			}
		}
		return info, err
	}
	idName := folder + "/" + partitionMetadataFile
	names := []string{folder, idName}
	if last := s.segments[len(s.segments)-1].Base; !s.bare {
		names = append(names, fileName(folder, last, indexSuffix), fileName(folder, last, timeIndexSuffix))
		if _, err := add(fileName(folder, last, txnIndexSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, idFile, false
		}
	}
	for _, name := range names {
		info, err := add(name)
		if err != nil {
			return 0, idFile, false
		}
		if name == idName {
			idFile = versionOf(info)
		}
	}
	for _, seg := range s.segments {
		if info, err := add(fileName(folder, seg.Base, logSuffix)); err != nil || info.Size != seg.Bytes {
			return 0, idFile, false
		}
	}
	h := fnv.New64a()
	h.Write(p)
	return h.Sum64(), idFile, true
}

// summarize describes a log that is being closed, without the fingerprint. It returns nil if the next start has to load the log.
func (l *Log) summarize() *summary {
	segments, end := *l.segments.Load(), l.logEnd.Load()
	last := segments[len(segments)-1]
	_, next := last.extent()
	if !l.dir.recordSizes.Load() || l.topicID == [16]byte{} || l.path != l.dir.file(l.tp.name()) || next != end ||
		min(l.firstUndecided.Load(), l.firstUnreplicated.Load(), l.unproven.Load()) != math.MaxInt64 ||
		l.uncleanable.Load() || l.deletions.Load() > 0 ||
		l.lastSnapshot != end && !last.isBare() { // the first use would have to read the whole segment, while requests wait
		return nil
	}
	oldest, err := segments[0].largestTime()
	if err != nil {
		return nil
	}
	s := &summary{tp: l.tp, topicID: l.topicID, start: l.logStart.Load(), end: end, oldestTime: oldest, bare: last.isBare()}
	for _, seg := range segments {
		size, _ := seg.extent()
		s.segments = append(s.segments, compact.Segment{Base: seg.base, Bytes: size})
	}
	for _, e := range l.epochs.Entries() {
		if e.Start < end { // as in `load`
			s.epochStarts = append(s.epochStarts, e)
		}
	}
	return s
}
