package rest

import (
	"net/http"
	"strings"
	"testing"
)

// Each route is refused without its action, and no other action replaces that. A route for anyone shows no subject to a stranger.
func TestMatrixOfRoutes(t *testing.T) {
	const anyone Action = -1
	needs := map[string]Action{}
	for action, list := range map[Action]string{
		anyone: `GET/ POST/ GET/schemas GET/schemas/types GET/subjects GET/contexts GET/config GET/mode
			GET/associations/resources/* GET/associations/resources/*/* GET/associations/subjects/*`,
		Read: `GET/schemas/ids/* GET/schemas/ids/*/schema GET/schemas/ids/*/subjects GET/schemas/ids/*/versions GET/schemas/guids/* GET/schemas/guids/*/ids
			POST/subjects/* GET/subjects/*/metadata GET/subjects/*/versions GET/subjects/*/versions/* GET/subjects/*/versions/*/schema
			GET/subjects/*/versions/*/referencedby POST/compatibility/subjects/*/versions POST/compatibility/subjects/*/versions/* GET/config/* GET/mode/*`,
		Write:     `POST/subjects/*/versions`,
		Delete:    `DELETE/subjects/* DELETE/subjects/*/versions/*`,
		Configure: `PUT/config PUT/config/* DELETE/config DELETE/config/* PUT/mode PUT/mode/* DELETE/mode DELETE/mode/* DELETE/contexts/*`,
	} {
		for route := range strings.FieldsSeq(list) {
			needs[route] = action
		}
	}
	aim := strings.NewReplacer("/guids/*", "/guids/"+intGUID, "/ids/*", "/ids/1", "/versions/*", "/versions/1", "*", "secret")
	const schema = `{"schema":"\"int\""}`
	for _, r := range routes() {
		path := "/" + strings.Join(r.path, "/")
		need, ok := needs[r.method+path]
		if !ok {
			t.Fatalf("the matrix lacks the route %s %s", r.method, path)
		}
		body := map[string]string{"POST": schema, "PUT": `{"mode":"READONLY","compatibility":"NONE"}`}[r.method]
		for _, has := range []Action{anyone, Read, Write, Delete, Configure} {
			m := newMemory()
			send(open(m), "POST", "/subjects/secret/versions", schema)
			w := send(withAccess(m, func(a Action, _ string) bool { return a == has }), r.method, aim.Replace(path), body)
			refused := need != anyone && need != has
			if (w.Code == http.StatusForbidden) != refused || refused && len(m.records) != 1 || need == anyone && has != Read && strings.Contains(w.Body.String(), "secret") {
				t.Errorf("%s %s with the action %d: status %d, %s", r.method, path, has, w.Code, w.Body)
			}
		}
	}
}
