package config

import (
	"os"
	"strings"
	"testing"
)

// A property can have the effect of a request that needs another right. So somebody must decide for each one. Package api tests the decisions.
func TestEachDynamicPropertyHasARule(t *testing.T) {
	const path = "../api/testdata/property-rights"
	rules, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for table, kind := range map[*Defs]string{
		BrokerDefs(): "broker", dynamicOnlyDefs(): "broker", unlistedDefs(): "broker",
		TopicDefs(): "topic", GroupDefs(): "group", ClientMetricsDefs(): "client-metrics",
	} {
		for d := range table.All() {
			if d.Applied && (kind != "broker" || d.Update != ReadOnly) && !strings.Contains(string(rules), "\n"+kind+" "+d.Name+" ") {
				t.Errorf("%s has no line for: %s %s", path, kind, d.Name)
			}
		}
	}
}
