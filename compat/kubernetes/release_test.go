//go:build helm && linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/integration/wait"
)

const chart = "../../deploy/helm/blumfeld"

// release is the Helm release "kafka", in a namespace that belongs to one test.
type release struct {
	t         *testing.T
	namespace string
	login     []kgo.Opt // for clients, once the release has TLS or users
}

// newRelease creates the namespace, and runs the test in parallel with others.
func newRelease(t *testing.T) *release {
	t.Parallel()
	r := &release{t: t, namespace: strings.ToLower(t.Name() + "-" + rand.Text()[:4])}
	r.kubectl("create", "namespace", r.namespace)
	r.kubectl("label", "namespace", r.namespace, "pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(r.remove)
	return r
}

// remove frees the node for other tests. It keeps the namespace, which would take minutes to delete.
func (r *release) remove() {
	ctx := context.Background() // the test's context has ended
	kubectl := func(line string) string {
		out, err := command(ctx, "", append([]string{"kubectl", "-n", r.namespace}, strings.Fields(line)...)...)
		if err != nil {
			return err.Error()
		}
		return out
	}
	if r.t.Failed() { // not t.Log, because the report shows only a test's last lines
		report := []string{"== " + r.t.Name(), kubectl("get pods"), kubectl("get events --field-selector=type=Warning")}
		for pod := range strings.FieldsSeq(kubectl("get pods -o name")) {
			report = append(report, pod, kubectl("logs --tail=30 "+pod))
		}
		fmt.Fprintln(os.Stderr, strings.Join(report, "\n"))
	}
	kubectl("delete statefulsets,deployments,jobs --all --wait=false")
	kubectl("delete pods --all --now --wait=false")
}

// try runs kubectl or helm in the release's namespace.
func (r *release) try(stdin, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience+time.Minute)
	defer cancel()
	return command(ctx, stdin, append([]string{program, "-n", r.namespace}, args...)...)
}

func (r *release) must(stdin, program string, args ...string) string {
	r.t.Helper()
	out, err := r.try(stdin, program, args...)
	check(r.t, err)
	return out
}

func (r *release) kubectl(args ...string) string {
	r.t.Helper()
	return r.must("", "kubectl", args...)
}

// baseValues run the current image, and let many releases fit on the node.
const baseValues = `{image: "` + currentImage + `", resources: {requests: {cpu: 50m, memory: 64Mi}}}`

// valueFiles returns helm's flags for baseValues, followed by the YAML on standard input.
func (r *release) valueFiles() []string {
	file := filepath.Join(r.t.TempDir(), "values.yaml")
	check(r.t, os.WriteFile(file, []byte(baseValues), 0o600))
	return []string{"--values", file, "--values", "-"}
}

// install installs a chart without waiting for its pods.
func (r *release) install(chart, values string) {
	r.t.Helper()
	r.must(values, "helm", append([]string{"install", "kafka", chart}, r.valueFiles()...)...)
}

// tryUpgrade changes some values, and keeps the others.
func (r *release) tryUpgrade(values string, flags ...string) error {
	args := []string{"upgrade", "kafka", chart, "--reuse-values", "--values", "-", "--timeout", patience.String()}
	_, err := r.try(values, "helm", append(args, flags...)...)
	return err
}

func (r *release) upgrade(values string, flags ...string) {
	r.t.Helper()
	r.t.Logf("helm upgrade with %s", values)
	check(r.t, r.tryUpgrade(values, flags...))
}

// putSecret creates or replaces a Secret.
func (r *release) putSecret(name string, data map[string]string) {
	r.t.Helper()
	manifest, err := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Secret", "metadata": map[string]string{"name": name}, "stringData": data,
	})
	check(r.t, err)
	r.must(string(manifest), "kubectl", "apply", "-f", "-")
}

func (r *release) secret(name, key string) string {
	r.t.Helper()
	value, err := base64.StdEncoding.DecodeString(r.get("secret/"+name, ".data."+key))
	check(r.t, err)
	return string(value)
}

// get returns a field of an object.
func (r *release) get(object, path string) string {
	r.t.Helper()
	return r.kubectl("get", object, "-o", "jsonpath={"+path+"}")
}

// service is the host name of the bootstrap Service.
func (r *release) service() string { return "kafka." + r.namespace + ".svc" }

// eventually is wait.For for checks that start a process, and so should not run many times a second.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	pace := time.Tick(time.Second)
	wait.For(t, func() error {
		err := check()
		if err != nil {
			<-pace
		}
		return err
	})
}
