package console

import (
	"context"
	"html/template"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDirectionControlsAreEscaped(t *testing.T) {
	const source = `<p>{{.Title}}</p><input hx-target="a > b" value="{{.Title}}"><textarea>{{.Title}}</textarea>{{.Title}}`
	c := &console{templates: func() *template.Template { return template.Must(template.New("a.html").Parse(source)) }}
	data := frame{Title: "<\u2069\u202eא"}
	const shown, submitted = `&lt;\u2069\u202eא`, "&lt;\u2069\u202eא"
	const want = `<p>` + shown + `</p><input hx-target="a > b" value="` + submitted + `">` +
		`<textarea>` + submitted + `</textarea>` + shown

	page, events := httptest.NewRecorder(), httptest.NewRecorder()
	c.write(page, http.StatusOK, "a", data)
	request := httptest.NewRequest(http.MethodGet, "/", nil)
	c.stream(events, request, func(_ context.Context, send func(string, any) error) error { return send("a.html", data) })
	for _, got := range []string{page.Body.String(), events.Body.String()} {
		if !strings.Contains(got, want) {
			t.Errorf("got %+q, want %+q", got, want)
		}
	}
}
