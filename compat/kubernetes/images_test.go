//go:build helm && linux

package kubernetes

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"testing/fstest"
)

const (
	currentImage  = "blumfeld.test/blumfeld:current"
	releasedImage = "blumfeld.test/blumfeld:released"
	pauseImage    = "blumfeld.test/pause:1"
)

// imageConfig is the part of an OCI image configuration that Kubernetes uses.
type imageConfig struct {
	User, WorkingDir     string
	Env, Entrypoint, Cmd []string
}

func loadImages() error {
	if err := loadSaved(currentImage, *imageDir); err != nil {
		return err
	}
	if err := loadSaved(releasedImage, *releasedDir+"/built"); err != nil {
		return err
	}
	layer, err := archive(os.DirFS(nodePrograms + "/debian/bin"))
	if err != nil {
		return err
	}
	return load(pauseImage, imageConfig{User: "65535", Entrypoint: []string{"/busybox", "sleep", "365d"}}, layer)
}

// loadSaved loads what ./save-image saved.
func loadSaved(name, dir string) error {
	containerfile, err := os.ReadFile(dir + "/Containerfile")
	if err != nil {
		return err
	}
	config, err := parseContainerfile(string(containerfile))
	if err != nil {
		return err
	}
	layer, err := os.ReadFile(dir + "/files.tar")
	if err != nil {
		return err
	}
	return load(name, config, layer)
}

// parseContainerfile understands only what image/Containerfile uses, and rejects the rest.
func parseContainerfile(text string) (config imageConfig, err error) {
	for line := range strings.Lines(text) {
		instruction, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch instruction {
		case "", "#", "FROM", "ADD", "EXPOSE", "HEALTHCHECK":
		case "USER":
			config.User = value
		case "WORKDIR":
			config.WorkingDir = value
		case "ENV":
			config.Env = append(config.Env, strings.Fields(value)...)
		case "ENTRYPOINT":
			err = json.Unmarshal([]byte(value), &config.Entrypoint)
		case "CMD":
			err = json.Unmarshal([]byte(value), &config.Cmd)
		default:
			err = errors.ErrUnsupported
		}
		if err != nil {
			return imageConfig{}, fmt.Errorf("the Containerfile line %q: %w", line, err)
		}
	}
	return config, nil
}

// load imports a single-layer image into containerd, in the format of `docker save`.
func load(name string, config imageConfig, layer []byte) error {
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(layer))
	description, err := json.Marshal(map[string]any{
		"os": "linux", "architecture": runtime.GOARCH, "config": config,
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{digest}},
	})
	if err != nil {
		return err
	}
	manifest := fmt.Appendf(nil, `[{"RepoTags": [%q], "Config": "config", "Layers": ["layer"]}]`, name)
	image, err := archive(fstest.MapFS{
		"manifest.json": {Data: manifest},
		"config":        {Data: description},
		"layer":         {Data: layer},
	})
	if err != nil {
		return err
	}
	_, err = command(context.Background(), string(image), "ctr", "--namespace=k8s.io", "images", "import", "-")
	return err
}

func archive(files fs.FS) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	if err := w.AddFS(files); err != nil {
		return nil, err
	}
	err := w.Close()
	return out.Bytes(), err
}
