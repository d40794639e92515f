package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"blumfeld/security/acl"
)

// allBut permits everything except on the resource with this name.
type allBut string

func (a allBut) Allows(_ context.Context, _ acl.Operation, r acl.Resource) bool {
	return r.Name != string(a)
}

func (allBut) Grants(context.Context, acl.Operation, acl.Resource) bool { return true }

func TestMetricsEscapeControlCharacters(t *testing.T) {
	lag := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "lag"}, []string{"group"})
	for i, group := range []string{"a\x1b[2J\r\u009b\u202e", "b\x00", `b\x00`, "denied\x1b", "é"} {
		lag.WithLabelValues(group).Set(float64(i))
	}
	response := httptest.NewRecorder()
	metricsHandler(lag, allBut("denied\x1b")).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	got := regexp.MustCompile(`(?m)^lag.*`).FindAllString(response.Body.String(), -1)
	want := []string{`lag{group="a\\x1b[2J\\r\\u009b\\u202e"} 0`, `lag{group="b\\x00"} 2`, `lag{group="é"} 4`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
