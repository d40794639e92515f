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
	chart   = "../../deploy/helm/blumfeld"
	release = "kafka"
	space   = "shop" // the namespace of Kubernetes
)

// object has the fields of all kinds of objects that the tests read.
type object struct {
	Kind     string
	Metadata meta
	Status   struct{ ReadyReplicas int }
	Data     map[string]string
	Spec     struct {
		// Of a Service.
		ClusterIP                string
		PublishNotReadyAddresses bool
		Selector                 map[string]any
		Ports                    []struct {
			Port, NodePort int
			TargetPort     string
		}
		// Of a StatefulSet.
		Replicas                         int
		ServiceName, PodManagementPolicy string
		Template                         json.RawMessage
		VolumeClaimTemplates             []struct{ Metadata meta }
	}
}

type meta struct {
	Name                string
	Labels, Annotations map[string]string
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

// helm runs the program with these values, and without the user's configuration. The error has its complaints.
func helm(t *testing.T, values string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(t.Context(), os.Getenv("HELM"), append(args, chart, "--namespace", space, "--values", "-")...)
	var complaints strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = []string{"HOME=" + t.TempDir()}, strings.NewReader(values), &complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("helm: %w\n%s%s", err, out, &complaints)
	}
	return out, err
}

// manifests returns the manifests of an upgrade. The function `lookup` of the chart finds the Secrets and the StatefulSet in `existing`.
func manifests(t *testing.T, values string, existing objects) ([]byte, error) {
	t.Helper()
	server := httptest.NewServer(apiServer(existing))
	defer server.Close()
	config := filepath.Join(t.TempDir(), "config")
	check(t, os.WriteFile(config, fmt.Appendf(nil,
		"{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q}}]}", server.URL), 0o600))
	return helm(t, "image: blumfeld\n"+values, "template", release, "--kubeconfig", config, "--dry-run=server", "--is-upgrade",
		"--disable-openapi-validation", "--kube-version", "1.28.0")
}

// render returns the objects in the manifests.
func render(t *testing.T, values string, existing objects) (all objects) {
	t.Helper()
	out, err := manifests(t, values, existing)
	check(t, err)
	documents := yaml.NewDecoder(bytes.NewReader(out))
	documents.SetStrict(true)
	for {
		var document any
		err := documents.Decode(&document)
		if err == io.EOF {
			return all
		}
		check(t, err)
		text, err := json.Marshal(withTextKeys(document))
		check(t, err)
		var o object
		check(t, json.Unmarshal(text, &o))
		all = append(all, o)
	}
}

func withTextKeys(value any) any {
	switch v := value.(type) {
	case map[any]any:
		m := map[string]any{}
		for key, element := range v {
			m[fmt.Sprint(key)] = withTextKeys(element)
		}
		return m
	case []any:
		for i := range v {
			v[i] = withTextKeys(v[i])
		}
	}
	return value
}

// apiServer answers what helm asks Kubernetes while it renders.
func apiServer(existing objects) http.Handler {
	type m = map[string]any
	pages := m{"/version": m{"major": "1", "minor": "28", "gitVersion": "v1.28.0"}, "/api": m{"versions": []string{"v1"}}}
	var groups []m
	for version, kinds := range map[string][]string{"v1": {"Secret", "ConfigMap", "Service"}, "apps/v1": {"StatefulSet"}, "policy/v1": {"PodDisruptionBudget"}} {
		var resources []m
		for _, kind := range kinds {
			resources = append(resources, m{"name": strings.ToLower(kind) + "s", "kind": kind, "namespaced": true})
		}
		path := "/api/"
		if group, _, ok := strings.Cut(version, "/"); ok {
			path, groups = "/apis/", append(groups, m{"name": group, "versions": []m{{"groupVersion": version, "version": "v1"}}})
		}
		pages[path+version] = m{"groupVersion": version, "resources": resources}
	}
	pages["/apis"] = m{"groups": groups}
	for _, o := range existing {
		if o.Kind == "StatefulSet" {
			pages["/apis/apps/v1/namespaces/"+space+"/statefulsets/"+o.Metadata.Name] = m{
				"apiVersion": "apps/v1", "kind": o.Kind, "metadata": m{"annotations": o.Metadata.Annotations},
				"spec": m{"replicas": o.Spec.Replicas}, "status": m{"readyReplicas": o.Status.ReadyReplicas},
			}
		}
		if o.Kind == "Secret" {
			pages["/api/v1/namespaces/"+space+"/secrets/"+o.Metadata.Name] = m{"apiVersion": "v1", "kind": o.Kind, "data": o.Data}
		}
	}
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
