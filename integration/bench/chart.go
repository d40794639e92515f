package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

const chartTitle = "p99 produce latency by offered load"

// The layout of the chart, in pixels.
const (
	chartWidth, chartHeight = 820, 500
	plotLeft, plotRight     = 98, 790
	plotTop, plotBottom     = 104, 420
)

// The vertical axis is logarithmic, and starts at 1 ms.
const chartDecades = 4

// The chart paints its own background, because a page's theme can differ from the color scheme that an image is told.
const chartStyle = `<style>
text { font-family: "Segoe UI", Helvetica, Arial, sans-serif; font-size: 14px; fill: #1f2328 }
.title { font-size: 16px; font-weight: bold } .paper { fill: #fff } .grid { stroke: #d1d9e0 }
.ours { color: #0969da } .theirs { color: #bc4c00 }
.curve { fill: none; stroke: currentColor; stroke-width: 2.5 } .synced .curve { stroke-dasharray: 7 5 }
.range { stroke: currentColor; opacity: 0.6 }
circle { stroke: currentColor; stroke-width: 2 } .solid { fill: currentColor }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .paper { fill: #0d1117 } .grid { stroke: #3d444d }
.ours { color: #58a6ff } .theirs { color: #f0883e }
}
</style>
`

func chartX(rate int) float64 {
	most := slices.Max(chartLoads())
	return plotLeft + (plotRight-plotLeft-20)*float64(rate)/float64(most)
}

// chartY puts a latency beyond the axis at its end.
func chartY(millis float64) float64 {
	share := min(max(math.Log10(millis)/chartDecades, 0), 1)
	return plotBottom - (plotBottom-plotTop)*share
}

// curve is one broker, synced or not, at all offered loads.
type curve struct {
	broker, class string
	synced        bool
}

// chart returns an SVG image.
func (r results) chart() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d">`+"\n",
		chartWidth, chartHeight)
	b.WriteString(chartStyle + `<rect class="paper" width="100%" height="100%" rx="6"/>` + "\n")
	writeText(&b, 16, 22, `class="title"`, chartTitle)
	writeText(&b, 16, 44, "", "Three replicas on one host, 12 partitions, acks=all. Synced topics have flush.messages=1.")
	writeText(&b, 16, chartHeight-16, "",
		"Vertical lines span the runs. A hollow point is a lower bound, because the broker fell behind in some run.")
	writeAxes(&b)
	other := r.otherSide()
	for i, c := range []curve{
		{blumfeld, "ours", false}, {blumfeld, "ours synced", true}, {other, "theirs", false}, {other, "theirs synced", true},
	} {
		fmt.Fprintf(&b, `<g class="%s">`+"\n", c.class)
		c.writeLegend(&b, []float64{plotLeft, 236, 434, 596}[i])
		r.writeCurve(&b, c, 4*float64(i)-6)
		b.WriteString("</g>\n")
	}
	return b.String() + "</svg>\n"
}

func writeAxes(b *strings.Builder) {
	for decade := range chartDecades + 1 {
		millis := math.Pow10(decade)
		fmt.Fprintf(b, `<path class="grid" d="M%d %.1fH%d"/>`+"\n", plotLeft, chartY(millis), plotRight)
		writeText(b, plotLeft-8, chartY(millis), `text-anchor="end"`, show(millis)+" ms")
	}
	for _, rate := range chartLoads() {
		writeText(b, chartX(rate), plotBottom+16, `text-anchor="middle"`, fmt.Sprint(rate))
	}
	writeText(b, (plotLeft+plotRight)/2, plotBottom+38, `text-anchor="middle"`, "Offered load in MB/s")
}

func (c curve) writeLegend(b *strings.Builder, x float64) {
	const y = plotTop - 26
	fmt.Fprintf(b, `<path class="curve" d="M%.1f %dh31"/>`+"\n", x, y)
	writeText(b, x+38, y, "", syncedName(c.broker, c.synced))
}

// writeCurve shifts the points sideways, so that the ranges of different curves do not hide each other.
func (r results) writeCurve(b *strings.Builder, c curve, shift float64) {
	var points []string
	var marks strings.Builder
	for _, rate := range chartLoads() {
		name := replicatedLatencyRow(rate, topicShape{fewPartitions, c.synced}).name
		s := r.series(name, c.broker, p99)
		if len(s.rounds) == 0 || s.lacksSamples() {
			continue
		}
		x, y, runs := chartX(rate)+shift, chartY(s.value()), s.values(s.runs())
		points = append(points, fmt.Sprintf("%.1f,%.1f", x, y))
		fmt.Fprintf(&marks, `<path class="range" d="M%.1f %.1fV%.1f"/>`+"\n",
			x, chartY(slices.Min(runs)), chartY(slices.Max(runs)))
		fill := "solid"
		if len(r.series(name, c.broker, metric{figure: overloaded}).rounds) > 0 {
			fill = "paper"
		}
		fmt.Fprintf(&marks, `<circle class="%s" cx="%.1f" cy="%.1f" r="4"><title>%s</title></circle>`+"\n", fill, x, y, s)
	}
	fmt.Fprintf(b, `<polyline class="curve" points="%s"/>`+"\n%s", strings.Join(points, " "), marks.String())
}

// writeText writes a line of text whose middle is at the height y.
func writeText(b *strings.Builder, x, y float64, attributes, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" %s>%s</text>`+"\n", x, y+5, attributes, html.EscapeString(text))
}
