package operator

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file reads the bucket without the broker's code, so that a mistake there cannot hide itself.

const bucketFolder = "bucket"

func (w *world) inBucket(pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(w.Dir, bucketFolder, pattern))
	return paths
}

// remoteLog is the folder of a partition in the bucket.
type remoteLog string

func (w *world) remoteLogs() (all []remoteLog) {
	for _, folder := range w.inBucket("*/topics/*/*") {
		all = append(all, remoteLog(folder))
	}
	return all
}

func (l remoteLog) topicID() string {
	id, _, _ := strings.Cut(filepath.Base(filepath.Dir(string(l))), ".") // a mirror adds the history
	return id
}

func (l remoteLog) objects(pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(string(l), pattern))
	return paths
}

type remoteEntry struct {
	Stamp   string
	Aborted bool
	Chunks  []struct{} // a page has none
}

func readObject(path string, v any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	_, body, _ := bytes.Cut(data, []byte("\n"))
	return json.Unmarshal(body, v)
}

// named returns the objects that all manifests name. The bucket does not show which of several is committed.
func (l remoteLog) named() (common []string, _ error) {
	for i, path := range l.objects("manifests/*") {
		var m struct{ Entries []remoteEntry }
		err := readObject(path, &m)
		paths := []string{path}
		for i := 0; i < len(m.Entries) && err == nil; i++ {
			switch e, stem := m.Entries[i], filepath.Join(string(l), m.Entries[i].Stamp); {
			case len(e.Chunks) == 0:
				var page []remoteEntry
				err = readObject(stem+".page", &page)
				paths, m.Entries = append(paths, stem+".page"), append(m.Entries, page...)
			case e.Aborted:
				paths = append(paths, stem+".log", stem+".aborted")
			default:
				paths = append(paths, stem+".log")
			}
		}
		if err != nil {
			return nil, err
		}
		common = filter(paths, func(path string) bool { return i == 0 || slices.Contains(common, path) })
	}
	return common, nil
}

// orphans also returns the objects of an upload that is under way.
func (l remoteLog) orphans() []string {
	named, _ := l.named()
	return except(append(l.objects("*.*"), l.objects("manifests/*")...), named...)
}

// withUploads adds the records of the bucket to those of some disks, and tells the ledger that they must survive.
func (w *world) withUploads(found holdings) holdings {
	for _, l := range w.remoteLogs() {
		named, err := l.named()
		for tries := 0; errors.Is(err, fs.ErrNotExist) && tries < 5; tries++ { // a leader has just replaced the manifest
			named, err = l.named()
		}
		for _, path := range named {
			data, _ := os.ReadFile(path) // its topic may just have been deleted
			for _, number := range numbersIn(data) {
				found[number] = append(found[number], strings.TrimPrefix(string(l), w.Dir+"/"))
				w.load.upload(number)
			}
		}
	}
	return found
}

// listBucket describes the objects, for the search after a failure.
func (w *world) listBucket() string {
	var text strings.Builder
	_ = filepath.Walk(filepath.Join(w.Dir, bucketFolder), func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			data, _ := os.ReadFile(path)
			fmt.Fprintln(&text, info.ModTime().Format("15:04:05.000"), strings.TrimPrefix(path, w.Dir), info.Size(), numbersIn(data))
			if filepath.Base(filepath.Dir(path)) == "manifests" {
				text.Write(data)
			}
		}
		return nil
	})
	return text.String()
}
