//go:build synctests && long

package commands

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"blumfeld/cli/call"
)

// kcat prints the same bytes for these records, except that it ignores \x despite its help.
func TestConsumeFormat(t *testing.T) {
	each(t, func(t *testing.T, c *target) {
		topic := c.recordsTopic("formatted", 2, "retention.ms=-1")
		c.writeWith(c.writer(topic),
			&kgo.Record{Partition: 1, Timestamp: time.UnixMilli(5), Key: []byte("k"), Value: []byte("é%o"),
				Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("\x1b")}, {Key: "b"}, {Key: "c", Value: []byte{}}}},
			&kgo.Record{Partition: 1, Timestamp: time.UnixMilli(6), Key: []byte{}})
		c.run("consume", topic, "-e", "-f", `%t %p %o %T|%k %K|%s %S %R|%h|%%\t\\\xff\n`).prints(
			topic + " 1 0 5|k 1|é%o 4 \x00\x00\x00\x04|a=\x1b,b=NULL,c=|%\t\\\xff\n" + topic + " 1 1 6| 0| -1 \xff\xff\xff\xff||%\t\\\xff\n")
		c.runAs(types(""), "consume", topic, "-n", "1", "--format", `\033[1m%h`).prints("\x1b[1m" + `a=\x1b,b=NULL,c=`)
		for _, flags := range []string{"-f %v", "-f %s%", `-f %s\q`, `-f \x1`, "-f json", "--format=", "-f %s --json", "-f %s -K :"} {
			c.run(append([]string{"consume", topic}, strings.Fields(flags)...)...).want(call.Usage, `format`)
		}
	})
}
