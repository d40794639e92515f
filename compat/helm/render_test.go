//go:build helm

package helm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"
)

const (
	chart     = "../../deploy/helm/blumfeld"
	release   = "kafka"
	namespace = "shop"
)

// object is a Kubernetes object.
type object struct {
	Kind     string `json:"kind"`
	Metadata struct {
		Name        string            `json:"name"`
		Namespace   string            `json:"namespace"`
		Labels      map[string]string `json:"labels"`
		Annotations map[string]string `json:"annotations"`
	} `json:"metadata"`
	Data       map[string]string `json:"data"`
	BinaryData map[string][]byte `json:"binaryData"`
	Spec       map[string]any    `json:"spec"`
	Status     map[string]any    `json:"status,omitempty"`
}

// expect checks that the object, as JSON with sorted keys, contains each of the fragments.
func (o object) expect(t *testing.T, fragments ...string) {
	t.Helper()
	text, err := json.Marshal(o)
	check(t, err)
	for _, want := range fragments {
		if !strings.Contains(string(text), want) {
			t.Errorf("the %s lacks %s:\n%s", o.Kind, want, text)
		}
	}
}

type objects []object

func (all objects) find(t *testing.T, kind, name string) object {
	t.Helper()
	i := slices.IndexFunc(all, func(o object) bool { return o.Kind == kind && o.Metadata.Name == name })
	if i < 0 {
		t.Fatalf("there is no %s %s", kind, name)
	}
	return all[i]
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// helm runs the program with these values, and without the user's configuration. The error includes its output.
func helm(t *testing.T, values string, args ...string) ([]byte, error) {
	args = append(args, "--namespace", namespace, "--kube-version", "1.28.0", "--values", "-")
	cmd := exec.CommandContext(t.Context(), os.Getenv("HELM"), args...)
	var stderr strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = []string{"HOME=" + t.TempDir()}, strings.NewReader(values), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("helm: %w\n%s%s", err, out, &stderr)
	}
	return out, err
}

// upgrade renders the chart in dir with access to a cluster, in which `lookup` finds the existing objects.
func upgrade(t *testing.T, dir, values string, existing objects) ([]byte, error) {
	t.Helper()
	server := httptest.NewServer(apiServer(existing))
	defer server.Close()
	const kubeconfig = "{current-context: c, contexts: [{name: c, context: {cluster: c}}], " +
		"clusters: [{name: c, cluster: {server: %q}}]}"
	config := filepath.Join(t.TempDir(), "config")
	check(t, os.WriteFile(config, fmt.Appendf(nil, kubeconfig, server.URL), 0o600))
	return helm(t, values, "template", release, dir,
		"--kubeconfig", config, "--dry-run=server", "--is-upgrade", "--disable-openapi-validation")
}

// render returns the objects of an upgrade of the chart.
func render(t *testing.T, values string, existing objects) objects {
	t.Helper()
	out, err := upgrade(t, chart, "image: blumfeld\n"+values, existing)
	check(t, err)
	return parse(t, out)
}

func parse(t *testing.T, manifests []byte) (all objects) {
	t.Helper()
	documents := yaml.NewDecoder(bytes.NewReader(manifests))
	documents.SetStrict(true)
	for {
		var document any
		err := documents.Decode(&document)
		if err == io.EOF {
			return all
		}
		check(t, err)
		text, err := json.Marshal(withStringKeys(document))
		check(t, err)
		var o object
		check(t, json.Unmarshal(text, &o))
		all = append(all, o)
	}
}

func withStringKeys(value any) any {
	switch v := value.(type) {
	case map[any]any:
		m := map[string]any{}
		for key, element := range v {
			m[fmt.Sprint(key)] = withStringKeys(element)
		}
		return m
	case []any:
		for i := range v {
			v[i] = withStringKeys(v[i])
		}
	}
	return value
}

// apiServer serves what helm requests from Kubernetes while it renders.
func apiServer(existing objects) http.Handler {
	type m = map[string]any
	pages := m{
		"/version": m{"major": "1", "minor": "28", "gitVersion": "v1.28.0"},
		"/api":     m{"versions": []string{"v1"}},
	}
	var groups []m
	for version, kinds := range map[string][]string{
		"v1":                           {"Secret", "ConfigMap", "Service", "Pod"},
		"apps/v1":                      {"StatefulSet"},
		"policy/v1":                    {"PodDisruptionBudget"},
		"rbac.authorization.k8s.io/v1": {"Role", "RoleBinding"},
		"networking.k8s.io/v1":         {"NetworkPolicy"},
		"monitoring.coreos.com/v1":     {"ServiceMonitor", "PrometheusRule"},
	} {
		path := "/api/" + version
		if group, _, ok := strings.Cut(version, "/"); ok {
			path = "/apis/" + version
			groups = append(groups, m{"name": group, "versions": []m{{"groupVersion": version, "version": "v1"}}})
		}
		var resources []m
		for _, kind := range kinds {
			plural := strings.ToLower(kind) + "s"
			resources = append(resources, m{"name": plural, "kind": kind, "namespaced": true})
			list := path + "/namespaces/" + namespace + "/" + plural
			pages[list] = m{"apiVersion": version, "kind": kind + "List", "items": []m{}}
			for _, o := range existing {
				if o.Kind == kind {
					pages[list+"/"+o.Metadata.Name] = o
				}
			}
		}
		pages[path] = m{"groupVersion": version, "resources": resources}
	}
	pages["/apis"] = m{"groups": groups}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page, ok := pages[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(page)
	})
}
