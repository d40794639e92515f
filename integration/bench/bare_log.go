package main

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// bareLimit is the largest size of a partition.
	bareLimit = 1 << 30
	// bareStep is how far ahead the blocks of a file are allocated, as in a broker's log.
	bareStep = 16 << 20
)

// bare is the state of a bare loop. It has one topic at a time, and ignores its name.
type bare struct {
	dir   string
	addr  *net.TCPAddr
	topic atomic.Pointer[[]*barePartition]
}

// barePartition is a file without a name: the system deletes it when the process ends.
type barePartition struct {
	mu        sync.Mutex
	file      *os.File // nil after the deletion
	mapped    []byte
	allocated int64
	starts    []bareStart // of each batch, and of the next one
}

type bareStart struct{ offset, position int64 }

func (b *bare) partitions() []*barePartition {
	if list := b.topic.Load(); list != nil {
		return *list
	}
	return nil
}

func (b *bare) createTopic(partitions int) error {
	var list []*barePartition
	for range partitions {
		f, err := os.CreateTemp(b.dir, "bare-")
		if err != nil {
			return err
		}
		mapped, err := mapFile(f, bareLimit)
		if err = errors.Join(err, os.Remove(f.Name())); err != nil {
			return errors.Join(err, f.Close())
		}
		list = append(list, &barePartition{file: f, mapped: mapped, starts: []bareStart{{}}})
	}
	err := b.deleteTopic()
	b.topic.Store(&list)
	return err
}

// deleteTopic leaves empty partitions, because the last fetch of a closed client can arrive late.
func (b *bare) deleteTopic() (err error) {
	for _, p := range b.partitions() {
		p.mu.Lock()
		if p.file != nil {
			err = errors.Join(err, unmapFile(p.mapped), p.file.Close())
			p.file, p.mapped, p.starts = nil, nil, p.starts[:1]
		}
		p.mu.Unlock()
	}
	return err
}

// append returns the offset that it has given to the batch.
func (p *barePartition) append(batch []byte) (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, records := wholeBatches(batch)
	at := p.starts[len(p.starts)-1]
	next := bareStart{at.offset + records, at.position + int64(len(batch))}
	if p.file == nil || next.position > bareLimit {
		return 0, errors.New("the partition is deleted or full")
	}
	for ; next.position > p.allocated; p.allocated += bareStep {
		if err := allocate(p.file, p.allocated, bareStep); err != nil {
			return 0, err
		}
	}
	binary.BigEndian.PutUint64(batch, uint64(at.offset))
	_, err := p.file.WriteAt(batch, at.position)
	p.starts = append(p.starts, next)
	return at.offset, err
}

// read returns the whole batches that fit into a limit, and the end of the partition. The offset must be the start of a batch.
func (p *barePartition) read(offset int64, limit int) (records []byte, end int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	end = p.starts[len(p.starts)-1].offset
	first, found := slices.BinarySearchFunc(p.starts, offset, func(s bareStart, offset int64) int { return cmp.Compare(s.offset, offset) })
	if !found {
		return nil, end
	}
	from := p.starts[first].position
	beyond, _ := slices.BinarySearchFunc(p.starts, from+int64(limit)+1, func(s bareStart, position int64) int { return cmp.Compare(s.position, position) })
	return p.mapped[from:p.starts[beyond-1].position], end
}
