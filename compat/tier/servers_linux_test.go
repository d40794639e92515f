//go:build system

package tier

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"blumfeld/integration/namespace"
	"blumfeld/integration/wait"
	"blumfeld/internal/bucket/buckettest"
	"blumfeld/internal/bucket/s3"
)

// Each server has a network of its own with only loopback. So all ports are free, and nothing can call home.
const (
	endpoint   = "http://127.0.0.1:9000"
	bucketName = "archive"
	region     = "eu-test-1" // the clients begin with another one
)

func TestMinIO(t *testing.T) {
	testServer(t, func(dir string) []string {
		buckettest.Setenv(t, "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_SITE_REGION="+region,
			"MINIO_ROOT_USER="+buckettest.AccessKeyID, "MINIO_ROOT_PASSWORD="+buckettest.SecretAccessKey)
		return []string{"minio", "server", "--address", "127.0.0.1:9000", dir + "/data"}
	})
}

func TestSeaweedFS(t *testing.T) {
	testServer(t, func(dir string) []string {
		succeed(t, os.WriteFile(dir+"/s3.json", fmt.Appendf(nil,
			`{"identities": [{"name": "test", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
			buckettest.AccessKeyID, buckettest.SecretAccessKey), 0o600))
		return []string{
			"weed", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=50",
			"-s3", "-s3.port=9000", "-s3.port.iceberg=0", "-s3.config=s3.json",
		}
	})
}

func testServer(t *testing.T, command func(dir string) []string) {
	if !namespace.Rerun(t, syscall.CLONE_NEWNET|syscall.CLONE_NEWNS) {
		return
	}
	_, err := namespace.NewNetwork(0)
	succeed(t, err)
	ownTmp(t)
	s := &storeServer{dir: t.TempDir()}
	buckettest.Setenv(t, append(buckettest.Environment(endpoint), "HOME="+s.dir)...)
	s.command = command(s.dir)
	defer func() {
		if s.kill(); t.Failed() {
			text := s.log.String()
			t.Logf("the end of the server's log:\n%s", text[max(0, len(text)-1500):])
		}
	}()
	s.start(t)
	t.Run("contract", func(t *testing.T) {
		buckettest.Contract(t, s3.Open(s3.Options{Bucket: bucketName, Prefix: "contract/"}), 1010)
	})
	t.Run("mistakes", testMistakes)
	testLife(t, s)
}

// ownTmp hides /tmp, where SeaweedFS has sockets with fixed names. Only the broker's program comes along.
func ownTmp(t *testing.T) {
	program, err := os.ReadFile(os.Getenv("BLUMFELD"))
	succeed(t, err)
	succeed(t, syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	succeed(t, syscall.Mount("tmpfs", "/tmp", "tmpfs", 0, ""))
	succeed(t, os.WriteFile("/tmp/blumfeld", program, 0o700))
	buckettest.Setenv(t, "TMPDIR=/tmp", "GOTMPDIR=/tmp", "BLUMFELD=/tmp/blumfeld")
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type storeServer struct {
	dir     string
	command []string
	process *exec.Cmd
	log     strings.Builder
}

// start returns when the bucket takes objects.
func (s *storeServer) start(t *testing.T) {
	cmd := exec.Command(filepath.Join(os.Getenv("STORES"), s.command[0]), s.command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, &s.log, &s.log
	succeed(t, cmd.Start())
	s.process = cmd
	store := s3.Open(s3.Options{Bucket: bucketName})
	wait.For(t, func() error {
		create, err := http.NewRequestWithContext(t.Context(), http.MethodPut, endpoint+"/"+bucketName, nil)
		succeed(t, err)
		create.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		keys := aws.Credentials{AccessKeyID: buckettest.AccessKeyID, SecretAccessKey: buckettest.SecretAccessKey}
		succeed(t, v4.NewSigner().SignHTTP(t.Context(), keys, create, "UNSIGNED-PAYLOAD", "s3", region, time.Now()))
		answer, err := http.DefaultClient.Do(create)
		if err != nil {
			return err
		}
		answer.Body.Close()
		return store.Put(t.Context(), "ready", strings.NewReader("yes"), 3)
	})
}

func (s *storeServer) kill() {
	if s.process != nil {
		s.process.Process.Kill()
		s.process.Wait()
		s.process = nil
	}
}
