package clusterfile

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

const (
	password    = "hunter2"
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`
)

// testEnvironment has the given files, as pairs of name and content, and the variable PASSWORD.
func testEnvironment(files ...string) Environment {
	return Environment{
		Getenv: func(name string) string { return map[string]string{"PASSWORD": password}[name] },
		Open: func(path string) (io.ReadCloser, error) {
			for i := 0; i < len(files); i += 2 {
				if files[i] == path {
					return io.NopCloser(strings.NewReader(files[i+1])), nil
				}
			}
			return nil, fs.ErrNotExist
		},
	}
}

func parse(text string, files ...string) (*File, error) {
	return Parse("f.yaml", strings.NewReader(text), testEnvironment(files...))
}

func mustParse(t *testing.T, text string, files ...string) *File {
	t.Helper()
	file, err := parse(text, files...)
	if err != nil {
		t.Fatalf("%v\nin\n%s", err, text)
	}
	return file
}

func toJSON(t *testing.T, file *File) string {
	t.Helper()
	text, err := file.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func toUTF16(text string, order binary.AppendByteOrder) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

func TestSpellings(t *testing.T) {
	const (
		plain = "topics:\n  orders:\n    partitions: 6\n    config:\n      retention.ms: 604800000\n"
		want  = `{"topics":{"orders":{"partitions":6,"config":{"retention.ms":604800000}}}}`
	)
	for name, text := range map[string]string{
		"plain":            plain,
		"BOM":              "\ufeff" + plain,
		"CRLF":             strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16LE":         toUTF16(plain, binary.LittleEndian),
		"UTF-16BE":         toUTF16(plain, binary.BigEndian),
		"Latin-1 comment":  "# caf\xe9\n" + plain,
		"document markers": "---\n# generated\n---\n" + plain + "---\n",
		"quoted numbers":   `topics: {orders: {partitions: "6", config: {retention.ms: '604800000'}}}`,
		"units":            `topics: {orders: {partitions: 6, config: {retention.ms: 7d}}}`,
		"underscores":      `topics: {orders: {partitions: 6, config: {retention.ms: 604_800_000}}}`,
		"Helm":             `{"topics":{"orders":{"partitions":6.0,"config":{"retention.ms":6.048e+08}}},"acls":null}`,
		"JSON with tabs": "{\n\t\"topics\": {\n\t\t\"orders\": {\"partitions\": 6," +
			" \"config\": {\"retention.ms\": 604800000}}\n\t}\n}",
		"empty sections": plain + "users:\nacls: []\nquotas: {}\ngroups: {}\nschemas: ~\n",
		"merge": "x-base: &base {partitions: 1, config: {retention.ms: 1w}}\n" +
			"topics:\n  orders:\n    <<: *base\n    partitions: 6\n",
	} {
		if got := toJSON(t, mustParse(t, text)); got != want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestEmptyFiles(t *testing.T) {
	for _, text := range []string{"", "\n", "# nothing\n", "---\n", "{}", "null", "topics:\n"} {
		if got := toJSON(t, mustParse(t, text)); got != "{}" {
			t.Errorf("%q: got %s", text, got)
		}
	}
}

func TestNamesStayText(t *testing.T) {
	names := []string{"no", "2024", "0755", "1e3", "1.10", "null", "true", "0x1F", "2024-01-02", "1_000"}
	file := mustParse(t, "topics:\n  "+strings.Join(names, ":\n  ")+":\n")
	for i, topic := range file.Topics {
		if topic.Name != names[i] || topic.Line != i+2 {
			t.Errorf("got %s on line %d, want %s", topic.Name, topic.Line, names[i])
		}
	}
	if len(file.Topics) != len(names) {
		t.Errorf("got %d topics", len(file.Topics))
	}
}

func TestJSONEscapes(t *testing.T) {
	file := mustParse(t, `{"groups": {"\ud83d\ude00\/\u00e9\\ud83d\\ude00`+"\u0085"+`": {}}}`)
	if got := file.Groups[0].Name; got != `😀/é\ud83d\ude00`+"\u0085" {
		t.Errorf("got %s", got)
	}
}

func TestProblems(t *testing.T) {
	const topic = "topics:\n  a:\n    "
	bomb := "x-0: &a0 [x, x, x, x, x, x, x, x, x, x]\n"
	for i := range 12 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 10))
	}
	files := []string{
		"bad.jsonl", "{\"value\":\"a\"}\n\n{\"vaule\":\"b\"}\n", "latin1.jsonl", "{\"value\":\"caf\xe9\"}",
		"typed.jsonl", `{"value":"v","partition":"0"}`,
		"order.avsc", orderSchema, "empty", "\n", "two", password + "\nmore\n",
	}
	for _, c := range []struct{ text, want string }{
		{"topcis: {}", `f.yaml:1: unknown key "topcis" in the file; did you mean topics?`},
		{"topics: [a]", "f.yaml:1: topics must be a mapping"},
		{"topics:\n  a:\n  b:\n  a:\n", `f.yaml:4: duplicate key "a" in topics; it first appears on line 2`},
		{"topics: {}\n---\nusers: {}\n", "f.yaml:2: a second YAML document"},
		{"topics:\n\ta: {}\n", "f.yaml:2: invalid YAML"},
		{"topics:\n  a: {}\n  \x01\n", "f.yaml:3: invalid YAML"},
		{"topics:\n  a:\u00a0\n    partitions: 1\n",
			"f.yaml:2: invalid YAML: mapping values are not allowed in this context; the line contains a no-break"},
		{"```yaml\ntopics: {}\n```\n", "remove the Markdown fence"},
		{"schemas: {s: {schema: x, format: avro.}}", `unknown schema format "avro."`},
		{topic + "records: typed.jsonl",
			`typed.jsonl:1: invalid JSON record: the field "partition" must be an integer`},
		{"topics: !include other.yaml", "f.yaml:1: YAML tags are not supported"},
		{"x-a: " + strings.Repeat("[", 100_000), "depth"},
		{"x-a: &a [*a]", "an alias refers to itself"},
		{bomb, "with its aliases expanded"},
		{strings.Repeat(" ", maxFile+1), "f.yaml: "},
		{"topics: {a b: }", "Topic name is invalid"},
		{"topics: {__consumer_offsets: }", "is internal"},
		{"topics:\n  a.b:\n  a_b:\n", "f.yaml:3: topic a_b collides with topic a.b on line 2"},
		{topic + "partitons: 3", `f.yaml:3: unknown key "partitons" in topic a; did you mean partitions?`},
		{topic + "replicationFactor: 3", "did you mean replicas?"},
		{topic + "retention.ms: 3", "it belongs under config"},
		{topic + "partitions: 0", "f.yaml:3: partitions must be an integer from 1"},
		{topic + "partitions: 1.5", "must be an integer"},
		{topic + "partitions: 1.000", "must be an integer"},
		{topic + "config: {retention.msec: 1}", "did you mean retention.ms?"},
		{topic + "config: {retention: {ms: 1}}", "f.yaml:3: "},
		{topic + "config: {retention.ms: }", "retention.ms has no value"},
		{topic + "config: {retention.ms: soon}", "not a valid duration"},
		{topic + "config: {retention.ms: 1e99}", "Not a number"},
		{topic + "config: {cleanup.policy: compacted}", "f.yaml:3: Invalid value compacted"},
		{topic + "config: {cleanup.policy: compact,delete}", "put a value with commas in quotes"},
		{topic + "records: missing.jsonl", "f.yaml:3: cannot read missing.jsonl"},
		{topic + "records: bad.jsonl", `bad.jsonl:3: invalid JSON record: json: unknown field "vaule"`},
		{topic + "records: latin1.jsonl", "latin1.jsonl:1: the line is not UTF-8"},
		{topic + "records: [{key: k}]", `"value" is missing`},
		{topic + "records: [{vaule: k}]", "did you mean value?"},
		{topic + "records: [{value: {id: x}}]\nschemas: {a-value: order.avsc}",
			"f.yaml:3: the record does not match subject a-value"},
		{"schemas: {s: {schema: x}}", "requires format"},
		{"schemas: {s: }", "requires either file"},
		{"schemas: {s: {format: avro, schema: '{'}}", "invalid avro schema for subject s"},
		{"schemas: {s: {file: order.avsc, compatibility: most}}", "compatibility must be"},
		{"schemas: {s: {file: order.avsc, references: {x: s}}}", "circular"},
		{"schemas: {s: {file: order.avsc, references: {x: t@2}}, t: order.avsc}", "declares only 1 of the versions"},
		{"users: {a: {password: " + password + "}}", "it cannot be written in this file"},
		{"users: {a: {password:" + password + "}}", "a colon and a space after"},
		{"users: {a: {password=" + password + "}}", "a colon and a space after"},
		{"users: {a: {password " + password + "}}", "a colon and a space after"},
		{"users: {a: {password: {" + password + "}}}", "it cannot be written in this file"},
		{"users: {a: {password: *" + password + "}}", "f.yaml:1: invalid YAML"},
		{"users: {a: {password: !" + password + " }}", "tags are not supported"},
		{"users: {a: " + password + "}", "must be a mapping"},
		{"users: {a: {password: {env: OTHER}}}", "environment variable OTHER is not set"},
		{"users: {a: {password: {file: empty}}}", "is empty"},
		{"users: {a: {password: {file: two}}}", "more than one line"},
		{"users: {a: {mechanisms: [PLAIN]}}", "mechanisms must be"},
		{"users: {a: {iterations: 1}}", "from 4096 to 16384"},
		{"acls: [{principal: a, allow: read}]", "an ACL requires"},
		{"acls: [{principal: a, allow: read, deny: write, resources: cluster}]", "either allow or deny"},
		{"acls: [{user: a, allow: read, resources: 'topic:a'}]", "did you mean principal?"},
		{"acls: [{principal: a, allow: raed, resources: 'topic:a'}]", `invalid topic operation "raed"`},
		{"acls: [{principal: a, allow: read, resources: [topic: a]}]", "without a space"},
		{"acls: [{principal: a, deny: read, resources: 'topic:a', host: example}]", "would match no client"},
		{"acls: [{principal: a, deny: read, resources: 'topic:a', host: }]", "host has no value"},
		{"quotas: [{user: a, producer_bytes_rate: 1}]", "did you mean producer_byte_rate?"},
		{"quotas: [{user: , producer_byte_rate: 1}]", "user is empty"},
		{"quotas: [{user: a}]", "a quota requires"},
		{"quotas: [{user: a, producer_byte_rate: 0}]", "must be greater than 0"},
		{"quotas: [{user: a, connection_creation_rate: 1}]", "Invalid configuration key"},
		{"quotas:\n- {user: a, producer_byte_rate: 1}\n- {user: a, consumer_byte_rate: 1}",
			"f.yaml:3: duplicate quota"},
		{"groups: {g: {config: {share.auto.ofset.reset: earliest}}}", "did you mean share.auto.offset.reset?"},
	} {
		_, err := parse(c.text, files...)
		if _, ok := errors.AsType[Problems](err); !ok || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.100q: got %.300v, want %s", c.text, err, c.want)
		} else if strings.Contains(err.Error(), password) {
			t.Errorf("the error contains the password: %v", err)
		}
	}
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"acls: [{principal: \"bob\u200b\", deny: all, resources: cluster}]": `"bob\u200b" contains an invisible`,
		"users: {a: {password: {file: spaced}}}":                            "begins or ends with a space",
		"users: {'User:a': }":                                               "not a principal",
		"schemas: {s: order.json}":                                          "if it is Avro",
	} {
		file, err := parse(text, "spaced", "secret \n", "order.json", `{"fields":[]}`)
		if err != nil || len(file.Warnings) != 1 || !strings.Contains(file.Warnings[0], want) {
			t.Errorf("%s: got %+v, %v", text, file, err)
		}
	}
}

func TestAllProblemsAreReported(t *testing.T) {
	text := "topics:\n"
	for i := range maxReported + 5 {
		text += fmt.Sprintf("  t%d: {partitions: none}\n", i)
	}
	_, err := parse(text)
	if lines := strings.Split(err.Error(), "\n"); len(lines) != maxReported+1 || lines[maxReported] != "and 5 more" {
		t.Errorf("got %v", err)
	}
}

func TestPasswords(t *testing.T) {
	for content, want := range map[string]string{
		"pässword": "pässword", "secret\n \n": "secret", "secret\r\n": "secret", "\ufeffsecret\r\n": "secret",
		" two words \n": " two words ", toUTF16("pässword\r\n", binary.LittleEndian): "pässword",
	} {
		file := mustParse(t, "users: {a: {password: {file: p}}}", "p", content)
		if got := string(file.Users[0].Password); got != want {
			t.Errorf("%q: got %q", content, got)
		}
	}

	file := mustParse(t, "users: {a: {password: {env: PASSWORD}}}")
	encoded, err := json.Marshal(file.Users)
	printed := fmt.Sprintf("%v %+[1]v %#[1]v %s %s", file.Users, encoded, toJSON(t, file))
	if err != nil || string(file.Users[0].Password) != password || strings.Contains(printed, password) {
		t.Errorf("got %s, %v", printed, err)
	}
}

func TestPathsAreRelativeToTheFile(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{"f.yaml": "topics: {a: {records: r.jsonl}}", "r.jsonl": `{"value":"v"}`}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file, err := Load(filepath.Join(dir, "f.yaml"), os.Getenv)
	if err != nil || len(file.Topics[0].Records) != 1 {
		t.Fatalf("got %v, %v", file, err)
	}
}

func describeRecords(records []Record) []string {
	var lines []string
	for _, r := range records {
		lines = append(lines, fmt.Sprintf("%d %q %t %q %t %q %v",
			r.Partition, r.Key, r.Key == nil, r.Value, r.Value == nil, r.Headers, r.ValueSchema))
	}
	return lines
}

func TestInlineRecordsEqualTheirFile(t *testing.T) {
	const lines = `{"key":"007","value":"1.50"}
{"key":"","value":null,"partition":2,"headers":[{"key":"h","value":"true"}]}

{"value":{"base64":"/w=="}}
{"value":"{\"b\":1,\"a\":[null,\"😀/\"]}"}
`
	file := mustParse(t, `topics:
  a: {records: r.jsonl}
  b:
    records:
      - {key: 007, value: 1.50}
      - {key: "", value: null, partition: "2", headers: [{key: h, value: true}]}
      - value: {base64: /w==}
      - {"value": {"b": 1, "a": [null, "\U0001F600\/"]}}
`, "r.jsonl", toUTF16(strings.ReplaceAll(lines, "\n", "\r\n"), binary.LittleEndian))
	fromFile, inline := describeRecords(file.Topics[0].Records), describeRecords(file.Topics[1].Records)
	if len(inline) != 4 || !reflect.DeepEqual(fromFile, inline) {
		t.Errorf("the file has\n%s\nand the list has\n%s", strings.Join(fromFile, "\n"), strings.Join(inline, "\n"))
	}
}

func TestRecordsAreEncodedWithTheirSchema(t *testing.T) {
	file := mustParse(t, `topics:
  a:
    records:
      - value: {id: 1}
      - {value: {base64: AAAAAGMG}, decoded_value: {id: 3}}
      - value: {base64: AAAAAGMG}
      - value: null
schemas: {a-value: order.avsc}
`, "order.avsc", orderSchema)
	want := []string{
		`-1 "" true "\x02" false [] {a-value 0}`,
		`-1 "" true "\x06" false [] {a-value 0}`,
		`-1 "" true "\x00\x00\x00\x00c\x06" false [] { 0}`,
		`-1 "" true "" true [] { 0}`,
	}
	if got := describeRecords(file.Topics[0].Records); !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

func TestForeignSchemaIDIsReported(t *testing.T) {
	file := mustParse(t, "topics: {a: {records: [{value: {base64: AAAAAGMG}, decoded_value: {id: 3}}]}}")
	if len(file.Warnings) != 1 || !strings.Contains(file.Warnings[0], "declare subject a-value") {
		t.Errorf("got the warnings %q", file.Warnings)
	}
}

func TestSubjectsFollowTheirReferences(t *testing.T) {
	file := mustParse(t, `schemas:
  list: {format: avro, schema: {type: array, items: Order}, references: {Order: order}}
  order: order.avsc
`, "order.avsc", orderSchema)
	if file.Schemas[0].Name != "order" || file.Schemas[1].Versions[0].Text != `{"type":"array","items":"Order"}` {
		t.Errorf("got %+v", file.Schemas)
	}
}
