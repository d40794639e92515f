//go:build history

package promises

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"blumfeld/integration/process"
	"blumfeld/integration/wait"
)

// TestPrograms compares everything on which a program can rely, between the released version and today's. Today's may have more.
func TestPrograms(t *testing.T) {
	released := commits["released"]
	for name, describe := range map[string]func(*testing.T, version) facts{
		"commands and flags": commands, "names of variables and JSON fields": namesInSource, "declared metrics": declaredMetrics,
		"chart values": chartValues, "container variables": containerVariables, "test packages": testPackages,
		"JSON of faults and resets": faultJSON, "JSON of client metrics": clientJSON,
	} {
		t.Run(name, func(t *testing.T) { check(t, describe(t, released).keptIn(describe(t, today))) })
	}
	t.Run("exported names", func(t *testing.T) {
		now := loadPackages(t, today)
		check(t, exportedNames(loadPackages(t, released), now).keptIn(exportedNames(now, now)))
	})

	// Some fields depend on how far the copy has come. So a field is gone only if the released version always has it, and today's never.
	t.Run("JSON of mirrors", func(t *testing.T) {
		always, ever := mirrorJSON(t, released), mirrorJSON(t, today)
		for runs := 1; runs < 5 && always.keptIn(ever) != nil; runs++ {
			again := mirrorJSON(t, released)
			maps.DeleteFunc(always, func(name, _ string) bool { _, has := again[name]; return !has })
			maps.Copy(ever, mirrorJSON(t, today))
		}
		check(t, always.keptIn(ever))
	})
	t.Run("profiles", testProfiles)
	t.Run("JSON of commands for four nodes", func(t *testing.T) { check(t, clusterJSON(t, released).keptIn(clusterJSON(t, today))) })

	start := func(v version) *data {
		d := startFilled(t, withTier(t, singleNode(t, v.binary, append(debugAddress(t), withACLs...)...))).addFormat4()
		startArchive(d.nodes)
		return d
	}
	before, now := start(released), start(today)
	// The order is fixed, because requests change the data and make metrics appear.
	for _, c := range []struct {
		name     string
		describe func(*testing.T, *data) facts
	}{
		{"first line", firstLine}, {"properties", properties}, {"API versions", apiVersions}, {"HTTP routes", routes},
		{"routes of the registry", registryRoutes}, {"JSON of commands", commandJSON}, {"metrics", metrics},
	} {
		t.Run(c.name, func(t *testing.T) { check(t, c.describe(t, before.in(t)).keptIn(c.describe(t, now.in(t)))) })
	}
}

// in returns the same broker for a subtest.
func (d *data) in(t *testing.T) *data {
	sub, n := *d, *d.nodes
	n.t, sub.nodes = t, &n
	return &sub
}

// matches returns the first group of each match as the name of a fact, and the second group as its value.
func matches(pattern, text string) facts {
	f := facts{}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		f[m[1]] = m[2]
	}
	return f
}

// firstLine has the first line of the standard output, without the parts that differ between two starts.
func firstLine(t *testing.T, d *data) facts {
	wait.Until(t, "the first line", func() bool { return strings.Contains(d.Processes[0].Stdout(), "\n") })
	line, _, _ := strings.Cut(d.Processes[0].Stdout(), "\n")
	line = strings.NewReplacer(d.Options[0].Addr(), "ADDRESS", d.Options[0].Dir, "DIR").Replace(line)
	return facts{"the first line": regexp.MustCompile(` in [\d.]+\S*s,`).ReplaceAllString(line, " in TIME,")}
}

// properties has the type and the default of each property of brokers, topics and groups.
func properties(_ *testing.T, d *data) facts {
	f := facts{}
	for kind, name := range map[kmsg.ConfigResourceType]string{
		kmsg.ConfigResourceTypeBroker: "1", kmsg.ConfigResourceTypeTopic: "jobs", kmsg.ConfigResourceTypeGroupConfig: "consumer",
	} {
		for _, c := range d.describe(kind, name) {
			name := fmt.Sprintf("the %v property %s", kind, c.Name)
			f[name] = c.ConfigType.String()
			if c.Source == kmsg.ConfigSourceDefaultConfig {
				f[name] += ", default " + asText(c.Value)
			}
			if !c.ReadOnly {
				f[name+", which can change at run time"] = ""
			}
		}
	}
	return f
}

// containerVariables sets the variable of each property to its default, and has the variables that the broker has read.
func containerVariables(t *testing.T, v version) facts {
	start := func(binary string, args ...string) *data {
		d := &data{nodes: startNodes(t, singleNode(t, binary, args...))}
		d.cl = d.client()
		return d
	}
	variable := func(property string) string {
		return "KAFKA_" + strings.ToUpper(strings.NewReplacer(".", "_", "_", "__", "-", "___").Replace(property))
	}
	for _, c := range start(commits["released"].binary).describe(kmsg.ConfigResourceTypeBroker, "1") {
		if c.Source == kmsg.ConfigSourceDefaultConfig && c.Value != nil && *c.Value != "" {
			t.Setenv(variable(c.Name), *c.Value)
		}
	}
	t.Setenv("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw")
	t.Setenv("KAFKA_CREATE_TOPICS", "orders:3:1")
	d := start(v.binary, "--container")
	wait.Until(t, "the line for which testcontainers waits", func() bool { return strings.Contains(d.Processes[0].Stdout(), "Kafka Server started") })
	f := matches(`(For programs that wait for Apache Kafka): (.*)`, d.Processes[0].Stdout())
	meta := send[*kmsg.MetadataResponse](d, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("orders")}}})
	f["CLUSTER_ID"], f["KAFKA_CREATE_TOPICS"] = asText(meta.ClusterID), fmt.Sprint(len(meta.Topics[0].Partitions), " partitions")
	for _, c := range d.describe(kmsg.ConfigResourceTypeBroker, "1") {
		if value, set := os.LookupEnv(variable(c.Name)); set && c.Source == kmsg.ConfigSourceStaticBrokerConfig {
			f[variable(c.Name)] = value
		}
	}
	return f
}

// apiVersions has each version of each API, and each level of each feature.
func apiVersions(_ *testing.T, d *data) facts {
	f := facts{}
	resp := send[*kmsg.ApiVersionsResponse](d, &kmsg.ApiVersionsRequest{ClientSoftwareName: "promises", ClientSoftwareVersion: "1"})
	for _, api := range resp.ApiKeys {
		for v := api.MinVersion; v <= api.MaxVersion; v++ {
			f[fmt.Sprintf("%s v%d", kmsg.NameForKey(api.ApiKey), v)] = ""
		}
	}
	for _, feature := range resp.SupportedFeatures {
		for level := feature.MinVersion; level <= feature.MaxVersion; level++ {
			f[fmt.Sprintf("%s=%d", feature.Name, level)] = ""
		}
	}
	return f
}

func debugAddress(t *testing.T) []string {
	return []string{"--debug-address", process.Options{Port: must(process.FreePort())(t)}.Addr()}
}

// request returns a response whose body stays open until the end of the test. Some pages never end.
func request(t *testing.T, method, url string) *http.Response {
	resp := must(new(http.Transport).RoundTrip(must(http.NewRequestWithContext(limited(t), method, url, nil))(t)))(t)
	t.Cleanup(func() { resp.Body.Close() })
	return resp
}

// routes requests each route in the source of the released version, and has the status and the type of the responses. A form
// without its token gets 403, but only if the route exists.
func routes(t *testing.T, d *data) facts {
	const query = "?name=orders&partition=0&offset=0&key=retention.ms&seconds=1&q=apples&id=1"
	f := facts{}
	for file, base := range map[string]string{
		"broker/web/web.go": d.Options[0].Addr(), "broker/console/console.go": d.Options[0].Addr() + "/console", "broker/server/debug.go": d.Options[0].Args[1],
	} {
		found := regexp.MustCompile(`(?m)^\s*(?:\{|mux\.Handle\w*\()"(POST)?(?:GET)? ?(/[^"{]*)`).FindAllStringSubmatch(readFile(t, commits["released"].source, file), -1)
		if len(found) == 0 {
			t.Errorf("%s has no route", file)
		}
		for _, m := range found {
			method, url := http.MethodGet, "http://"+base+m[2]+query
			if m[1] != "" {
				method = m[1]
			}
			if strings.Contains(m[2], "group") || m[2] == "/reset" {
				url = strings.Replace(url, "name=orders", "name=no+members", 1)
			}
			if m[2] == "/subject" || m[2] == "/subject-settings" || m[2] == "/schema" || m[2] == "/difference" {
				url = strings.Replace(url, "name=orders", "name=shop-value&version=2", 1)
			}
			resp := request(t, method, url)
			f[fmt.Sprint(method, " ", m[2], " of ", file)] = resp.Status + ", " + resp.Header.Get("Content-Type")
		}
	}
	return f
}

// metrics has the type of each metric, and the names of the labels of each series.
func metrics(t *testing.T, d *data) facts {
	var page strings.Builder
	must(io.Copy(&page, request(t, http.MethodGet, "http://"+d.Options[0].Addr()+"/metrics").Body))(t)
	f := matches(`(?m)^# TYPE (\S+) (\S+)`, page.String())
	for series := range matches(`(?m)^(\w+\{.*\})( )`, page.String()) {
		f[regexp.MustCompile(`="(\\.|[^"\\])*"`).ReplaceAllString(series, "")] = ""
	}
	return f
}

// declaredMetrics also has the metrics that a healthy single node does not show. The page is generated from their declarations.
func declaredMetrics(t *testing.T, v version) facts {
	return matches("(?m)^\\| `(blumfeld_\\w+)` \\| (\\w+ \\|[^|]*)", reference(t, v, "metrics.md"))
}

// testPackages has the names and the public declarations of the packages for Python, JavaScript and Java.
func testPackages(t *testing.T, v version) facts {
	f := facts{}
	for file, declaration := range map[string]string{
		"python/METADATA":         `^Name: .*`,
		"python/entry_points.txt": `^\S.*`,
		"python/__init__.py":      `^(def [a-z]\w*|class [A-Z]\w*|    def [a-z]\w*\(self.*\))`,
		"node/package.json":       `^  "name": "[^"]*"`,
		"node/index.d.ts":         `^ *[a-z].*`,
		"java/pom.xml":            `^  <(groupId|artifactId)>.*`,
		"java/src/main/java/blumfeld/kafkatest/KafkaBroker.java": `^ *(package .*|public final class \w+|public .*\))`,
	} {
		found := regexp.MustCompile("(?m)"+declaration).FindAllString(readFile(t, v.source, "integration/dist", file), -1)
		if len(found) == 0 {
			t.Errorf("%s in %s has no declaration", file, v.source)
		}
		for _, line := range found {
			f[file+": "+strings.TrimSpace(line)] = ""
		}
	}
	for function, parameters := range matches(`(?m)^def ([a-z]\w*)\((.+)\)`, readFile(t, v.source, "integration/dist/python/__init__.py")) {
		for p := range strings.SplitSeq(parameters, ", ") {
			f["the parameter "+p+" of Python's "+function] = ""
		}
	}
	return f
}
