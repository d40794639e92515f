package metadata

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"blumfeld/controller/store"
)

// A backup has these parts:
//
//   - the line backupMagic
//   - the version of the format (uint32)
//   - one entry for each key, in ascending order: length of the key (uvarint), key, length of the value (uvarint),
//     value
//   - an empty key (one zero byte) as the end of the entries
//   - the number of keys (uint64)
//   - the CRC-32C of everything before it (uint32)
//
// Numbers of fixed size are big-endian.
const (
	backupMagic   = "Blumfeld metadata\n"
	backupVersion = 1
)

// maxBackupBytes is the largest size of a key or a value in a backup: no transaction can write more.
const maxBackupBytes = store.MaxTxnBytes

// ErrBackup is wrapped by errors about the content of a backup.
var ErrBackup = errors.New("not a complete metadata backup")

// WriteBackup writes all keys and values of the store to w, as they are at one revision. It leaves out the logins of mirrors.
func WriteBackup(ctx context.Context, store store.Store, w io.Writer) error {
	kvs, _, err := store.Range(ctx, "")
	if err != nil {
		return fmt.Errorf("cannot read metadata: %w", err)
	}
	kvs = slices.DeleteFunc(kvs, isMirrorLogin)
	out := bufio.NewWriter(w)
	sum := crc32.New(castagnoli())
	both := io.MultiWriter(out, sum) // bufio remembers the first error, and Flush returns it
	both.Write(binary.BigEndian.AppendUint32([]byte(backupMagic), backupVersion))
	var entry []byte
	for _, kv := range kvs {
		entry = binary.AppendUvarint(entry[:0], uint64(len(kv.Key)))
		entry = append(entry, kv.Key...)
		entry = binary.AppendUvarint(entry, uint64(len(kv.Value)))
		both.Write(append(entry, kv.Value...))
	}
	both.Write(binary.BigEndian.AppendUint64([]byte{0}, uint64(len(kvs))))
	binary.Write(out, binary.BigEndian, sum.Sum32())
	return out.Flush()
}

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

// ReadBackup reads a backup and writes its keys into an empty store. With a nil store it only checks the backup. It
// returns the number of keys in the backup. It skips the registrations and announcements of nodes, because a node writes them when it
// starts. It also skips the voters and the members of a joined cluster, because the new store can have others.
// It keeps the placeholders of awaited brokers, whose logs the backup does not list.
//
// Errors: ErrBackup, wrapped, if the backup is damaged or incomplete. Then the store may contain a part of the keys.
func ReadBackup(ctx context.Context, r io.Reader, s store.Store) (keys int, err error) {
	in := &backupReader{in: bufio.NewReader(r), sum: crc32.New(castagnoli())}
	if head := in.bytes(len(backupMagic)); string(head) != backupMagic {
		return 0, fmt.Errorf("%w: invalid file header", ErrBackup)
	}
	if v := in.bytes(4); in.err == nil && binary.BigEndian.Uint32(v) != backupVersion {
		return 0, fmt.Errorf("%w: this binary cannot read backup version %d", ErrBackup, binary.BigEndian.Uint32(v))
	}
	var ops []store.Op
	gathered := 0 // bytes of ops
	flush := func() error {
		defer func() { ops, gathered = nil, 0 }()
		if s == nil {
			return nil
		}
		for chunk := range store.ChunkOps(ops) {
			if _, _, err := s.Txn(ctx, nil, chunk); err != nil {
				return fmt.Errorf("cannot write metadata: %w", err)
			}
		}
		return nil
	}
	for {
		key := in.entry()
		if in.err != nil || len(key) == 0 {
			break
		}
		value := in.entry()
		keys++
		if isRestored(string(key), value) {
			op := store.Put(string(key), value)
			ops, gathered = append(ops, op), gathered+store.TxnBytes(nil, []store.Op{op})
		}
		if len(ops) == store.MaxTxnOps || gathered >= store.MaxTxnBytes {
			if err := flush(); err != nil {
				return keys, err
			}
		}
	}
	count := in.bytes(8)
	sum := in.sum.Sum32()
	stored := in.bytes(4)
	switch {
	case in.err != nil:
		return keys, fmt.Errorf("%w: %w", ErrBackup, in.err)
	case binary.BigEndian.Uint64(count) != uint64(keys) || binary.BigEndian.Uint32(stored) != sum:
		return keys, fmt.Errorf("%w: checksum mismatch", ErrBackup)
	}
	return keys, flush()
}

func isRestored(key string, value []byte) bool {
	if _, isRegistration := parseBrokerKey(key); isRegistration {
		b, err := decodeBroker(value, 0)
		return err == nil && b.Awaited()
	}
	return key != VotersKey && !admitsNodes(key) && !strings.HasPrefix(key, nodesPrefix)
}

// ErrInUse is returned by BeginRebuild for a store with complete metadata.
var ErrInUse = errors.New("the metadata store already contains complete metadata")

// BeginRebuild prepares a store for new metadata: it deletes the remains of an interrupted rebuild. If the store has
// complete metadata, it returns ErrInUse. IsEmpty reports true until EndRebuild is called, also if the rebuild has
// already written keys.
func BeginRebuild(ctx context.Context, s store.Store) error {
	empty, err := IsEmpty(ctx, s)
	if err != nil {
		return err
	}
	if !empty {
		return ErrInUse
	}
	kvs, _, err := s.Range(ctx, "")
	if err != nil {
		return fmt.Errorf("cannot read metadata: %w", err)
	}
	ops := []store.Op{store.Put(rebuildKey, nil)} // this Op must come before the first deletion, and ChunkOps keeps the order
	for _, kv := range kvs {
		if kv.Key != rebuildKey {
			ops = append(ops, store.Delete(kv.Key))
		}
	}
	for chunk := range store.ChunkOps(ops) {
		if _, _, err := s.Txn(ctx, nil, chunk); err != nil {
			return fmt.Errorf("cannot write metadata: %w", err)
		}
	}
	return nil
}

// EndRebuild marks the metadata as complete.
func EndRebuild(ctx context.Context, s store.Store) error {
	_, _, err := s.Txn(ctx, nil, []store.Op{store.Delete(rebuildKey)})
	return err
}

// IsEmpty reports whether the store has no metadata, or only the part that an unfinished rebuild has written.
func IsEmpty(ctx context.Context, s store.Store) (bool, error) {
	kvs, _, err := s.Range(ctx, clusterIDKey) // the whole prefix can have millions of keys
	if err == nil && len(kvs) == 0 {
		kvs, _, err = s.Range(ctx, Prefix)
	}
	if err != nil || len(kvs) == 0 {
		return true, err
	}
	kvs, _, err = s.Range(ctx, rebuildKey)
	return len(kvs) > 0, err
}

// backupReader reads a backup and computes its checksum. It keeps its first error.
type backupReader struct {
	in  *bufio.Reader
	sum hash.Hash32
	err error
}

func (r *backupReader) ReadByte() (byte, error) {
	b := r.bytes(1)
	if r.err != nil {
		return 0, r.err
	}
	return b[0], nil
}

// entry reads the length of a key or value, and then its bytes.
func (r *backupReader) entry() []byte {
	n, err := binary.ReadUvarint(r)
	if err == nil && n > maxBackupBytes {
		err = fmt.Errorf("a key or value is too large (%d bytes)", n)
	}
	if r.err == nil {
		r.err = err
	}
	return r.bytes(int(min(n, maxBackupBytes)))
}

// bytes reads n bytes. After an error it returns n bytes, too, but their content is undefined.
func (r *backupReader) bytes(n int) []byte {
	p := make([]byte, n)
	if r.err != nil {
		return p
	}
	if _, r.err = io.ReadFull(r.in, p); errors.Is(r.err, io.EOF) {
		r.err = io.ErrUnexpectedEOF
	}
	r.sum.Write(p)
	return p
}
