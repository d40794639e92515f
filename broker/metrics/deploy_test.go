package metrics

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v2"

	"blumfeld/integration/script"
)

const monitoring = "../../deploy/monitoring/"

var (
	selector = regexp.MustCompile(`\b((?:blumfeld|process|go)_\w+|up)\b(?:\{([^}]*)\})?`)
	matcher  = regexp.MustCompile(`(\w+) *[=!]~?=? *"([^"]*)"`)
	grouping = regexp.MustCompile(`\b(?:by|on|without|ignoring) \(([^)]*)\)`)
	inText   = regexp.MustCompile(`\$labels\.(\w+)|\{\{(\w+)\}\}`) // of Prometheus, and of Grafana
)

// known returns the labels of each name that Prometheus gets from a node.
func known() map[string][]string {
	all := map[string][]string{"up": nil}
	for _, f := range slices.Concat(nodeFamilies(), brokerFamilies()) {
		if name := prefix + f.name; f.kind == isHistogram {
			all[name+"_count"], all[name+"_sum"], all[name+"_bucket"] = f.labels, f.labels, append(slices.Clone(f.labels), "le")
		} else {
			all[name] = f.labels
		}
	}
	library := make(chan *prometheus.Desc, 100)
	collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}).Describe(library)
	for len(library) > 0 {
		all[selector.FindString((<-library).String())] = nil
	}
	return all
}

// mistakes returns the metrics, labels, APIs and errors that a query or its text use, and that do not exist.
func mistakes(query, text string) (wrong []string) {
	metrics, values := known(), map[string][]string{"api": {"FetchFollower"}, "error": {hangup}}
	for i := range int16(200) {
		values["api"], values["error"] = append(values["api"], kmsg.NameForKey(i)), append(values["error"], errorName(i-1))
	}
	target := []string{"job", "instance"}
	available := target
	for _, s := range selector.FindAllStringSubmatch(query, -1) {
		labels, ok := metrics[s[1]]
		if !ok {
			wrong = append(wrong, s[1])
		}
		available = slices.Concat(available, labels)
		for _, m := range matcher.FindAllStringSubmatch(s[2], -1) {
			if !slices.Contains(labels, m[1]) && !slices.Contains(target, m[1]) {
				wrong = append(wrong, m[1])
			}
			for value := range strings.SplitSeq(m[2], "|") {
				if list, closed := values[m[1]]; closed && !slices.Contains(list, value) {
					wrong = append(wrong, value)
				}
			}
		}
	}
	if len(selector.FindString(query)) == 0 {
		wrong = append(wrong, "any metric")
	}
	for _, m := range slices.Concat(grouping.FindAllStringSubmatch(query, -1), inText.FindAllStringSubmatch(text, -1)) {
		for label := range strings.SplitSeq(strings.Join(m[1:], ""), ", ") {
			if !slices.Contains(available, label) {
				wrong = append(wrong, label)
			}
		}
	}
	return wrong
}

func TestMistakesAreFound(t *testing.T) {
	got := mistakes(`sum by (job, topic) (blumfeld_request_errors_total{api=~"Fetch|Fletch",code!="1"}) / blumfeld_nothing`, "{{api}} {{dir}} {{ $labels.group }}")
	if want := []string{"Fletch", "code", "blumfeld_nothing", "topic", "dir", "group"}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

func decode(t *testing.T, file string, unmarshal func([]byte, any) error, into any) {
	t.Helper()
	text, err := os.ReadFile(monitoring + file)
	if err == nil {
		err = unmarshal(text, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAlertsUseWhatExists(t *testing.T) {
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations struct{ Summary, Description string }
			}
		}
	}
	var tests struct{ Tests []struct{ Name string } }
	decode(t, "alerts.yaml", yaml.Unmarshal, &rules)
	decode(t, "alerts_test.yaml", yaml.Unmarshal, &tests)
	var alerts, tested []string
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			alerts = append(alerts, r.Alert)
			if wrong := mistakes(r.Expr, r.Annotations.Summary+r.Annotations.Description); wrong != nil {
				t.Errorf("%s uses %v, which no node has", r.Alert, wrong)
			}
		}
	}
	for _, test := range tests.Tests {
		tested = append(tested, test.Name)
	}
	if len(alerts) == 0 || !slices.Equal(alerts, slices.Compact(tested)) {
		t.Errorf("the alerts are %v, but there are tests for %v", alerts, tested)
	}
}

func TestDashboardUsesWhatExists(t *testing.T) {
	var dashboard struct {
		Templating struct {
			List []struct{ Type, Query string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	decode(t, "dashboard.json", json.Unmarshal, &dashboard)
	queries := 0
	for _, v := range dashboard.Templating.List {
		if wrong := mistakes(v.Query, ""); v.Type == "query" && wrong != nil {
			t.Errorf("%s uses %v, which no node has", v.Query, wrong)
		}
	}
	for _, p := range dashboard.Panels {
		for _, q := range p.Targets {
			queries++
			if wrong := mistakes(q.Expr, q.LegendFormat); wrong != nil {
				t.Errorf("the panel %q uses %v, which no node has", p.Title, wrong)
			}
		}
	}
	if queries == 0 {
		t.Error("the dashboard has no queries")
	}
}

// promtool sees only the metrics of one scrape. This test gives all of them to the same linter.
func TestNamesFollowTheConventions(t *testing.T) {
	var all []*dto.MetricFamily
	for _, f := range slices.Concat(nodeFamilies(), brokerFamilies()) {
		m := new(dto.Metric)
		for _, l := range f.labels {
			m.Label = append(m.Label, &dto.LabelPair{Name: &l})
		}
		kind := dto.MetricType(dto.MetricType_value[strings.ToUpper(string(f.kind))])
		all = append(all, &dto.MetricFamily{Name: new(prefix + f.name), Help: &f.help, Type: &kind, Metric: []*dto.Metric{m}})
	}
	if problems, err := promlint.NewWithMetricFamilies(all).Lint(); len(problems) > 0 || err != nil {
		t.Errorf("problems: %v; error: %v", problems, err)
	}
}

// TestChartAlerts generates the Helm chart's copy of the alert rules, because a chart cannot read files outside its
// directory.
func TestChartAlerts(t *testing.T) {
	rules, err := os.ReadFile(monitoring + "alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const header = "# Generated from deploy/monitoring/alerts.yaml by " +
		"`go test ./broker/metrics -run TestChartAlerts -rewrite`. Do not edit.\n"
	script.Page(t, "../../deploy/helm/blumfeld/files/alerts.yaml", header+string(rules))
}
