//go:build synctests && long

package commands

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"

	"blumfeld/cli/call"
	"blumfeld/logstore/vfs"
	"blumfeld/protocol/batch"
)

const strayFolder = "orders-1.5f1c-stray"

// plantStray gives broker 1 a stray with the offsets from 10 on. Each builder has one record.
func (c *target) plantStray(folder, rest string, builders ...*batch.Builder) {
	var segment []byte
	for i, builder := range builders {
		b := builder.Build()
		b.Stamp(int64(10+i), 0)
		segment = append(segment, b...)
	}
	disk, dir := c.nodes.Dir(0)
	dir = path.Join(dir, folder)
	c.nodes.Check(errors.Join(disk.MkdirAll(dir), vfs.ReplaceFile(disk, fmt.Sprintf("%s/%020d.log", dir, 10), append(segment, rest...))))
}

func strayRecord(value string) *batch.Builder {
	return batch.NewBuilder().Add(batch.Record{Timestamp: 1000, Value: []byte(value)})
}

func TestReadStray(t *testing.T) {
	eachOwn(t, func(t *testing.T, c *target) {
		const read = "cluster strays read 1 " + strayFolder
		prints := func(line, want string, notes ...string) {
			t.Helper()
			if got := c.do(line).want(0, notes...).out; got != want {
				t.Errorf("%s prints %q, want %q", line, got, want)
			}
		}
		inTransaction := func(b *batch.Builder, control bool) *batch.Builder {
			b.ProducerID, b.ProducerEpoch, b.Transactional, b.Control = 7, 0, true, control
			return b
		}
		end := func(kind batch.ControlType) *batch.Builder {
			return inTransaction(batch.NewBuilder().Add(batch.Record{Key: []byte{0, 0, 0, byte(kind)}}), true)
		}
		tombstone := batch.NewBuilder().Add(batch.Record{Timestamp: 5000, Key: []byte("k"), Headers: batch.NewHeaders(batch.Header{Key: "h", Value: []byte("v")})})
		tombstone.Codec = batch.Gzip // a pooled zstd decoder has a channel, which must not pass to another bubble
		c.plantStray(strayFolder, "", tombstone, strayRecord(""), inTransaction(strayRecord("aborted"), false), end(batch.Abort),
			inTransaction(strayRecord("committed"), false), end(batch.Commit), inTransaction(strayRecord("open"), false))

		c.do("cluster strays").want(0, `stray .* 10 to 16$`, read)
		c.do("cluster strays --json").want(0, `"offsets":\{"start":10,"end":17\}`)
		c.awaitCluster("status", 0, `with offsets 10 to 16`, read)
		const format, all = " -f %p,%T,%k,%h,%S;", "1,5000,k,h=v,-1;1,1000,,,0;1,1000,,,9;"
		prints(read+format, all, `1 record from aborted`, `1 record from transactions with no end marker`)
		prints(read+" --from 12 --open-transactions", "committed\nopen\n")
		prints(read+" --from 14 --until 15 -f %t,%o", "orders,14")
		c.do(read+" --json").want(0, `"offset":14,.*"value":"committed"`)

		c.do("topic create orders --partitions 3").want(0)
		c.do(read+" --to orders").want(0, `^Wrote 3 records to orders\.$`)
		prints("consume orders --exit"+format, all)
		c.do(read+" --to orders -p 2 --from 14 --json").want(0, `"records":1`)
		prints("consume orders --exit -p 2", "committed\n")
		c.do(read+" --to orders -p 3").want(call.NotFound, `offset 10: .* no partition 3`, `--partition auto`)
		c.do(read + " -p 2").want(call.Usage)
		for _, name := range []string{"orders-1", "./" + strayFolder, "../orders-1.a-stray", ""} {
			c.run("cluster", "strays", "read", "1", name).want(call.NotFound, `no stray directory`)
		}
		c.do("cluster strays read 1 /cluster/topics/id/0/").want(call.Failed, `bucket`)

		large := strayRecord(strings.Repeat("x", 900_000))
		c.plantStray(strayFolder, "torn", large, large, large, large, large, strayRecord("last")) // more than a page
		c.do("topic create saved --partitions 1").want(0)
		c.do(read+" --to saved").want(call.Failed, `Wrote 6 records`, `4 B of the directory cannot be read`)
		prints("consume saved --exit -f %S,", strings.Repeat("900000,", 5)+"4,")
	})
}

func TestReadStrayNeedsRead(t *testing.T) {
	eachGuarded(t, func(t *testing.T, c guarded) {
		c.plantStray(strayFolder, "", strayRecord("apple"))
		c.runAs(pipes("secret"), "user", "create", "ann").want(0)
		read := "cluster strays read 1 " + strayFolder + " --command-config " + c.login("ann", "secret")
		c.do(read).want(call.Denied)
		c.do("acl add ann read topic:other").want(0)
		c.do("acl add ann producer topic:orders").want(0)
		c.do(read).want(call.Denied, `requires Read permission on its topic`)
		c.do("acl add ann read topic:orders").want(0)
		c.do(read).want(0, `^apple$`)
		c.do(read + " --to other").want(call.Denied)

		beginning := strings.Repeat("x", 214) // of a topic's name
		shortened := fmt.Sprintf("%s-1.%032d-stray", beginning, 0)
		c.plantStray(shortened, "", strayRecord("pear"))
		read = strings.Replace(read, strayFolder, shortened, 1)
		c.do("acl add ann read topic:" + beginning).want(0)
		c.do(read).want(call.Denied)
		c.do("acl add ann alter cluster").want(0)
		c.do(read).want(0, `^pear$`)
	})
}
