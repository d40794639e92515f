package cli

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"blumfeld/broker/config"
	"blumfeld/cli/container"
)

func TestContainerFlags(t *testing.T) {
	variables := environment{"KAFKA_CREATE_TOPICS=orders:6", "KAFKA_NUM_PARTITIONS=3", "KAFKA_NUM_PARTITONS=4", "CLUSTER_ID=4L6g3nShT-eMCtK--X86sw"}
	o, err := parse([]string{"--container", "--num-partitions", "5"}, variables)
	if err != nil {
		t.Fatal(err)
	}
	if got := o.properties["num.partitions"]; got != "5" {
		t.Errorf("num.partitions is %s, want 5: a flag has priority over a variable", got)
	}
	if len(o.topics) != 1 || o.topics[0].Name != "orders" || o.clusterID != "4L6g3nShT-eMCtK--X86sw" {
		t.Errorf("the topics are %v and the cluster id is %q", o.topics, o.clusterID)
	}
	if !strings.Contains(warning(o, "KAFKA_NUM_PARTITONS"), "did you mean num.partitions?") {
		t.Errorf("the warnings are %v, want one about KAFKA_NUM_PARTITONS", o.warnings)
	}

	if o, err = parse(nil, variables); err != nil || o.properties["num.partitions"] != "" || o.clusterID != "" {
		t.Errorf("without --container, the environment sets the properties %v and the cluster id %q; error: %v", o.properties, o.clusterID, err)
	}
	if _, err = parse([]string{"--container"}, environment{"CLUSTER_ID=a\nnode.id=2"}); err == nil {
		t.Error("a cluster id with two lines causes no error")
	}
	if o, err = parse([]string{"--container", "--cluster-id", "mine"}, variables); err != nil || o.clusterID != "mine" {
		t.Errorf("with --cluster-id, the id is %q; error: %v", o.clusterID, err)
	}
	for _, id := range []string{"a b", "a/b", `a\b`} {
		if _, err = parse([]string{"--cluster-id", id}, nil); err == nil {
			t.Errorf("the cluster id %s causes no error", id)
		}
	}
}

// warning returns the text of the warning about a key, or "".
func warning(o options, key string) string {
	if i := slices.IndexFunc(o.warnings, func(w config.Warning) bool { return w.Key == key }); i >= 0 {
		return o.warnings[i].Text
	}
	return ""
}

func TestTemporaryContainer(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	o, err := parse([]string{"--container", "--temporary"}, nil)
	if err == nil {
		_, err = createTemporaryDir(o.properties)
	}
	if err != nil || o.properties["listeners"] != "PLAINTEXT://:9092" { // nobody could publish a free port
		t.Errorf("the properties are %v, and the error is %v", o.properties, err)
	}
}

func TestNoteAboutMovedListener(t *testing.T) {
	for variables, want := range map[string]string{
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:19092":                                   "-p 19092:19092",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:19092,PLAINTEXT_HOST://localhost:7000":   "-p 7000:7000",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:19092,PLAINTEXT_HOST://localhost:9092":   "",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:19092 KAFKA_LISTENERS=PLAINTEXT://:7000": "",
	} {
		o, err := parse([]string{"--container"}, strings.Fields(variables))
		if note := o.notes(false); err != nil || !strings.Contains(note, want) || want == "" && note != "" {
			t.Errorf("%s: the note is %q, want %q; error: %v", variables, note, want, err)
		}
	}
}

func TestFlagsOfTheRunningBroker(t *testing.T) {
	file := func(text string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.ReplaceAll(text, " ", "\x00"))}
	}
	m := container.Machine{Env: []string{"KAFKA_NODE_ID=2"}, Root: fstest.MapFS{
		"proc/self/mountinfo": file("own"),
		"proc/1/cmdline":      file("blumfeld --container --listeners PLAINTEXT://:1 "), "proc/1/mountinfo": file("another"),
		"proc/1/status": file("\nUid:\t0\t0\t0\t0\n"), "proc/2/status": file("\nUid:\t0\t0\t0\t0\n"),
		"proc/1/environ": file("KAFKA_NODE_ID=2 "),
		"proc/2/cmdline": file("blumfeld health --container "), "proc/2/mountinfo": file("own"),
		"proc/3/cmdline": file("blumfeld --container removed.properties --listeners PLAINTEXT://:3 "), "proc/3/mountinfo": file("own"),
		"proc/3/environ": file("KAFKA_NODE_ID=3 "), "proc/3/status": file("\nUid:\t0\t0\t0\t0\n"),
	}}
	for args, want := range map[string]string{"--container": "3 PLAINTEXT://:3", "--container --secure=false": "2 PLAINTEXT://:9092", "": " "} {
		f := newFlags(environment(nil).get)
		if err := f.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		f, env := f.ofRunningBroker(m)
		o, err := f.options(false, env)
		if got := o.properties["node.id"] + " " + o.properties["listeners"]; err != nil || got != want {
			t.Errorf("with %q, the id and the listeners are %q, want %q; error: %v", args, got, want, err)
		}
	}
}

func TestExplicitVariableOverridesTheRunningBroker(t *testing.T) {
	const ofContainer = "KAFKA_NODE_ID=1 KAFKA_NUM_PARTITIONS=1 CLUSTER_ID=old"
	file := func(text string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(strings.ReplaceAll(text, " ", "\x00"))}
	}
	root := fstest.MapFS{
		"proc/1/cmdline": file("blumfeld --container --num-partitions 2 "),
		"proc/1/environ": file(ofContainer + " KAFKA_BROKER_RACK=script "),
		"proc/1/status":  file("\nUid:\t0\t0\t0\t0\n"),
	}
	for variables, want := range map[string]string{
		ofContainer:                                    "1 2 script old",
		"KAFKA_NODE_ID=7 CLUSTER_ID=new":               "7 2 script new",
		"KAFKA_NUM_PARTITIONS=7":                       "1 7 script old",
		"KAFKA_BROKER_RACK=":                           "1 2  old",
		"KAFKA_NODE_ID=7 BLUMFELD_USE_BROKER_ENV=true": "1 2 script old",
	} {
		f := newFlags(environment(nil).get)
		if err := f.Parse([]string{"--container"}); err != nil {
			t.Fatal(err)
		}
		f, env := f.ofRunningBroker(container.Machine{Env: strings.Fields(variables), Root: root})
		o, err := f.options(false, env)
		p := o.properties
		got := strings.Join([]string{p["node.id"], p["num.partitions"], p["broker.rack"], o.clusterID}, " ")
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", variables, got, err, want)
		}
	}
}
