package pod

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"blumfeld/admin"
	"blumfeld/broker/join"
	"blumfeld/cli/call"
)

func testSettings() Settings {
	return Settings{Namespace: "shop", StatefulSet: "kafka", Domain: "kafka-pods.shop.svc", Ordinal: 4}
}

// startAPIServer returns the environment and the credentials directory for a server that checks the token.
func startAPIServer(t *testing.T, handler http.HandlerFunc) (c *call.Call, credentials string) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler(w, r)
	}))
	t.Cleanup(server.Close)

	credentials = t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, content := range map[string][]byte{"token": []byte("secret"), "ca.crt": ca} {
		if err := os.WriteFile(filepath.Join(credentials, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	env := []string{"KUBERNETES_SERVICE_HOST=" + host, "KUBERNETES_SERVICE_PORT=" + port}
	return &call.Call{Env: env, Dial: new(net.Dialer).DialContext}, credentials
}

func TestReplicas(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   string
	}{
		{http.StatusOK, `{"spec":{"replicas":3},"status":{"replicas":5}}`, "3 <nil>"},
		{http.StatusOK, `{"spec":{},"status":{"replicas":5}}`, "0 <nil>"},
		{http.StatusNotFound, "", "0 <nil>"},
		{http.StatusForbidden, "", errDenied.Error()},
		{http.StatusTooManyRequests, "", "429"},
		{http.StatusOK, "<html>", "invalid character"},
	} {
		live := liveCluster{Settings: testSettings()}
		live.call, live.Credentials = startAPIServer(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/apis/apps/v1/namespaces/shop/statefulsets/kafka/scale" {
				t.Errorf("request for %s", r.URL.Path)
			}
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		})
		if got := fmt.Sprint(live.Replicas(t.Context())); !strings.Contains(got, c.want) {
			t.Errorf("%d %s: got %s, want %s", c.status, c.body, got, c.want)
		}
	}
}

func TestFillSecret(t *testing.T) {
	patches := make(chan []byte, 2)
	c, credentials := startAPIServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch {
			patch, _ := io.ReadAll(r.Body)
			patches <- patch
		}
		io.WriteString(w, `{"metadata":{"resourceVersion":"7"},"data":{"present":"eA=="}}`)
	})
	for _, keys := range [][]string{{"present"}, {"present", "missing"}} {
		if err := FillSecret(t.Context(), c, credentials, "shop", "kafka-cluster", keys); err != nil {
			t.Fatal(err)
		}
	}
	if len(patches) != 1 {
		t.Fatalf("%d patches, want 1", len(patches))
	}

	var patch struct {
		Metadata map[string]string
		Data     map[string][]byte
	}
	if err := json.Unmarshal(<-patches, &patch); err != nil {
		t.Fatal(err)
	}
	_, err := join.ParseSecret(patch.Data["missing"])
	if err != nil || len(patch.Data) != 1 || patch.Metadata["resourceVersion"] != "7" {
		t.Errorf("patch %+v; as a join secret: %v", patch, err)
	}
}

func TestPlanDrains(t *testing.T) {
	live := liveCluster{Settings: testSettings()}
	partition := &admin.Partition{Leader: 0, Replicas: []int32{0, 3, 4}, ISR: []int32{0, 3, 4}}
	layout := &admin.Layout{Topics: []*admin.Topic{{Name: "orders", Partitions: []*admin.Partition{partition}}}}
	var dirs []admin.Dir
	for id := range int32(5) {
		broker := admin.Broker{ID: id, Host: live.host(id), Port: 9092}
		layout.Nodes = append(layout.Nodes, &admin.Node{Broker: broker, State: admin.Up})
		dirs = append(dirs, admin.Dir{Broker: id, Total: 1 << 40, Free: 1 << 40})
	}
	layout.Nodes[3].State = admin.Down
	outsider := admin.Broker{ID: 100, Host: "elsewhere", Port: 9092}
	layout.Nodes = append(layout.Nodes, &admin.Node{Broker: outsider, State: admin.Down})

	for _, c := range []struct {
		previous, size int32
		draining, want []int32
		impossible     bool
	}{
		{previous: 3, size: 3, want: []int32{3, 4}},
		{previous: 3, size: 3, draining: []int32{3}, want: []int32{4}},
		{previous: 2, size: 3, draining: []int32{2, 3}, want: []int32{4}},
		{previous: 2, size: 2, impossible: true}, // although each broker alone could be drained
	} {
		got, err := live.planDrains(&admin.Spread{Layout: layout, Dirs: dirs, Draining: c.draining}, c.previous, c.size)
		if !slices.Equal(got, c.want) || (err != nil) != c.impossible {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}
