// Package pod adapts a broker to the StatefulSet of the Helm chart. It owns what happens between SIGTERM and the
// broker's shutdown, the advice in startup errors, and the generation of the chart's Secret. It does not depend on the
// broker's internals: it observes the cluster as a client, and Kubernetes through its API server.
package pod

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"blumfeld/cli/call"
	"blumfeld/logstore/vfs"
)

// Variable is the environment variable in which the chart passes Settings as JSON. Unlike a flag, it is ignored by
// images that predate it.
const Variable = "BLUMFELD_POD"

// lingerTime keeps the pod's IP address alive after its broker has stopped, if other brokers remain. A client that
// still expects the broker there is refused, and switches to another one. Once the pod is gone, packets to its address
// are dropped, and the client would wait for its dial timeout instead.
const lingerTime = 5 * time.Second

// Settings describe a pod of the chart.
type Settings struct {
	Namespace   string `json:"namespace"`
	StatefulSet string `json:"statefulSet"`
	Ordinal     int32  `json:"ordinal,string"` // also the broker ID
	Domain      string `json:"domain"`         // follows the pod's name in its host name
	DataDir     string `json:"dataDir"`
	// Credentials is the directory with the service account token. It is empty if the pod has no API access.
	Credentials     string `json:"credentials"`
	StopWaitSeconds int    `json:"stopWaitSeconds"`
	ShutdownSeconds int    `json:"shutdownSeconds"`
}

func (s Settings) podName(ordinal int32) string { return fmt.Sprintf("%s-%d", s.StatefulSet, ordinal) }

func (s Settings) host(ordinal int32) string { return s.podName(ordinal) + "." + s.Domain }

func (s Settings) stopWait() time.Duration { return time.Duration(s.StopWaitSeconds) * time.Second }

// Run runs broker in the pod that Variable describes. When ctx ends, the broker keeps serving until the cluster can do
// without it; see departure.
func Run(ctx context.Context, c *call.Call, logger *slog.Logger, broker func(context.Context) error) error {
	var s Settings
	if err := json.Unmarshal([]byte(c.Getenv(Variable)), &s); err != nil {
		return fmt.Errorf("%s: %w", Variable, err)
	}
	d := &departure{
		ordinal:  s.Ordinal,
		stopWait: s.stopWait(),
		cluster:  liveCluster{Settings: s, call: c},
		logger:   logger,
	}
	return s.explain(s.supervise(ctx, d, broker))
}

func (s Settings) supervise(ctx context.Context, d *departure, broker func(context.Context) error) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	var err error
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		defer stop()
		err = broker(running)
	}()
	select {
	case <-exited:
		return err
	case <-ctx.Done():
	}

	signaled := time.Now()
	d.wait(running)
	exitedUnasked := running.Err() != nil
	stop()

	// The pod's grace period allows for a drain, so it is too long to limit a shutdown that hangs.
	limit := time.Duration(s.ShutdownSeconds)*time.Second + max(s.stopWait()-time.Since(signaled), 0)
	select {
	case <-exited:
	case <-time.After(limit):
		return fmt.Errorf("the broker did not shut down within %v", limit.Round(time.Second))
	}
	if isLast := d.size == 0 || (d.size == 1 && d.ordinal == 0); !isLast {
		defer time.Sleep(lingerTime)
	}
	if err != nil || !exitedUnasked || !d.wasSurplus() {
		return err
	}
	return s.retireDataDir(vfs.OS{}, d.logger) // a broker exits cleanly by itself only after its removal
}

// retireDataDir lets the next pod on this volume join as a new broker. The directory has no replicas left, but it may
// have stray directories, so it is only renamed.
func (s Settings) retireDataDir(disk vfs.FS, logger *slog.Logger) error {
	retired := s.DataDir + ".drained-" + time.Now().UTC().Format("20060102T150405Z")
	if err := disk.Rename(s.DataDir, retired); err != nil {
		return err
	}
	if err := disk.SyncDir(filepath.Dir(retired)); err != nil {
		return err
	}
	logger.Info("the broker is drained; its volume can be deleted or reused", "old_data", retired)
	return nil
}
