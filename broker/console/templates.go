package console

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"blumfeld/internal/lib/escape"
	"blumfeld/internal/lib/units"
)

//go:embed pages
var pages embed.FS

//go:embed assets
var assets embed.FS

// frame has the data for the parts that all pages share. Page has the data of one page.
type frame struct {
	Title, Section string
	Host           string
	Root           string // see rootOf
	User           string // empty without security
	Token          string // each form sends it back; see checkChange
	Stale          bool   // see console.stale
	Notes          []string
	Took           time.Duration // how long the console needed to read the data of the page
	Page           any
}

// Every returns how often an open page repeats its request, for htmx. The longer the console needs to read the data, the longer the page waits.
// So the page needs only a small share of the time of the brokers, even if the cluster has many partitions.
func (f frame) Every() string {
	for _, seconds := range []int{2, 5, 10} {
		if f.Took*40 <= time.Duration(seconds)*time.Second {
			return fmt.Sprint(seconds, "s")
		}
	}
	return "30s"
}

// rootOf returns what the links of the frame need in front. That is "", except for an unknown path with several parts.
func rootOf(address *url.URL) string {
	const deepest = 32 // a long path must not make a huge page
	return strings.Repeat("../", min(strings.Count(strings.TrimPrefix(address.EscapedPath(), "/"), "/"), deepest))
}

func (o Options) parseTemplates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"counted": counted, "recordCount": recordCount, "mirrorOf": o.mirrorOf,
		"number": number, "size": size, "plural": plural, "list": list, "time": formatTime, "camel": camel, "formats": allFormats,
		"format": formatName, "version": versionAddress, "short": units.Short, "aclID": aclID,
		"printable": escape.Text, "hasRegistry": func() bool { return o.Registry != nil },
	}).ParseFS(pages, "pages/*.html"))
}

// render returns the HTML of a page or of a part of one.
func (c *console) render(name string, data any) ([]byte, error) {
	var out bytes.Buffer
	if err := c.templates().ExecuteTemplate(&out, name, data); err != nil {
		return nil, err
	}
	return escapeDirectionControls(out.Bytes()), nil
}

// write writes a page. It first builds the whole page, so the browser never gets half a page with the status 200.
func (c *console) write(w http.ResponseWriter, status int, page string, f frame) {
	html, err := c.render(page+".html", f)
	if err != nil {
		c.Logger.Error("failed to render console page", "page", page, "err", err)
		http.Error(w, "The console cannot render this page. See the broker log for details.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	w.Write(html)
}

// number writes an integer like 18,402,113.
func number(n any) string {
	digits := fmt.Sprint(n)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// plural writes a number with its noun, like "1 topic" or "14 topics".
func plural(n any, noun string) string {
	text := number(n)
	if text != "1" {
		noun += "s"
	}
	return text + " " + noun
}

// size writes a number of bytes like "2.6 GiB". A negative number is a size that the visitor may not see.
func size(bytes int64) string {
	if bytes < 0 {
		return "–"
	}
	if bytes < 1024 {
		return plural(bytes, "byte")
	}
	value, unit := float64(bytes), ""
	for _, unit = range []string{"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"} {
		if value /= 1024; value < 999.5 {
			break
		}
	}
	decimals := 0
	if value < 9.95 {
		decimals = 1
	}
	return strconv.FormatFloat(value, 'f', decimals, 64) + " " + unit
}

// list writes numbers like "1, 2, 3".
func list(numbers []int32) string {
	words := make([]string, len(numbers))
	for i, n := range numbers {
		words[i] = fmt.Sprint(n)
	}
	return strings.Join(words, ", ")
}

// camel writes a name of the protocol like Kafka's documentation: DESCRIBE_CONFIGS is DescribeConfigs.
func camel(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '_' })
	for i, word := range words {
		words[i] = strings.ToUpper(word[:1]) + strings.ToLower(word[1:])
	}
	return strings.Join(words, "")
}

// formatTime writes the time of a record in the time zone of the broker. The browser can be in another time zone.
func formatTime(t time.Time) string {
	if t.UnixMilli() < 0 {
		return "no timestamp" // the timestamp -1 means that the producer has set none
	}
	return t.Format("2006-01-02 15:04:05.000 MST")
}
