//go:build system

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/namespace"
	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

const (
	diskBytes = 96 << 20
	ballast   = 16 << 20 // size of a file that the test deletes to free space
)

// The logs and etcd share a small file system, which fills up. The broker refuses
// produce requests with KAFKA_STORAGE_ERROR before the space for etcd is used up. Reads
// and metadata still work. Produce requests work again as soon as there is free space.
//
// The file system is a tmpfs that only the test process can see. It disappears when
// this process ends.
func TestDiskFull(t *testing.T) {
	if !rerun(t, syscall.CLONE_NEWNS) {
		return
	}
	disk := t.TempDir()
	if err := syscall.Mount("none", disk, "tmpfs", 0, fmt.Sprintf("size=%d", diskBytes)); err != nil {
		t.Fatalf("mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })

	file := filepath.Join(disk, "ballast")
	if err := os.WriteFile(file, make([]byte, ballast), 0o600); err != nil {
		t.Fatal(err)
	}
	o := options(t, filepath.Join(disk, "data"), "--override", "log.segment.bytes=4194304")
	b := start(t, o)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Limit)
	defer cancel()

	full := fill(t, ctx, b, "filling")
	free := freeBytes(t, disk)
	t.Logf("the broker accepted %d records and refused the next one; %d KiB of %d KiB were free", len(full), free>>10, diskBytes>>10)
	if free == 0 {
		t.Fatal("the disk has no free space for etcd")
	}
	if len(full) == 0 {
		t.Fatal("the broker refused the first record")
	}

	// Refused requests do not use up the free space.
	for range 200 {
		if err := produce(t, ctx, b, "filling"); !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("produce on a full disk: %v, want KAFKA_STORAGE_ERROR", err)
		}
	}
	same := func(got, want *kgo.Record) bool {
		return got.Offset == want.Offset && bytes.Equal(got.Value, want.Value)
	}
	if got := consume(t, b, "filling", len(full)); !slices.EqualFunc(got, full, same) {
		t.Fatalf("the %d records on the full disk differ from the %d acknowledged records", len(got), len(full))
	}

	// etcd can still write metadata into the reserved space.
	if err := createTopic(ctx, b, "made-on-a-full-disk"); err != nil {
		t.Errorf("create a topic on a full disk: %v", err)
	}

	// The test frees space in two ways. First it deletes a file that does not belong to
	// the broker. When the disk is full again, it deletes a topic.
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	awaitSpace(t, ctx, b, "after-ballast")
	fill(t, ctx, b, "filling-again")
	if err := deleteTopic(ctx, b, "filling"); err != nil {
		t.Fatalf("delete a topic: %v", err)
	}
	awaitSpace(t, ctx, b, "after-deletion")

	// The records survive kill -9.
	if err := b.Kill(); err != nil {
		t.Fatal(err)
	}
	b = start(t, o)
	if got := consume(t, b, "after-ballast", 1); string(got[0].Value[:5]) != "value" {
		t.Errorf("after a restart the first record has the value %q, want a value that begins with \"value\"", got[0].Value[:20])
	}
}

// ramfs reports neither a size nor free space. The broker must not take it for a full disk.
func TestFileSystemWithoutSize(t *testing.T) {
	if !rerun(t, syscall.CLONE_NEWNS) {
		return
	}
	disk := t.TempDir()
	if err := syscall.Mount("none", disk, "ramfs", 0, ""); err != nil {
		t.Fatalf("mount a ramfs: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })
	b := start(t, options(t, disk))
	if err := errors.Join(createTopic(t.Context(), b, "t"), produce(t, t.Context(), b, "t")); err != nil {
		t.Fatal(err)
	}
	resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), client(t, b))
	if err != nil || resp.Dirs[0].TotalBytes != -1 || resp.Dirs[0].UsableBytes != -1 {
		t.Errorf("DescribeLogDirs returns %+v, error %v, want the sizes -1", resp, err)
	}
}

// value returns the value of record n: 16 KiB that do not compress.
func value(n int) []byte {
	v := fmt.Appendf(nil, "value %d ", n)
	for x := uint64(n)*2862933555777941757 + 3037000493; len(v) < 16<<10; x = x*6364136223846793005 + 1442695040888963407 {
		v = append(v, byte(x>>56))
	}
	return v
}

// plainProducer returns a producer without retries. A refused record fails with the
// broker's first error.
func plainProducer(t *testing.T, b *process.Broker, topic string) *kgo.Client {
	t.Helper()
	return client(t, b, kgo.DefaultProduceTopic(topic), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
		kgo.UnknownTopicRetries(10), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

func produce(t *testing.T, ctx context.Context, b *process.Broker, topic string) error {
	t.Helper()
	cl := plainProducer(t, b, topic)
	defer cl.Close()
	return cl.ProduceSync(ctx, &kgo.Record{Value: value(0)}).FirstErr()
}

// fill produces until the broker refuses a record. It returns the acknowledged records.
func fill(t *testing.T, ctx context.Context, b *process.Broker, topic string) []*kgo.Record {
	t.Helper()
	if err := createTopic(ctx, b, topic); err != nil {
		t.Fatal(err)
	}
	cl := plainProducer(t, b, topic)
	defer cl.Close()
	var acked []*kgo.Record
	for {
		r := &kgo.Record{Value: value(len(acked))}
		switch err := cl.ProduceSync(ctx, r).FirstErr(); {
		case errors.Is(err, kerr.KafkaStorageError):
			return acked
		case err != nil:
			t.Fatalf("produce after %d acknowledged records: %v, want KAFKA_STORAGE_ERROR", len(acked), err)
		}
		acked = append(acked, r)
		if len(acked)*len(r.Value) > diskBytes {
			t.Fatalf("the broker acknowledged %d records of %d bytes on a disk of %d bytes", len(acked), len(r.Value), diskBytes)
		}
	}
}

// awaitSpace waits until the broker accepts a record again. The broker deletes the files
// of a topic only some time after its response to DeleteTopics.
func awaitSpace(t *testing.T, ctx context.Context, b *process.Broker, topic string) {
	t.Helper()
	if err := createTopic(ctx, b, topic); err != nil {
		t.Fatal(err)
	}
	wait.For(t, func() error {
		err := produce(t, ctx, b, topic)
		if err != nil && !errors.Is(err, kerr.KafkaStorageError) {
			t.Fatalf("produce to %s: %v", topic, err)
		}
		return err
	})
}

func createTopic(ctx context.Context, b *process.Broker, topic string) error {
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = topic, 1, 1
	// The default keeps the files of a deleted topic for a minute.
	delay := kmsg.NewCreateTopicsRequestTopicConfig()
	delay.Name, delay.Value = "file.delete.delay.ms", kmsg.StringPtr("100")
	rt.Configs = append(rt.Configs, delay)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, rt)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		return err
	}
	defer cl.Close()
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func deleteTopic(ctx context.Context, b *process.Broker, topic string) error {
	rt := kmsg.NewDeleteTopicsRequestTopic()
	rt.Topic = &topic
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics, req.TopicNames = append(req.Topics, rt), []string{topic}
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		return err
	}
	defer cl.Close()
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func freeBytes(t *testing.T, path string) int64 {
	t.Helper()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(path, &fs); err != nil {
		t.Fatal(err)
	}
	return int64(fs.Bavail) * int64(fs.Frsize)
}

// rerun is namespace.Rerun for a test that needs the binary.
func rerun(t *testing.T, flags uintptr, args ...string) (inside bool) {
	t.Helper()
	t.Setenv(binaryVariable, binary(t))
	return namespace.Rerun(t, flags, args...)
}
