//go:build history

package promises

import (
	"encoding/json"
	"fmt"
	"path"
	"testing"

	"go.yaml.in/yaml/v2"
)

// chartValues has the default, the types and the choices of each value of the Helm chart.
func chartValues(t *testing.T, v version) facts {
	const chart = "deploy/helm/blumfeld"
	f := matches(`(?m)^(name): (.*)`, readFile(t, v.source, chart, "Chart.yaml"))
	var defaults any
	check(t, yaml.Unmarshal([]byte(readFile(t, v.source, chart, "values.yaml")), &defaults))
	f.addDefaults("Values", defaults)
	var root chartRule
	check(t, json.Unmarshal([]byte(readFile(t, v.source, chart, "values.schema.json")), &root))
	f.addRule("Values", root, root.Definitions)
	return f
}

func (f facts) addDefaults(name string, value any) {
	fields, _ := value.(map[any]any)
	if len(fields) == 0 {
		f["the default of "+name] = fmt.Sprint(value)
	}
	for key, value := range fields {
		f.addDefaults(fmt.Sprint(name, ".", key), value)
	}
}

// chartRule is a part of a JSON schema.
type chartRule struct {
	Ref                     string `json:"$ref"`
	Type                    any
	Enum                    []any
	Items                   *chartRule
	Properties, Definitions map[string]chartRule
}

func (f facts) addRule(name string, rule chartRule, definitions map[string]chartRule) {
	if rule.Ref != "" {
		rule = definitions[path.Base(rule.Ref)]
	}
	types, several := rule.Type.([]any)
	if !several && rule.Type != nil {
		types = []any{rule.Type}
	}
	for _, allowed := range append(types, rule.Enum...) {
		f[fmt.Sprint(name, " as ", allowed)] = ""
	}
	if rule.Items != nil {
		f.addRule(name+"[]", *rule.Items, definitions)
	}
	for key, rule := range rule.Properties {
		f.addRule(name+"."+key, rule, definitions)
	}
}
