package inventory

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"blumfeld/broker/disks"
	"blumfeld/broker/replica"
	"blumfeld/controller/metadata"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

const (
	epochFile = "broker.epoch"
	countFile = "broker.dirs"
	stampFile = "broker.stamp"
	logsFile  = "broker.logs"

	maxLogsBytes = 512 << 20 // enough for a million partitions with the longest names
)

// directory is a log directory with the contents of this package's files.
type directory struct {
	*logstore.Dir
	fs     vfs.FS
	unread bool // the directory was offline before the files were read

	epoch     int64
	seen      int64 // the number in counterFile at startup
	count     int
	id        [16]byte
	stamp     int64
	stampedAt int64 // Dir.Checkpoints at the last stamp

	entries    map[replica.Key]entry
	listed     bool  // the directory has a list of its logs
	inManifest bool  // from format 5 on, the list is there instead of logsFile
	size       int64 // of logsFile
	stale      bool  // the list differs from `entries`
}

// entry is a log in the list.
type entry struct {
	topic    string
	lost     *disks.Loss // nil for a whole log, to save memory; never changed in place
	revision int64       // of the metadata that has placed the log here; not stored
}

func newEntry(topic string, loss disks.Loss) entry {
	if loss == (disks.Loss{}) {
		return entry{topic: topic}
	}
	return entry{topic: topic, lost: new(loss)}
}

func (e entry) loss() disks.Loss {
	if e.lost == nil {
		return disks.Loss{}
	}
	return *e.lost
}

func readDirectory(fsys vfs.FS, dir *logstore.Dir) *directory {
	d := &directory{Dir: dir, fs: fsys, id: dir.DirectoryID()}
	read := func(name string, limit int64) (text string, exists bool) {
		if d.offline() {
			return "", false
		}
		p, err := vfs.ReadFile(fsys, d.file(name), limit)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			d.Fail(err)
		}
		return string(p), err == nil
	}
	// A file that cannot be parsed counts as missing.
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		return n
	}
	text, _ := read(epochFile, 1024)
	d.epoch = number(text)
	text, _ = read(counterFile, 1024)
	if seen, err := strconv.ParseInt(text, 10, 62); err == nil {
		d.seen = seen
	}
	text, _ = read(countFile, 1024)
	d.count = int(number(text))
	text, _ = read(stampFile, 1024)
	idText, stamp, _ := strings.Cut(text, " ")
	if id, ok := metadata.ParseID(idText); ok {
		d.id, d.stamp = id, number(stamp)
	}
	text, d.listed = read(logsFile, maxLogsBytes)
	d.size, d.entries = int64(len(text)), make(map[replica.Key]entry, min(strings.Count(text, "\n"), len(text)/32))
	for line := range strings.Lines(text) {
		if key, e, ok := parseEntry(line); ok {
			d.entries[key] = e
		} else {
			d.stale = true // a power failure has interrupted an append
		}
	}
	if d.inManifest = d.Format5(); d.inManifest && !d.offline() {
		d.listed = !d.Rebuilt()
		for f, loss := range d.Listed() {
			e := entry{topic: f.Topic}
			e.lost, _ = parseLoss(loss)
			d.entries[replica.Key{Topic: f.TopicID, Partition: f.Partition}] = e
		}
	}
	d.unread = d.offline()
	return d
}

func (d *directory) offline() bool { return d.Offline() != nil }

func (d *directory) file(name string) string { return path.Join(d.Path(), name) }

func (d *directory) write(name string, contents []byte) error {
	err := vfs.WriteFileAtomic(d.fs, d.Path(), d.file(name), contents)
	if err != nil && !logstore.IsTransient(err) {
		d.Fail(err)
	}
	return err
}

func (d *directory) setStamp(id [16]byte, stamp int64) error {
	at := d.Checkpoints()
	if err := d.write(stampFile, fmt.Appendf(nil, "%s %d\n", metadata.FormatID(id), stamp)); err != nil {
		return err
	}
	d.id, d.stamp, d.stampedAt = id, stamp, at
	return nil
}

// setEntries replaces the entries in memory.
func (d *directory) setEntries(entries map[replica.Key]entry) {
	d.stale = d.stale || !maps.EqualFunc(d.entries, entries, func(a, b entry) bool { return a.loss() == b.loss() })
	d.entries = entries
}

// useFormat lets the directory use a format that the whole cluster has.
func (d *directory) useFormat(level int16) {
	if level >= metadata.Format4 {
		d.RecordSizes()
	}
	if level >= metadata.Format5 && !d.inManifest {
		if d.inManifest, d.stale = true, d.stale || d.listed; !d.stale {
			d.UseFormat5()
		}
	}
}

// toManifest saves entries. Of two logs with one name, the manifest gets the newer, or the one with a loss.
func (d *directory) toManifest(entries map[replica.Key]entry, only bool) error {
	logs, byName := make(map[logstore.FoundLog]string, len(entries)), make(map[logstore.FoundLog]replica.Key, len(entries))
	for key, e := range entries {
		name := logstore.FoundLog{Topic: e.topic, Partition: key.Partition}
		if other, ok := byName[name]; !ok || cmp.Or(cmp.Compare(e.revision, entries[other].revision), cmp.Compare(e.loss().Cause, entries[other].loss().Cause)) > 0 {
			byName[name] = key
		}
	}
	for f, key := range byName {
		f.TopicID = key.Topic
		logs[f] = formatLoss(entries[key].loss())
	}
	err := d.SetListed(logs, only)
	d.listed, d.stale = d.listed || err == nil, err != nil
	return err
}

// saveEntries writes the list anew if it is stale.
func (d *directory) saveEntries() error {
	if !d.stale {
		return nil
	}
	if err := d.SyncNames(); err != nil { // a listed folder must survive a power failure
		return err
	}
	if d.inManifest {
		return d.toManifest(d.entries, true)
	}
	lines := make([][]byte, 0, len(d.entries))
	for key, e := range d.entries {
		lines = append(lines, appendEntry(nil, key, e))
	}
	slices.SortFunc(lines, bytes.Compare)
	contents := bytes.Join(lines, nil)
	if err := d.write(logsFile, contents); err != nil {
		return err
	}
	d.listed, d.size, d.stale = true, int64(len(contents)), false
	return nil
}

// addEntries adds logs to the list. A line of logsFile that a power failure takes is only less evidence, so it is synced only if it ends a loss.
func (d *directory) addEntries(entries map[replica.Key]entry) error {
	var lines []byte
	endsLoss := false
	for _, key := range slices.SortedFunc(maps.Keys(entries), compareKeys) {
		endsLoss = endsLoss || d.entries[key].loss().Cause != ""
		d.entries[key] = entries[key]
		lines = appendEntry(lines, key, entries[key])
	}
	wasStale := d.stale
	if d.stale = true; wasStale || endsLoss {
		return d.saveEntries()
	}
	if err := d.SyncNames(); err != nil {
		return err
	}
	if d.inManifest {
		return d.toManifest(entries, false)
	}
	f, err := d.fs.Create(d.file(logsFile))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(lines, d.size)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	d.listed, d.size, d.stale = true, d.size+int64(len(lines)), false
	return nil
}

func compareKeys(a, b replica.Key) int {
	if c := bytes.Compare(a.Topic[:], b.Topic[:]); c != 0 {
		return c
	}
	return int(a.Partition - b.Partition)
}

func appendEntry(dst []byte, key replica.Key, e entry) []byte {
	return fmt.Appendf(dst, "%s %d %s %s\n", metadata.FormatID(key.Topic), key.Partition, e.topic, cmp.Or(formatLoss(e.loss()), "log"))
}

func formatLoss(loss disks.Loss) string {
	switch {
	case loss.Cause == "":
		return ""
	case loss.Accepted:
		return fmt.Sprintf("accepted %s %q", loss.Cause, loss.Detail)
	}
	return fmt.Sprintf("lost %s %q", loss.Cause, loss.Detail)
}

func parseEntry(line string) (key replica.Key, e entry, ok bool) {
	line, whole := strings.CutSuffix(line, "\n")
	f := strings.SplitN(line, " ", 4)
	if !whole || len(f) < 4 {
		return key, e, false
	}
	key.Topic, ok = metadata.ParseID(f[0])
	partition, err := strconv.ParseUint(f[1], 10, 31)
	if key.Partition, e.topic = int32(partition), f[2]; !ok || err != nil || metadata.ValidateTopicName(e.topic) != "" {
		return key, e, false
	}
	e.lost, ok = parseLoss(f[3])
	return key, e, ok || f[3] == "log"
}

func parseLoss(text string) (*disks.Loss, bool) {
	state, text, _ := strings.Cut(text, " ")
	cause, text, _ := strings.Cut(text, " ")
	detail, err := strconv.Unquote(text)
	if err != nil || cause == "" || state != "lost" && state != "accepted" {
		return nil, false
	}
	return &disks.Loss{Cause: disks.Cause(cause), Detail: detail, Accepted: state == "accepted"}, true
}
