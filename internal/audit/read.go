package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"blumfeld/logstore/vfs"
)

// Read returns the newest events that match q. It scans all files, because the clock may have been set back between any
// two lines, but decodes only the lines whose time qualifies.
func (l *Log) Read(ctx context.Context, q Query) (Response, error) {
	if l == nil {
		return Response{Incomplete: "the audit log is disabled"}, nil
	}
	select {
	case l.reading <- struct{}{}:
		defer func() { <-l.reading }()
	case <-ctx.Done():
		return Response{}, ctx.Err()
	}
	l.awaitFlush()

	streams := l.streams()
	if q.ChangesOnly {
		streams = []*stream{&l.changes}
	}
	s := search{query: q}
	for _, stream := range streams {
		if err := s.scanFiles(ctx, stream.files); err != nil {
			return Response{}, err
		}
	}
	s.trim()

	if err := l.Failure(); err != nil {
		s.Incomplete = fmt.Sprintf("recent events have not been written: %v", err)
	}
	return s.Response, nil
}

// search collects the newest matching events in bounded memory.
type search struct {
	query Query // Since rises as the page fills
	Response
}

func (s *search) scanFiles(ctx context.Context, f files) error {
	numbers, err := f.list()
	if err != nil {
		return err
	}
	for _, n := range slices.Backward(numbers) {
		if err := ctx.Err(); err != nil {
			return err
		}
		text, err := vfs.ReadFile(f.fs, f.path(n), maxFileBytes)
		if err == nil {
			err = s.scan(text)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the writer may have deleted the file
			s.Incomplete = fmt.Sprintf("%s: %v", f.path(n), err)
		}
	}
	return nil
}

// scan adds the matching lines of a file, and returns an error if it had to skip any.
func (s *search) scan(text []byte) (err error) {
	lines := bytes.Split(text, []byte("\n"))
	lines = lines[:len(lines)-1] // the last is empty, or is still being written
	for i, line := range slices.Backward(lines) {
		if t, ok := timeOf(line); ok && !s.query.covers(t) {
			continue
		}
		var e Event
		if json.Unmarshal(line, &e) != nil || e.Time.IsZero() {
			err = fmt.Errorf("line %d is corrupt", i+1)
			continue
		}
		if s.query.covers(e.Time) && s.query.matches(e) {
			s.Events = append(s.Events, e)
		}
		if len(s.Events) > 2*s.query.PageSize() {
			s.trim()
		}
	}
	return err
}

// trim drops the events that do not fit in the page.
func (s *search) trim() {
	page, more := Newest(s.Events, s.query.PageSize())
	s.Events = page
	if more {
		s.More = true
		s.query.Since = page[len(page)-1].Time
	}
}

// timeOf returns the time of a line without decoding the rest.
func timeOf(line []byte) (t time.Time, ok bool) {
	rest, ok := bytes.CutPrefix(line, []byte(`{"time":"`))
	text, _, _ := bytes.Cut(rest, []byte(`"`))
	err := t.UnmarshalText(text)
	return t, ok && err == nil
}
