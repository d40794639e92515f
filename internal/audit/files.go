package audit

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"blumfeld/logstore/vfs"
)

const (
	// MinBytes is the smallest disk budget of a Log.
	MinBytes = 2 << 20
	// maxFileBytes bounds the memory for reading a file.
	maxFileBytes = 4 << 20
	// minFiles is the number of files in a full stream, so that deleting one loses only a small part.
	minFiles = 8
)

// files are the files of one stream, such as changes-000001.jsonl. Only the highest-numbered one grows. They keep no
// state in memory, so an operator can delete any of them at any time.
type files struct {
	fs      vfs.FS
	dir     string
	name    string
	budget  int64 // bytes for all files
	reserve int64 // bytes to leave free on the file system
}

func (f files) fileBytes() int64 { return min(f.budget/minFiles, maxFileBytes) }

func (f files) path(number int) string {
	return filepath.Join(f.dir, fmt.Sprintf("%s-%06d.jsonl", f.name, number))
}

// list returns the numbers of the files in ascending order.
func (f files) list() (numbers []int, err error) {
	entries, err := f.fs.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		digits := strings.TrimSuffix(strings.TrimPrefix(e.Name, f.name+"-"), ".jsonl")
		n, err := strconv.Atoi(digits)
		if err == nil && filepath.Base(f.path(n)) == e.Name {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// append writes whole lines and makes them durable. After an error, it returns those that it did not write.
func (f files) append(lines []byte) (rest []byte, err error) {
	numbers, err := f.list()
	if err != nil {
		return lines, err
	}
	if len(numbers) == 0 {
		if err := f.makeDir(); err != nil {
			return lines, err
		}
		numbers = []int{1}
	}
	if err := f.checkSpace(); err != nil {
		return lines, err
	}

	for {
		newest := numbers[len(numbers)-1]
		n, err := f.appendTo(f.path(newest), lines)
		lines = lines[n:]
		if err != nil || len(lines) == 0 {
			return lines, err
		}
		numbers, err = f.makeRoom(numbers)
		if err != nil {
			return lines, err
		}
		numbers = append(numbers, newest+1)
	}
}

// makeDir creates a directory that only its owner can read, but keeps the permissions of an existing one. It does not
// create the parent, whose absence may mean that a disk is not mounted.
func (f files) makeDir() error {
	err := f.fs.Mkdir(f.dir)
	if err == nil {
		err = vfs.Protect(f.fs, f.dir)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return f.fs.SyncDir(filepath.Dir(f.dir))
}

func (f files) checkSpace() error {
	space, err := f.fs.Space(f.dir)
	if err == nil && space.Known() && space.Available < f.reserve {
		return fmt.Errorf("%s: only %d bytes are free: %w", f.dir, space.Available, syscall.ENOSPC)
	}
	return nil
}

// appendTo appends as many lines as fit in a file, and returns their size.
func (f files) appendTo(path string, lines []byte) (n int, err error) {
	file, err := f.fs.Create(path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()

	end, err := dropTornLine(file)
	if err != nil {
		return 0, err
	}
	if end == 0 {
		if err := f.fs.SyncDir(f.dir); err != nil {
			return 0, err
		}
	}
	room := min(max(f.fileBytes()-end, 0), int64(len(lines)))
	n = bytes.LastIndexByte(lines[:room], '\n') + 1
	if n == 0 {
		return 0, nil
	}

	_, err = file.WriteAt(lines[:n], end)
	if err == nil {
		err = file.Sync()
	}
	if err != nil { // the next attempt writes these lines again
		return 0, errors.Join(err, file.Truncate(end))
	}
	return n, nil
}

// dropTornLine removes the incomplete last line that a crash can leave, and returns the size of the file.
func dropTornLine(file vfs.File) (int64, error) {
	size, err := file.Size()
	if err != nil {
		return 0, err
	}

	end := size
	buffer := make([]byte, 512)
	for end > 0 {
		start := max(end-int64(len(buffer)), 0)
		chunk := buffer[:end-start]
		if _, err := file.ReadAt(chunk, start); err != nil {
			return 0, err
		}
		last := bytes.LastIndexByte(chunk, '\n')
		end = start + int64(last) + 1
		if last >= 0 {
			break
		}
	}
	if end == size {
		return size, nil
	}
	return end, file.Truncate(end)
}

// makeRoom deletes the oldest files until another full one fits in the budget, and returns the remaining numbers.
func (f files) makeRoom(numbers []int) (kept []int, err error) {
	used := f.fileBytes()
	for _, n := range slices.Backward(numbers) {
		info, err := f.fs.Stat(f.path(n))
		if err != nil {
			return nil, err
		}
		used += info.Size
		if used <= f.budget {
			kept = append(kept, n)
			continue
		}
		if err := f.fs.Remove(f.path(n)); err != nil {
			return nil, err
		}
	}
	slices.Reverse(kept)
	return kept, nil
}
