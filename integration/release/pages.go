package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"blumfeld/integration/internal/markdown"
)

const (
	resultsPage                  = "docs/reference/test-results.md"
	section     markdown.Section = "make release-check"
)

// pages returns the generated section of each page. They describe the product code of the latest run instead of the
// working tree, so that an ordinary commit does not outdate them.
func pages(all results) map[string]string {
	return map[string]string{resultsPage: tables(all), "README.md": headlines(all)}
}

func writePages(root string, all results) error {
	for page, content := range pages(all) {
		if err := section.Write(filepath.Join(root, page), content); err != nil {
			return err
		}
	}
	return nil
}

// sprintf formats numbers with thousands separators.
func sprintf(format string, args ...any) string {
	return message.NewPrinter(language.English).Sprintf(format, args...)
}

func progress(all results, product string) string {
	ran := all.filter(func(r result) bool { return r.Product == product })
	failed := len(ran.pending(product))
	passed := len(ran) - failed
	retries := ran.total().Retried
	if passed == len(all) {
		return sprintf("All %d suites have passed on product code `%s` (retries: %d).", passed, product, retries)
	}
	if len(all.filter(result.succeeded)) == len(all) {
		return sprintf("Of %d suites, %d passed on product code `%s`, and %d only on older code (retries: %d).",
			len(all), passed, product, len(all)-passed, all.total().Retried)
	}
	return sprintf("The release check is incomplete.\n"+
		"Of %d suites, %d passed, %d failed and %d did not run on product code `%s` (retries: %d).",
		len(all), passed, failed, len(all)-len(ran), product, retries)
}

func overview(all results) string {
	latest := all.latest()
	if !latest.hasRun() {
		return "The release check has not run.\n"
	}
	return progress(all, latest.Product) + "\n"
}

func isKafkaTest(r result) bool { return strings.HasPrefix(r.Part, "apache-") }

// headlines makes a claim about Kafka's tests only for one version of the product code.
func headlines(all results) string {
	areas := all.filter(isKafkaTest)
	latest := areas.latest()
	if !latest.hasRun() {
		return overview(all)
	}
	covered := areas.filter(func(r result) bool { return r.Product == latest.Product && r.Passed > 0 })
	scope := "Kafka's own test suite"
	if len(covered) < len(areas) {
		scope = sprintf("%d of the %d areas of %s", len(covered), len(areas), scope)
	}

	subject := "Product code"
	if latest.Product != all.latest().Product {
		subject = "The older product code"
	}

	c := covered.total()
	applicable := c.Passed + c.OtherLevel + c.ExpectedFailures + c.Failed
	return overview(all) + "\n" +
		sprintf("%s `%s` passes %d of the %d applicable tests in %s (retries: %d).\n",
			subject, latest.Product, c.Passed, applicable, scope, c.Retried) +
		sprintf("Of the rest, %d passed at a different feature level than requested, %d failed for documented reasons, "+
			"and %d failed unexpectedly.\n", c.OtherLevel, c.ExpectedFailures, c.Failed)
}

// column is a numeric column of a table.
type column struct {
	title string
	value func(result) int
}

func tables(all results) string {
	var (
		passed     = column{"Passed", func(r result) int { return r.Passed }}
		otherLevel = column{"Passed at another level", func(r result) int { return r.OtherLevel }}
		expected   = column{"Expected failures", func(r result) int { return r.ExpectedFailures }}
		failed     = column{"Failed", func(r result) int { return r.Failed }}
		retried    = column{"Retried", func(r result) int { return r.Retried }}
		leftOut    = column{"Left out", func(r result) int { return r.LeftOut }}
		minutes    = column{"Minutes", func(r result) int { return (r.Seconds + 59) / 60 }}
	)
	product := all.latest().Product
	others := all.filter(func(r result) bool { return !isKafkaTest(r) })
	return overview(all) +
		"\n## Apache Kafka's tests\n\n" +
		table(all.filter(isKafkaTest), product, passed, otherLevel, expected, failed, retried, leftOut, minutes) +
		"\n## Other suites\n\n" +
		table(others, product, passed, failed, retried, leftOut, minutes)
}

func table(rows results, product string, columns ...column) string {
	var b strings.Builder
	b.WriteString("| Suite |")
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.title)
	}
	fmt.Fprintf(&b, " Product code |\n|---|%s---|\n", strings.Repeat("--:|", len(columns)))

	for _, r := range rows {
		fmt.Fprintf(&b, "| `%s` |", r.Part)
		if !r.hasRun() {
			fmt.Fprintf(&b, "%s not run |\n", strings.Repeat(" |", len(columns)))
			continue
		}
		for _, c := range columns {
			b.WriteString(sprintf(" %d |", c.value(r)))
		}
		fmt.Fprintf(&b, " `%s`", r.Product)
		if r.Product != product {
			b.WriteString(" (older)")
		}
		b.WriteString(" |\n")
	}
	return b.String()
}
