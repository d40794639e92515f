package web

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"blumfeld/internal/lib/escape"
)

// withEscapedLabels escapes control characters in label values. Clients choose some of these values, and Prometheus'
// text format would pass them to a terminal or a dashboard.
func withEscapedLabels(all prometheus.Gatherer) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		for _, f := range families {
			if slices.ContainsFunc(f.Metric, hasControlCharacter) {
				f.Metric = escapeSeries(f.Metric)
			}
		}
		return families, err
	}
}

func hasControlCharacter(m *dto.Metric) bool {
	return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool {
		return strings.ContainsFunc(l.GetValue(), escape.Needed)
	})
}

// escapeSeries drops a series whose escaped labels are those of another one, because a duplicate is invalid.
func escapeSeries(series []*dto.Metric) (kept []*dto.Metric) {
	taken := make(map[string]bool, len(series))
	for _, m := range series {
		if !hasControlCharacter(m) {
			taken[seriesKey(m)] = true
		}
	}
	for _, m := range series {
		if hasControlCharacter(m) {
			for _, l := range m.Label {
				l.Value = new(escape.Text(l.GetValue()))
			}
			if taken[seriesKey(m)] {
				continue
			}
			taken[seriesKey(m)] = true
		}
		kept = append(kept, m)
	}
	return kept
}

// seriesKey identifies a series without control characters within its family.
func seriesKey(m *dto.Metric) string {
	var key strings.Builder
	for _, l := range m.Label {
		key.WriteString(l.GetValue() + "\n")
	}
	return key.String()
}
