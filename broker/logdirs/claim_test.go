package logdirs

import (
	"errors"
	"log/slog"
	"path"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"blumfeld/broker/config"
	"blumfeld/broker/settings"
	"blumfeld/controller"
	"blumfeld/logstore"
	"blumfeld/logstore/vfs"
)

// Each round fails one read. An incomplete result must come with an offline directory, which stops the rebuild.
func TestHistoriesWithFailedRead(t *testing.T) {
	values, _, err := config.Parse(config.Properties{"log.dirs": "/logs"})
	if err != nil {
		t.Fatal(err)
	}
	topic := controller.TopicRef{Name: "t", ID: [16]byte{1}}
	for nth, injected := int32(1), true; injected; nth++ {
		var readsLeft atomic.Int32
		disk := vfs.Inject(vfs.NewMem(time.Now), func(op vfs.Op) error {
			if op.Kind == vfs.OpOpen && path.Base(op.Path) == "partition.metadata" && readsLeft.Add(-1) == 0 {
				return syscall.ENOMEM
			}
			return nil
		})
		dirs := New(Options{Values: values, FS: disk, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
		if err := dirs.Open(logstore.OpenDir); err != nil {
			t.Fatal(err)
		}
		log, err := dirs.All[0].Open(topic.Name, 0, topic.ID, settings.Log(values.Topic(nil)))
		if err != nil {
			t.Fatal(err)
		}
		if err := log.SetHistory(2); err != nil {
			t.Fatal(err)
		}

		readsLeft.Store(nth)
		generation := dirs.Histories()[topic][0]
		injected = readsLeft.Load() <= 0
		if generation != 2 && !errors.Is(dirs.All[0].Offline(), syscall.ENOMEM) {
			t.Errorf("read %d failed unnoticed: the mirror generation is %d, want 2", nth, generation)
		}
		_ = dirs.Close() // an offline directory can return its cause
	}
}
