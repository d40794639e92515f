//go:build synctests && long

package commands

import (
	"strings"
	"testing"

	"blumfeld/cli/call"
)

func TestProduceFilesAsSaved(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		const line = `{"city":"Köln"}`
		for topic, schema := range map[string]string{
			"avro": orderSchema, "protobuf": `syntax = "proto3"; message Order { string city = 1; }`, "json": `{"type":"object"}`,
		} {
			c.runAs(pipes(schema), "schema", "register", topic+"-value", "-", "--format", topic).want(0)
			c.runAs(pipes("\ufeff"+line+"\r\n \r\n\n"), "produce", topic).want(0, `Skipped 2 empty lines`)
			c.runAs(pipes("\ufeffa:"+line+"\r\n\r\nb:\r\n"), "produce", topic, "-K:", "--tombstones").want(0)
			c.runAs(pipes("\ufeff"+`{"decoded_value":`+line+"}\r\n\r\n"), "produce", topic, "--json").want(0)
			for text, cause := range map[string]string{
				"\n{\"city\":\"K\xf6ln\"}": `line 2: .*invalid UTF-8 at byte 10`,
				"\xff\xfe{\x00}\x00":       `is UTF-16`,
				"\x00{\x00}\x00\n":         `is UTF-16`,
				line + "\r" + line:         `carriage returns`,
				"{\n" + line[1:]:           `on a single line`,
				"[" + line + "]":           `split an array`,
			} {
				c.runAs(pipes(text), "produce", topic).want(call.Failed, `line \d`, cause)
			}
			c.run("consume", topic, "-e", "-f", `%k %S %s\n`).prints(" 16 " + line + "\na 16 " + line + "\nb -1 \n 16 " + line + "\n")
		}
		c.consumes("avro", "protobuf json --until 1", line+" "+line+" "+line)
		c.runAs(pipes("\ufeffa\n\n"), "produce", "plain").want(0, `byte order mark`)
		c.run("consume", "plain", "-e").prints("\ufeffa\n\n")

		c.run("schema", "register", "a", saved(t, "a.avsc", "{\"type\":\"int\",\r\n\"x\":\"\xf6\"}")).want(0, `a.avsc: line 2 is not UTF-8`)
		c.run("schema", "get", "a").want(0, `"ö"`)
		for _, name := range []string{"b.avsc", "b.json"} {
			c.run("schema", "register", "b", saved(t, name, "{\r\n\"type\":\"string\",\r\n}")).want(call.Failed, `line 3, column 1`)
		}
	})
}

func TestPipeKeepsRecordsWithSchema(t *testing.T) {
	own(t, true, func(t *testing.T, c *target) {
		c.run("schema", "register", "events-key", saved(t, "key.avsc", orderSchema)).want(0)
		c.run("schema", "register", "events-value", saved(t, "value.avsc", "["+orderSchema+","+strings.Replace(orderSchema, "Order", "Return", 1)+"]")).want(0)
		const lines = `{"city":"a:b"}:{"Return":{"city":"c"}}` + "\n" + `:{"Order":{"city":"c"}}` + "\n" + `{"city":""}:` + "\n"
		c.runAs(pipes(lines), "produce", "events", "-K:", "--tombstones").want(0)
		c.run("consume", "events", "-e", "-K:").prints(lines)
		c.run("consume", "events", "-e", "--raw", "-f", "%K %S,").prints("9 8,-1 8,6 -1,")
		c.runAs(user{env: []string{"CONSOLE_PASSWORD=" + consolePassword}}, "search", "events", `city = "c"`).want(0, `Return`, `Order`)

		c.runAs(pipes("\x00\x00\x00\x00\x02\x00\x02\xff"), "produce", "events", "--raw").want(0)
		c.run("consume", "events", "-e").want(0, `Warning: partition 0, offset 3: .* events is incomplete: a string is not valid UTF-8`)
	})
}
