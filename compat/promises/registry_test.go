//go:build history

package promises

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// registryRoutes has the status and the form of the answer of each route of the schema registry, and the codes of some errors.
func registryRoutes(t *testing.T, d *data) facts {
	order := asText(avro("Order", ""))
	guid := matches(`"(guid)":"([^"]+)"`, d.ask(200, 0, "GET", "/subjects/shop-value/versions/1", ""))["guid"]
	f := facts{}
	var asked []string
	for line := range strings.SplitSeq(`200 GET /
		200 POST / {}
		200 GET /schemas
		200 GET /schemas/types
		200 GET /schemas/ids/3
		200 GET /schemas/ids/1/schema
		200 GET /schemas/ids/1/subjects
		200 GET /schemas/ids/1/versions
		404 GET /schemas/ids/999
		200 GET /schemas/guids/GUID
		200 GET /schemas/guids/GUID/ids
		200 GET /subjects
		200 POST /subjects/shop-value ORDER
		200 GET /subjects/shop-value/versions
		200 GET /subjects/shop-value/versions/latest
		200 GET /subjects/shop-value/versions/1/schema
		200 GET /subjects/shop-value/versions/1/referencedby
		404 GET /subjects/shop-value/versions/9
		404 GET /subjects/unknown/versions
		409 POST /subjects/shop-value/versions {"schema":"\"int\""}
		422 POST /subjects/broken/versions {"schema":"{"}
		200 POST /compatibility/subjects/shop-value/versions ORDER
		200 POST /compatibility/subjects/shop-value/versions/1?verbose=true {"schema":"\"int\""}
		200 POST /subjects/:.brief:s/versions {"schema":"\"int\"","metadata":{"properties":{"owner":"shop"}}}
		200 GET /subjects/:.brief:s/metadata?key=owner&value=shop
		200 DELETE /subjects/:.brief:s/versions/1
		200 DELETE /subjects/:.brief:s?permanent=true
		200 GET /contexts
		204 DELETE /contexts/.brief
		200 PUT /config {"compatibility":"NONE"}
		200 GET /config
		200 DELETE /config
		200 PUT /config/s {"compatibility":"NONE"}
		200 GET /config/s
		200 DELETE /config/s
		200 PUT /mode {"mode":"READWRITE"}
		200 GET /mode
		200 DELETE /mode
		200 PUT /mode/s {"mode":"READONLY"}
		200 GET /mode/s
		200 DELETE /mode/s
		200 GET /associations/resources/shop
		200 GET /associations/resources/-/shop
		200 GET /associations/subjects/shop-value`, "\n") {
		words := append(strings.Fields(strings.NewReplacer("ORDER", order, "GUID", guid).Replace(line)), "")
		name := strings.TrimSpace(line)
		answer := d.ask(must(strconv.Atoi(words[0]))(t), 0, words[1], words[2], words[3])
		f[name] = matches(`"(error_code)":(\d+)`, answer)["error_code"]
		f.addJSON(t, name, answer)
		route, _, _ := strings.Cut(words[1]+" "+words[2], "?")
		asked = append(asked, route)
	}
	routes := regexp.MustCompile(`add\("(\w+)", "([^"]+)"`).FindAllStringSubmatch(sourceIn(t, commits["released"], "broker/registry/rest"), -1)
	if len(routes) == 0 {
		t.Error("the source of the released registry has no route")
	}
	for _, m := range routes {
		if !slices.ContainsFunc(asked, func(route string) bool { return must(path.Match(m[1]+" "+m[2], route))(t) }) {
			t.Errorf("the test lacks the route %s %s", m[1], m[2])
		}
	}
	return f
}
