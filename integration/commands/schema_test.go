//go:build synctests && long

package commands

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
	"blumfeld/integration/wait"
)

const orderSchema = `{"type":"record","name":"Order","doc":"Plzeň",
"fields":[{"name":"city","type":"string"}]}`

// saved returns the path of a new file.
func saved(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSchemaCommands(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		first := saved(t, "order.avsc", orderSchema)
		bad := saved(t, "bad.avsc", strings.Replace(orderSchema, "}]", `},{"name":"total","type":"int"}]`, 1))
		good := saved(t, "good.json", strings.Replace(orderSchema, "}]", `},{"name":"total","type":"int","default":0}]`, 1))
		c.run("schema", "list").want(0, `No schemas found`)
		c.run("schema", "list", "--json").want(0, `\A\[\]\n\z`)
		c.run("schema", "check", "orders-value", first).want(0, `does not exist`)
		c.run("schema", "register", "orders-value", first).want(0, `version 1 of orders-value, with ID 1`)
		const reason = `field total: .*READER_FIELD_MISSING_DEFAULT_VALUE.*Remedy: .*default`
		c.run("schema", "check", "orders-value", bad).want(call.Failed, reason)
		c.run("schema", "check", "orders-value", bad, "--json").want(call.Failed, `^\{"compatible":false,"reasons":\["`)
		c.run("schema", "register", "orders-value", bad).want(call.Failed, reason)
		c.run("schema", "register", "orders-value", good).want(call.Failed, `add --format avro`)
		c.run("schema", "check", "orders-value", good, "--format", "avro", "--version", "1").want(0, `is compatible`)
		var second struct{ GUID string }
		c.run("schema", "register", "orders-value", good, "--format", "avro", "--json").want(0, `"version":2,"id":2`).decode(&second)
		c.runAs(pipes(`"string"`), "schema", "register", ":.test:a/b", "-", "--format", "avro").want(0, `with ID 1`)

		c.run("schema", "list").want(0, `^:.test:a/b +1 +1 +avro +live\norders-value +2 +2 +avro +live\n\z`)
		c.run("schema", "list", "orders-value").want(0, `STATE\norders-value +1 .*\norders-value +2 .*\n\z`)
		c.run("schema", "list", "orders").want(call.NotFound)
		c.run("schema", "get", ":.test:a/b").want(0, `\A"string"\n\z`)
		c.run("schema", "get", "orders-value", "--version", "1").want(0, `"type":"string"\}\]\}\n\z`)
		c.runAs(types(""), "schema", "get", "--id", "2").want(0, `^ +"name": "total",$`)
		c.run("schema", "get", "--id", second.GUID, "--json").want(0, `"format":"avro","references":\[\],"schema":".*total`)
		c.run("schema", "get", "--id", "9").want(call.NotFound)
		c.run("__complete", "schema", "get", "or").want(0, `^orders-value$`)
		c.run("schema", "list", "--registry", "http://"+c.brokers[0]).want(0, `^orders-value`)

		c.run("schema", "delete", "orders-value").want(call.Usage, `^orders-value +2 `, `--yes`)
		c.runAs(types("n\n"), "schema", "delete", "orders-value").want(call.Failed, `Delete 2 versions of orders-value\?`)
		c.run("schema", "delete", "orders-value", "--version", "3", "-y").want(call.NotFound)
		c.runAs(types("y\n"), "schema", "delete", "orders-value", "--version", "2").want(0, `Deleted 1 version of`)
		c.run("schema", "list", "orders-value", "--deleted").want(0, ` live\n.* deleted\n`)
		c.run("schema", "delete", "orders-value", "--version", "2", "--permanent", "-y").want(0)
		c.run("schema", "delete", "orders-value", "--permanent", "-y").want(0, `Deleted 1 version of orders-value permanently`)
		c.run("schema", "list", "orders-value", "--deleted").want(call.NotFound)

		for _, wrong := range [][]string{
			{"get"}, {"get", "a", "--id", "1"}, {"get", "--id", "x"}, {"delete", "", "-y"}, {"delete", ":.test:a/b", "--version", "0", "-y"}, {"list", "--registry", "host:8081"},
			{"register", "a", "order.txt"}, {"register", "..", first}, {"register", "a", first, "--reference", "b"},
		} {
			c.run(append([]string{"schema"}, wrong...)...).want(call.Usage)
		}
	})
}

func TestSchemaFilesAsSaved(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		windows := "\ufeff" + strings.ReplaceAll(orderSchema, "\n", "\r\n") + "\r\n"
		little, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
		big, _ := binary.Append(nil, binary.BigEndian, utf16.Encode([]rune(orderSchema)))
		for _, text := range []string{orderSchema, windows, string(little), string(big)} {
			c.run("schema", "register", "orders-value", saved(t, "ORDER.AVSC", text)).want(0, `version 1 of`)
		}
		c.run("schema", "register", "a", saved(t, "empty.avsc", "\n")).want(call.Failed, `empty.avsc: the file is empty`)
	})
}

func TestSchemaAdopt(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		register := []string{"schema", "register", "orders-value", saved(t, "order.avsc", orderSchema)}
		c.run("schema", "adopt", "-y").want(call.NotFound)
		c.recordsTopic("_schemas", 2)
		c.run("schema", "adopt", "-y").want(call.Failed, `2 partitions`)
		c.run("topic", "delete", "_schemas", "-y").want(0)
		c.writeWith(c.writer(c.recordsTopic("_schemas", 1)), &kgo.Record{
			Key:   []byte(`{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}`),
			Value: []byte(`{"subject":"old","version":1,"id":41,"schema":"\"int\"","deleted":false}`),
		})
		c.run("schema", "adopt").want(call.Usage, `cleanup.policy +delete +compact`, `First stop every registry`)
		c.run(register...).want(call.Failed, `blumfeld schema adopt`)
		c.run("schema", "adopt", "-y", "--json").want(0, `"changed":true`)
		c.run("schema", "adopt", "--json").want(0, `"changed":false`)
		c.run(register...).want(0, `with ID 42`)
	})
}

func TestRecordsWithSchema(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("orders", 1, "blumfeld.value.payload.validation=true")
		c.run("schema", "register", "orders-value", saved(t, "order.avsc", orderSchema)).want(0)
		c.run("schema", "register", "orders-key", saved(t, "key.avsc", `"int"`)).want(0)
		c.runAs(pipes("\ufeff1|{\"city\":\"Brno\"}\r\n2|\n3|{\"city\":4}\n4|{}\n"), "produce", topic, "-K", "|", "--tombstones").
			want(call.Failed, `Wrote 2 records`, `line 3: the value does not match version 1 of orders-value: field city`)
		c.runAs(pipes("Brno\n"), "produce", topic).want(call.Failed, `line 1: the value does not match`, `--raw`)
		c.runAs(pipes(`{"value":{"base64":"AAAAAAEI"}}`), "produce", topic, "--json").want(call.Failed, `line 1: the value does not match schema 1`)
		c.runAs(pipes(`{"decoded_key":5,"decoded_value":{"city":"\u001b\u009b\u202e"}}`), "produce", topic, "--json", "--id-in-header").want(0)
		records := c.stored(topic, 3)
		if first := records[0]; string(first.Key) != "\x00\x00\x00\x00\x02\x02" || string(first.Value) != "\x00\x00\x00\x00\x01\x08Brno" || records[1].Value != nil {
			t.Fatalf("stored %q, %q and %q", first.Key, first.Value, records[1].Value)
		}
		if last := records[2]; string(last.Key) != "\x0a" || len(last.Headers) != 2 || len(last.Headers[1].Value) != 17 {
			t.Fatalf("stored %q with %q", last.Key, last.Headers)
		}
		c.runAs(types(""), "consume", topic, "-e", "-K", "|").want(0, `\A1\|\{"city":"Brno"\}\n2\|\n5\|\{"city":"\\u001b\\u009b\\u202e"\}\n\z`)
		c.run("consume", topic, "-n", "1", "--raw").want(0, `\A\x00{4}\x01\x08Brno\n\z`)

		searcher := user{env: []string{"CONSOLE_PASSWORD=" + consolePassword}}
		c.runAs(searcher, "search", topic, `city = "Brno"`).want(0, ` 1 +\{"city":"Brno"\}\n\z`)
		c.runAs(searcher, "search", topic, `city = "Brno"`, "--json").want(0, `"decoded_key":1,"decoded_value":\{"city":"Brno"\}\}\n\z`)
		c.runAs(searcher, "search", topic, `city = "Brno"`, "--raw").want(0, `\\x01.*Brno\n\z`)
		c.runAs(pipes("Brno\n"), "produce", topic, "--raw").want(call.Failed, `INVALID_RECORD`, `without --raw`)

		lines := c.run("consume", topic, "-e", "--json").want(0, `"decoded_key":5,"decoded_value":\{"city":"\\u001b\\u009b\\u202e"\}\}$`).out
		c.runAs(pipes(lines), "produce", topic, "--json").want(0)
		for i, copied := range c.stored(topic, 6)[3:] {
			if string(copied.Value) != string(records[i].Value) || len(copied.Headers) != len(records[i].Headers) {
				t.Errorf("the copy of record %d is %q with %q", i, copied.Value, copied.Headers)
			}
		}
		c.run("schema", "delete", "orders-value", "-y").want(0)
		c.run("consume", topic, "-n", "1").want(0, `\A\{"city":"Brno"\}\n\z`)
	})
}

func TestRecordsInOtherFormats(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.run("schema", "register", "money", saved(t, "money.proto", `syntax = "proto3"; message Money { int32 cents = 1; }`)).want(0)
		c.run("schema", "register", "payments-value", "--reference", "money.proto=money", saved(t, "payment.proto",
			`syntax = "proto3"; import "money.proto"; message Payment { Money sum = 1; } message Refund { string why = 1; }`)).want(0)
		c.runAs(pipes(`{"sum":{"cents":5}}`), "produce", "payments").want(0)
		c.runAs(pipes(`{"why":"late"}`), "produce", "payments").want(call.Failed, `line 1: .*why`)
		c.runAs(pipes(`{"why":"late"}`), "produce", "payments", "--message", "Refund").want(0)
		c.runAs(pipes("{\"why\":\"lost\"}\n{}"), "produce", "payments", "--message", "Refund", "--id-in-header").want(0)
		c.run("consume", "payments", "-e").want(0, `\A\{"sum":\{"cents":5\}\}\n\{"why":"late"\}\n\{"why":"lost"\}\n\{"@type":"Refund"\}\n\z`)

		c.run("schema", "register", "ages-value", saved(t, "age.json", `{"properties":{"age":{"minimum":0}}}`)).want(0)
		c.runAs(pipes("{\"age\": 1}\n{\"age\":-1}"), "produce", "ages").want(call.Failed, `line 2: .*field age`)
		c.runAs(pipes("{}"), "produce", "ages", "--message", "Age").want(call.Usage, `only to Protobuf`)
		c.runAs(pipes("\x00\x00\x00\x00\x63x\nplain"), "produce", "ages", "--raw").want(0)
		c.run("consume", "ages", "-e").want(0, `\A\{"age":1\}\n\x00{4}cx\nplain\nWarning: partition 0, offset 1: .*schema 99`)

		c.runAs(pipes("\x00\x00\x00\x00\x03\"\x9b\""), "produce", "ages", "--raw").want(0)
		c.run("consume", "ages", "-e", "--last", "1", "--json").want(0, `"headers":\[\]\}\nWarning: .*not (valid )?UTF-8`)

		// A topic without a subject keeps its bytes, unless a flag asks for more.
		c.runAs(pipes(`{"age":2}`), "produce", "other", "--value-schema", "ages-value@1").want(0)
		c.run("consume", "other", "-e").want(0, `\A\x00{4}\x03\{"age":2\}\n\z`)
		c.run("consume", "other", "-e", "--decode").want(0, `\A\{"age":2\}\n\z`)
		c.runAs(pipes("plain"), "produce", "other").want(0, `\A\z`)
		c.runAs(pipes("{}"), "produce", "other", "--value-schema", "none").want(call.NotFound)
		c.runAs(pipes("{}"), "produce", "other", "--id-in-header").want(call.NotFound)

		// Without its registry, a group stays before the record.
		gone := "--registry=http://10.0.0.1:8081"
		c.runAs(pipes("{}"), "produce", "ages", gone).want(call.Unreachable, `--raw`)
		c.run("consume", "ages", "-g", "g", "-n", "1", gone).want(call.Unreachable, `\Ablumfeld: cannot get the schema`)
		c.run("consume", "ages", "-g", "g", "-n", "1").want(0, `\A\{"age":1\}`)
	})
}

func TestBrokerWithoutRegistry(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.run("schema", "list").want(call.Failed, `has no schema registry`, `--registry`)
		c.runAs(pipes("plain"), "produce", "orders").want(0, `\ACreated .*\n\z`)
		c.recordsTopic("_schemas", 1)
		c.runAs(pipes("plain"), "produce", "orders").want(0, `Warning: .*orders-value was not looked up`)
	}, "blumfeld.schema.registry.enable=false")
}

func TestSchemasWithLogin(t *testing.T) {
	file, properties := aliceLogin(t)
	own(t, true, func(t *testing.T, c *target) {
		alice := func(u user, args ...string) result {
			return c.runAs(u, append(args, "-b", "10.0.0.1:9094", "--command-config", file)...)
		}
		order := saved(t, "order.avsc", orderSchema)
		c.recordsTopic("orders", 1)
		c.run("schema", "register", "secret-value", order).want(0)
		alice(user{}, "schema", "register", "orders-value", order).want(call.Denied, `blumfeld acl add`)
		c.allowAlice("orders", kadm.OpWrite, kadm.OpRead)
		wait.For(t, func() error { return alice(user{}, "schema", "register", "orders-value", order).check(0) })
		alice(user{}, "schema", "list").want(0, `STATE\norders-value .*\n\z`)
		alice(user{}, "schema", "list", "secret-value").want(call.Denied)
		alice(user{}, "schema", "delete", "orders-value", "-y").want(call.Denied)
		alice(pipes(`{"city":"Brno"}`), "produce", "orders").want(0)
		alice(pipes(`Brno`), "produce", "orders").want(call.Failed, `does not match`)
		alice(pipes(`Brno`), "produce", "secret").want(call.Denied)
		alice(user{}, "consume", "orders", "-e").want(0, `\A\{"city":"Brno"\}\n\z`)

		// One record with a foreign schema does not stop a consumer.
		c.run("schema", "register", "secret-key", saved(t, "key.avsc", `"int"`)).want(0, `with ID 2`)
		c.runAs(pipes("\x00\x00\x00\x00\x02x"), "produce", "orders", "--raw").want(0)
		alice(pipes(`{"city":"Oslo"}`), "produce", "orders").want(0)
		alice(user{}, "consume", "orders", "-e").want(0, `\x02x\n\{"city":"Oslo"\}\nWarning: .*offset 1: .*denied`)

		// The login for the brokers does not go to the URL of --registry.
		alice(user{}, "schema", "list", "--registry", "https://10.0.0.1:9094").want(call.Denied, `basic.auth.user.info`)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		file = saved(t, "basic.properties", string(text)+"\nbasic.auth.user.info=alice:apples")
		alice(user{}, "schema", "list", "--registry", "https://10.0.0.1:9094").want(0, `^orders-value`)
		file = saved(t, "plain.properties", string(text)+"\nbasic.auth.user.info=alice:apples\nsecurity.protocol=PLAINTEXT")
		c.run("schema", "list", "--registry", "https://10.0.0.1:9094", "--command-config", file).want(0, `^orders-value`)
	}, properties...)
}
